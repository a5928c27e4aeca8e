/** The store of rooms on SQLite, with a file for each table. docs/internals/rooms-sqlite.md explains it. */
import { join } from 'node:path';
import type { Crc32c, Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { createMemoryEngine, type Engine } from '@odradek/rooms/store';
import { Semaphore } from '@odradek/storage/node';
import { Connections } from './connections.ts';
import { loadDriver, type Driver } from './driver.ts';
import { fileNameOf, listTables, removeTables } from './files.ts';
import { inSlices } from './in-slices.ts';
import { SqliteTable, type Shared } from './table.ts';

/** Node has four threads for files, and the log's flushes must not wait for one. */
const WRITES_AT_ONCE = 2;

export interface SqliteEngineOptions {
  /** The caller holds its lock. Files and folders of others stay as they are. */
  readonly directory: string;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
  /** Tests replace it. */
  readonly load?: () => Driver;
}

/** Where SQLite cannot be loaded, it warns, and the tables are in memory. */
export async function openSqliteEngine(options: SqliteEngineOptions): Promise<Engine> {
  const { directory, crc32c, logger, load = loadDriver } = options;
  let connections: Connections;
  try {
    connections = new Connections(load());
  } catch (error) {
    logger.warn(
      'SQLite cannot be loaded, so all rows of rooms are kept in memory, and each start reads their whole log: install the optional dependency libsql, or use Node 24',
      { reason: messageOf(error) },
    );
    // These files would keep what is erased from now on.
    await removeTables(directory);
    return createMemoryEngine();
  }
  const thread = new Semaphore(1);
  const shared: Shared = {
    connections,
    crc32c,
    logger,
    turns: new Semaphore(WRITES_AT_ONCE),
    run: (steps, hasTime) => thread.run(() => inSlices(steps, hasTime)),
  };
  const unopened = await listTables(directory);
  const tables = new Map<string, SqliteTable>();
  return {
    async open(name) {
      const file = fileNameOf(name);
      if (tables.has(file)) throw new Error(`the table ${name} is open already`);
      const table = new SqliteTable(shared, join(directory, file));
      if (unopened.has(file)) await table.load(unopened.get(file)!);
      unopened.delete(file);
      tables.set(file, table);
      return table;
    },
    async keepOnly(names) {
      const kept = new Set(names.map(fileNameOf));
      for (const file of [...tables.keys(), ...unopened.keys()]) {
        if (kept.has(file)) continue;
        tables.get(file)?.close();
        tables.delete(file);
        unopened.delete(file);
      }
      await removeTables(directory, kept);
    },
    async close() {
      for (const table of tables.values()) table.close();
      connections.close();
    },
  };
}
