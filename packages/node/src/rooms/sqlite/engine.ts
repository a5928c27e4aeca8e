/** The store of rooms on SQLite, with a file for each table. docs/internals/rooms-sqlite.md explains it. */
import { join } from 'node:path';
import type { Crc32c, Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { createMemoryEngine, DamagedStore, type Engine } from '@odradek/rooms/store';
import { Semaphore } from '@odradek/storage/node';
import { loadDriver, type Driver } from './driver.ts';
import { FORMAT } from './entries.ts';
import { fileNameOf, listTables, MARKERS, removeFiles, removeTables, WAL } from './files.ts';
import { Readers } from './readers.ts';
import { SqliteTable, type Shared } from './table.ts';
import { WritingThread } from './thread/thread.ts';
import { BLOCKS_FORMAT } from './upgrade/blocks.ts';
import { convert } from './upgrade/convert.ts';

/** Node has four threads for files, and the log's flushes must not wait for one. */
const WRITES_AT_ONCE = 2;
/** A reader goes on with a file that was removed, and the next write may be far off. */
const PRESENCE_CHECK_MS = 5000;

export interface Sqlite {
  readonly driver: Driver;
  readonly thread: Pick<WritingThread, 'connect'>;
}

export interface SqliteEngineOptions {
  /** The caller holds its lock. Files and folders of others stay as they are. */
  readonly directory: string;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
  /** Tests replace these two. */
  readonly load?: () => Sqlite;
  readonly stepBytes?: number;
}

let loaded: Sqlite | undefined;

/** All servers of a process share one thread. */
export function loadSqlite(): Sqlite {
  const driver = loaded?.driver ?? loadDriver();
  return (loaded ??= { driver, thread: new WritingThread(driver) });
}

/** Where SQLite cannot be loaded, it warns, and the tables are in memory. */
export async function openSqliteEngine(options: SqliteEngineOptions): Promise<Engine> {
  const { directory, logger, load = loadSqlite } = options;
  let sqlite: Sqlite;
  try {
    sqlite = load();
  } catch (error) {
    logger.warn(
      'SQLite cannot be loaded, so all rows of rooms are kept in memory, the files of their store are removed, and each start reads their whole log: install the optional dependency libsql, or use Node 26',
      { reason: messageOf(error) },
    );
    // These files would keep what is erased from now on.
    await removeTables(directory);
    return createMemoryEngine();
  }
  const shared: Shared = {
    readers: new Readers(sqlite.driver.open),
    thread: sqlite.thread,
    turns: new Semaphore(WRITES_AT_ONCE),
    checks: new Semaphore(1),
  };
  const unopened = await listTables(directory);
  const tables = new Map<string, SqliteTable>();

  const timer = setInterval(() => tables.forEach((it) => it.checkPresence()), PRESENCE_CHECK_MS);
  timer.unref();

  async function loadFile(table: SqliteTable, suffixes: readonly string[]): Promise<void> {
    try {
      if (MARKERS.some((it) => suffixes.includes(it)) && !suffixes.includes(WAL))
        throw new DamagedStore('the WAL of an unfinished write is missing');
      await removeFiles(table.path, MARKERS);
      const format = await table.load();
      // A kill has cut the first write.
      if (table.reader()!.run('pragma file.page_count')!['page_count'] === 1)
        return await table.clear();
      if (format === BLOCKS_FORMAT) return await convert(table, { ...options, shared });
      if (format !== FORMAT) throw new DamagedStore(`its format is ${format}, not ${FORMAT}`);
      await table.check();
    } catch (error) {
      if (!(error instanceof DamagedStore)) throw error;
      logger.warn('a store of rooms cannot be used, and is built again from the log', {
        file: table.path,
        reason: error.message,
      });
      await table.clear();
    }
  }

  return {
    async open(name, onDamage) {
      const file = fileNameOf(name);
      if (tables.has(file)) throw new Error(`the table ${name} is open already`);
      const table = new SqliteTable(shared, join(directory, file), onDamage);
      try {
        if (unopened.has(file)) await loadFile(table, unopened.get(file)!);
      } catch (error) {
        table.close();
        throw error;
      }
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
      clearInterval(timer);
      for (const table of tables.values()) table.close();
    },
  };
}
