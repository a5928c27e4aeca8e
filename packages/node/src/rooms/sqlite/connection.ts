/**
 * A connection to one file, which it attaches under the name `file`. Its database is used again for another file, because
 * libsql's `close` releases neither files nor memory before a garbage collection.
 */
import { pathToFileURL } from 'node:url';
import { messageOf } from '@odradek/ports/errors';
import { DamagedStore } from '@odradek/rooms/store';

export type Parameter = Uint8Array | string | number;
export type Row = Readonly<Record<string, unknown>>;

/** What libsql and `node:sqlite` have in common. */
export type NativeClass = new (path: string) => {
  prepare(sql: string): { get(...parameters: unknown[]): unknown };
  exec(sql: string): unknown;
};

export interface Database {
  /** Returns the first row. */
  run(sql: string, parameters: readonly Parameter[]): Row | undefined;
  exec(sql: string): void;
  /** Nothing is attached any more, so the next caller of the opener may have it. */
  release(): void;
}

/** Gives a database in memory. */
export type Opener = () => Database;

/** libsql takes the parameters as an array, because a lone Buffer in their place would abort the process. */
export function openerOf(Native: NativeClass, parametersAs: 'array' | 'arguments'): Opener {
  const idle: Database[] = [];
  const create = (): Database => {
    const native = new Native(':memory:');
    const statements = new Map<string, ReturnType<typeof native.prepare>>();
    const database: Database = {
      run(sql, parameters) {
        if (!statements.has(sql)) statements.set(sql, native.prepare(sql));
        const statement = statements.get(sql)!;
        try {
          const row =
            parametersAs === 'array' ? statement.get(parameters) : statement.get(...parameters);
          return row as Row | undefined;
        } catch (error) {
          // libsql does not reset a statement that has failed, and would run it with the old parameters.
          statements.delete(sql);
          throw error;
        }
      },
      exec: (sql) => void native.exec(sql),
      release: () => void idle.push(database),
    };
    return database;
  };
  return () => idle.pop() ?? create();
}

/** BUSY, LOCKED, NOMEM, IOERR, FULL and CANTOPEN. The statements are fixed, so other errors come from the file's bytes. */
const TRANSIENT_CODES: ReadonlySet<number> = new Set([5, 6, 7, 10, 13, 14]);

const MODES = {
  /** Takes no locks, writes nothing, and ignores the WAL. */
  immutable: 'mode=ro&immutable=1',
  /** With `unix-excl` the WAL's index is on the heap, where all threads share it, and not in a mapped file. */
  wal: process.platform === 'win32' ? 'mode=rw' : 'mode=rw&vfs=unix-excl',
} as const;
export type Mode = keyof typeof MODES;

export const damaged = (path: string, reason: string, cause?: unknown): DamagedStore =>
  new DamagedStore(`${path} is damaged: ${reason}`, { cause });

export class Connection {
  readonly path: string;
  readonly mode: Mode;
  readonly #database: Database;

  constructor(open: Opener, path: string, mode: Mode) {
    this.path = path;
    this.mode = mode;
    this.#database = open();
    // SQLite takes the host of a Windows share only as a part of the path.
    const url = pathToFileURL(path).href.replace(/^file:\/\/(?!\/)/, 'file:////');
    try {
      this.run('attach ? as file', `${url}?${MODES[mode]}`);
    } catch (error) {
      this.#database.release();
      throw error;
    }
    this.exec('pragma file.synchronous = off');
  }

  /** Returns the first row. */
  run(sql: string, ...parameters: Parameter[]): Row | undefined {
    try {
      return this.#database.run(sql, parameters);
    } catch (error) {
      throw this.#explained(error);
    }
  }

  exec(sql: string): void {
    try {
      this.#database.exec(sql);
    } catch (error) {
      throw this.#explained(error);
    }
  }

  /** Rolls back what is not committed. The last connection to a file copies the WAL into it, and removes the WAL. */
  close(): void {
    // A bare `rollback` would fail outside of a transaction.
    this.exec('savepoint any; rollback; detach file');
    this.#database.release();
  }

  #explained(cause: unknown): Error {
    const { rawCode, errcode = rawCode } = cause as { rawCode?: number; errcode?: number };
    return errcode === undefined || TRANSIENT_CODES.has(errcode & 0xff)
      ? new Error(`${this.path}: ${messageOf(cause)}`, { cause })
      : damaged(this.path, messageOf(cause), cause);
  }
}
