/**
 * Limits the open files and the caches of all tables. A connection attaches a file under the name `file`, and is used
 * again for another, because libsql's `close` releases neither files nor memory before a garbage collection.
 */
import { pathToFileURL } from 'node:url';
import { messageOf } from '@odradek/ports/errors';
import { DamagedStore } from '@odradek/rooms/store';
import {
  resultCodeOf,
  type Database,
  type Driver,
  type Parameter,
  type Row,
  type Statement,
} from './driver.ts';

export const READERS_MAX = 128;
/** For the upper levels of the trees. The system's cache has the rest. */
const CACHE_PAGES = 512;
const ALL_READERS_CACHE_PAGES = 3072;
/** BUSY, LOCKED, NOMEM, IOERR, FULL and CANTOPEN. The statements are fixed, so other errors come from the file's bytes. */
const TRANSIENT_CODES: ReadonlySet<number> = new Set([5, 6, 7, 10, 13, 14]);

const MODES = {
  /** Takes no locks, writes nothing, and ignores the WAL. */
  immutable: 'mode=ro&immutable=1',
  /** With `unix-excl` the WAL's index is on the heap, and not in a mapped file. */
  wal: process.platform === 'win32' ? 'mode=rw' : 'mode=rw&vfs=unix-excl',
} as const;
export type Mode = keyof typeof MODES;

export class Connection {
  readonly #database: Database;
  readonly #statements = new Map<string, Statement>();
  #path = '';

  constructor(database: Database) {
    this.#database = database;
  }

  attach(path: string, mode: Mode): void {
    this.#path = path;
    // SQLite takes the host of a Windows share only as a part of the path.
    const url = pathToFileURL(path).href.replace(/^file:\/\/(?!\/)/, 'file:////');
    this.run('attach ? as file', `${url}?${MODES[mode]}`);
    this.exec(`pragma file.cache_size = ${CACHE_PAGES}; pragma file.synchronous = off`);
  }

  limitCache(pages: number): void {
    this.exec(`pragma file.cache_size = ${pages}`);
  }

  /** Returns the first row. */
  run(sql: string, ...parameters: Parameter[]): Row | undefined {
    try {
      let statement = this.#statements.get(sql);
      if (statement === undefined)
        this.#statements.set(sql, (statement = this.#database.prepare(sql)));
      return statement(parameters);
    } catch (error) {
      // libsql does not reset a statement that has failed, and would run it with the old parameters.
      this.#statements.delete(sql);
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

  execInBackground(sql: string): Promise<void> {
    return this.#database.execInBackground(sql).catch((error: unknown) => {
      throw this.#explained(error);
    });
  }

  /** After some errors SQLite has rolled back already, and a bare `rollback` would fail. */
  rollBack(): void {
    this.exec('savepoint any; rollback');
  }

  close(): void {
    this.#statements.clear();
    this.#database.close();
  }

  damaged(reason: string, cause?: unknown): DamagedStore {
    return new DamagedStore(`${this.#path} is damaged: ${reason}`, { cause });
  }

  #explained(cause: unknown): Error {
    const code = resultCodeOf(cause);
    return code === undefined || TRANSIENT_CODES.has(code)
      ? new Error(`${this.#path}: ${messageOf(cause)}`, { cause })
      : this.damaged(messageOf(cause), cause);
  }
}

export class Connections {
  readonly #driver: Driver;
  readonly #idle: Connection[] = [];
  /** By path, the oldest first. */
  readonly #readers = new Map<string, Connection>();
  #readerCachePages = CACHE_PAGES;

  constructor(driver: Driver) {
    this.#driver = driver;
  }

  take(path: string, mode: Mode): Connection {
    const connection = this.#idle.pop() ?? new Connection(this.#driver());
    try {
      connection.attach(path, mode);
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** SQLite removes the WAL, which takes long if it is large. */
  async releaseWriter(writer: Connection): Promise<void> {
    await writer.execInBackground('detach file');
    this.#idle.push(writer);
  }

  /** The result is valid until the next call. */
  reader(path: string, mode: Mode): Connection {
    let reader = this.#readers.get(path);
    if (reader === undefined) {
      if (this.#readers.size === READERS_MAX) this.closeReader(this.#readers.keys().next().value!);
      this.#readers.set(path, (reader = this.take(path, mode)));
      const isOverBudget = this.#readers.size * this.#readerCachePages > ALL_READERS_CACHE_PAGES;
      if (isOverBudget) this.#readerCachePages /= 2;
      for (const it of isOverBudget ? this.#readers.values() : [reader])
        it.limitCache(this.#readerCachePages);
    }
    return reader;
  }

  closeReader(path: string): void {
    const reader = this.#readers.get(path);
    if (reader === undefined) return;
    this.#readers.delete(path);
    reader.exec('detach file');
    this.#idle.push(reader);
  }

  close(): void {
    for (const path of this.#readers.keys()) this.closeReader(path);
    for (const connection of this.#idle.splice(0)) connection.close();
  }
}
