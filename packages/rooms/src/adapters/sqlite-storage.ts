/** A `RoomStorage` in one table of SQLite, over any library. */
import { messageOf } from '@odradek/ports/errors';
import type {
  ClosableStorage,
  StorageTransaction,
  TransactionMode,
} from '../client/storage/storage.ts';
import { decodeValue, encodeKey, encodeValue } from './encoding.ts';

/** A connection to SQLite that nothing else uses. */
export interface SqliteConnection {
  /** Runs one statement, and resolves with its first row as an object, if it has one. */
  query(sql: string, parameters: string[]): Promise<unknown>;
  close(): Promise<void>;
  /**
   * The name of an attached database.
   *
   * @defaultValue 'main'
   */
  readonly schema?: string;
}

type Statement = [sql: string, parameters: string[]];

/** Sorts behind all results of `encodeKey`. */
const BEHIND_KEYS = 'z';

/** Makes a storage of a connection to SQLite. It creates the table `odradek_rooms`. If that fails, it closes the connection. */
export async function sqliteStorage(connection: SqliteConnection): Promise<ClosableStorage> {
  const { schema = 'main' } = connection;
  const rows = `${schema}.odradek_rooms`;
  try {
    for (const sql of [
      `pragma ${schema}.synchronous = extra`,
      `pragma ${schema}.secure_delete = on`,
      `create table if not exists ${rows} (name text, key text, value text, primary key (name, key))`,
    ])
      await connection.query(sql, []);
  } catch (error) {
    await connection.close().catch(() => {});
    throw error;
  }
  let last: Promise<unknown> = Promise.resolve();
  let closing: Promise<void> | undefined;
  return {
    transact(mode, work) {
      if (closing !== undefined) return Promise.reject(new Error('the storage is closed'));
      const result = last.then(() => transact(connection, rows, mode, work));
      last = result.catch(() => {});
      return result;
    },
    close: () => (closing ??= last.then(() => connection.close())),
  };
}

async function transact<T>(
  connection: SqliteConnection,
  rows: string,
  mode: TransactionMode,
  work: (transaction: StorageTransaction) => Promise<T>,
): Promise<T> {
  const changes: Statement[] = [];
  const textOf = async (...statement: Statement): Promise<string | undefined> =>
    ((await connection.query(...statement)) as { text: string | null } | null)?.text ?? undefined;
  await connection.query(mode === 'read' ? 'begin' : 'begin immediate', []);
  try {
    const result = await work({
      async get(table, key) {
        const sql = `select value as text from ${rows} where name = ? and key = ?`;
        const text = await textOf(sql, [table, key].map(encodeKey));
        return text && decodeValue(text);
      },
      async list(table, count = Infinity, { after, before, isReversed } = {}) {
        // One text crosses from native code much faster than many rows. SQLite does not promise its order.
        const text = await textOf(
          `select group_concat(key || ' ' || value, char(10)) as text from (select key, value from ${rows}
            where name = ? and key > ? and key < ? order by key ${isReversed ? 'desc' : 'asc'} limit ?)`,
          [
            encodeKey(table),
            after === undefined ? '' : encodeKey(after),
            before === undefined ? BEHIND_KEYS : encodeKey(before),
            String(Math.min(count, Number.MAX_SAFE_INTEGER)),
          ],
        );
        const lines = text?.split('\n') ?? [];
        lines.sort();
        if (isReversed) lines.reverse();
        return lines.map((line) => decodeValue(line.slice(line.indexOf(' '))));
      },
      put: (table, key, value) =>
        changes.push([
          `replace into ${rows} values (?, ?, ?)`,
          [encodeKey(table), encodeKey(key), encodeValue(value)],
        ]),
      delete: (table, key) =>
        changes.push([
          `delete from ${rows} where name = ? and key = ?`,
          [table, key].map(encodeKey),
        ]),
      clear: (table) => changes.push([`delete from ${rows} where name = ?`, [encodeKey(table)]]),
    });
    for (const change of changes) await connection.query(...change);
    await connection.query('commit', []);
    return result;
  } catch (error) {
    // After some errors SQLite has rolled back already.
    await connection.query('rollback', []).catch(() => {});
    if (!messageOf(error).includes('disk is full')) throw error;
    throw Object.assign(new Error(messageOf(error), { cause: error }), {
      name: 'QuotaExceededError',
    });
  }
}
