/** Finds a library with SQLite, and hides how the libraries differ. */
import { createRequire } from 'node:module';
import { messageOf } from '@odradek/ports/errors';

export type Parameter = Uint8Array | string | number;
export type Row = Readonly<Record<string, unknown>>;
/** Returns the first row. */
export type Statement = (parameters: readonly Parameter[]) => Row | undefined;

export interface Database {
  prepare(sql: string): Statement;
  exec(sql: string): void;
  /** Uses another thread if the library can. Meanwhile every other call would block. */
  execInBackground(sql: string): Promise<void>;
  close(): void;
}

/** Opens a database in memory. */
export type Driver = () => Database;

interface NativeDatabase {
  prepare(sql: string): { get(...parameters: unknown[]): unknown };
  exec(sql: string): unknown;
  close(): unknown;
}
type NativeClass = new (path: string) => NativeDatabase;

/** libsql comes first, because it commits and checkpoints in the background. */
export function loadDriver(): Driver {
  const reasons: string[] = [];
  for (const load of [loadLibsql, loadBuiltIn])
    try {
      return load();
    } catch (error) {
      reasons.push(messageOf(error).split('\n')[0]!);
    }
  throw new Error(reasons.join('; '));
}

declare const __webpack_require__: unknown;
declare const __non_webpack_require__: NodeJS.Require;

function requireLibsql(): readonly [plain: NativeClass, withPromises: NativeClass] {
  try {
    const load = createRequire(import.meta.url);
    return [load('libsql'), load('libsql/promise')];
  } catch (error) {
    // Next.js finds and ships only what a plain `require` names, but webpack alone would fail on the native files.
    // Within `try`, bundlers accept that the package is missing.
    try {
      return typeof __webpack_require__ === 'function'
        ? [__non_webpack_require__('libsql'), __non_webpack_require__('libsql/promise')]
        : [require('libsql'), require('libsql/promise')];
    } catch {
      throw error;
    }
  }
}

function loadLibsql(): Driver {
  const [Libsql, WithPromises] = requireLibsql();
  // Only one of the two classes prepares at once, and only the other runs in the background. They wrap the same handle.
  const { exec } = WithPromises.prototype as NativeDatabase;
  return () => {
    const database = new Libsql(':memory:');
    return {
      prepare(sql) {
        const statement = database.prepare(sql);
        // A lone Buffer in place of the array would abort the process.
        return (parameters) => statement.get(parameters) as Row | undefined;
      },
      exec: (sql) => void database.exec(sql),
      execInBackground: async (sql) => void (await exec.call(database, sql)),
      close: () => void database.close(),
    };
  };
}

function loadBuiltIn(): Driver {
  const sqlite = process.getBuiltinModule('node:sqlite') as
    | { readonly DatabaseSync: NativeClass }
    | undefined;
  if (sqlite === undefined) throw new Error('this runtime has no node:sqlite');
  return () => {
    const database = new sqlite.DatabaseSync(':memory:');
    return {
      prepare(sql) {
        const statement = database.prepare(sql);
        return (parameters) => statement.get(...parameters) as Row | undefined;
      },
      exec: (sql) => void database.exec(sql),
      execInBackground: async (sql) => void database.exec(sql),
      close: () => void database.close(),
    };
  };
}

/** SQLite's primary result code, if the error comes from SQLite. */
export function resultCodeOf(error: unknown): number | undefined {
  const { rawCode, errcode = rawCode } = error as { rawCode?: number; errcode?: number };
  return errcode === undefined ? undefined : errcode & 0xff;
}
