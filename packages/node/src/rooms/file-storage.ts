/** The storages of a client of rooms. Each is a locked folder with one SQLite file. */
import { fstatSync } from 'node:fs';
import { mkdir, open, rm, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '@odradek/ports/errors';
import { sqliteStorage, type ClosableStorage, type StorageAdapter } from '@odradek/rooms/adapters';
import { FolderInUse, flushFolder, openNodeVolume } from '@odradek/storage/node';
import { loadDriver } from './sqlite/driver.ts';
import type { Statement } from './sqlite/entries.ts';
import { PAGE_BYTES, PAGES_MAX } from './sqlite/pages.ts';
import { WritingThread, type Writer } from './sqlite/thread/thread.ts';

/** What was removed stays in the files for this long. */
const CHECKPOINT_MS = 1_000;
const SETTINGS = `
  pragma file.synchronous = full;
  pragma file.page_size = ${PAGE_BYTES};
  pragma file.journal_mode = wal;
  pragma file.max_page_count = ${PAGES_MAX};
  pragma wal_autocheckpoint = 0;
  pragma fullfsync = on`;

/** All storages of a process share it. A server's stores have another, whose long commits would hold these up. */
let thread: WritingThread | undefined;

export function filesIn(folder: string): StorageAdapter {
  const folderOf = (name: string): string => {
    if (!/^\w[\w.~-]*$/.test(name))
      throw new RangeError(`${JSON.stringify(name)} cannot name a storage`);
    // With the suffix, `erase` cannot meet a folder of the app that has the same name.
    return join(folder, `${name}.odradek`);
  };
  return {
    async open(name) {
      const directory = folderOf(name);
      if (await mkdir(directory, { recursive: true, mode: 0o700 })) await flushFolder(folder);
      return openIn(directory);
    },
    erase: async (name) => rm(folderOf(name), { recursive: true, force: true, maxRetries: 3 }),
  };
}

async function openIn(directory: string): Promise<ClosableStorage> {
  const path = join(directory, 'rooms.sqlite');
  const lock = await openNodeVolume({ directory }).catch((cause: unknown) => {
    if (!(cause instanceof FolderInUse)) throw cause;
    throw new Error(
      `the rooms in ${directory} are open already: close them, or use another folder`,
      { cause },
    );
  });
  const undoings: (() => unknown)[] = [() => lock.close()];
  const release = async (): Promise<void> => {
    const undo = undoings.pop();
    if (undo) await Promise.resolve().then(undo).finally(release);
  };
  try {
    await (await open(path, 'a', 0o600)).close();
    // It stays open, because closing any descriptor of a file releases SQLite's locks on it.
    const file = await open(path, 'r+');
    undoings.push(() => file.close());
    thread ??= new WritingThread(loadDriver());
    const connection = await thread.connect(path);
    undoings.push(() => connection({ type: 'close' }));
    await connection({ type: 'exec', sql: SETTINGS });
    // SQLite goes on writing to a file that has lost its name.
    const isDeleted = (): boolean => fstatSync(file.fd).nlink === 0;
    const runCheckpoint = async (): Promise<void> =>
      isDeleted() ? undefined : checkpoint(connection, file);
    const storage = await withCheckpoints(connection, runCheckpoint, release);
    return {
      async transact(mode, work) {
        if (mode !== 'read' && isDeleted())
          throw new Error(`${path} was deleted: open the rooms again`);
        return storage.transact(mode, work);
      },
      close: () => storage.close(),
    };
  } catch (error) {
    await release();
    throw error;
  }
}

async function withCheckpoints(
  connection: Writer,
  runCheckpoint: () => Promise<void>,
  release: () => Promise<void>,
): Promise<ClosableStorage> {
  let timer: NodeJS.Timeout | undefined;
  // A process that was killed has left its WAL.
  let isDue = true;
  const statements: Statement[] = [];
  const becomeDue = (): void => {
    [timer, isDue] = [undefined, true];
    // Only the end of a transaction is a moment at which no other one runs.
    storage.transact('read', async () => {}).catch(() => {});
  };
  const storage: ClosableStorage = await sqliteStorage({
    schema: 'file',
    async query(sql, parameters) {
      if (sql === 'begin immediate') timer ??= setTimeout(becomeDue, CHECKPOINT_MS).unref();
      statements.push([sql, ...parameters]);
      // Changes have no result, so they go to the thread together with the commit.
      if (/^(replace|delete) /.test(sql)) return undefined;
      const row = await connection({ type: 'run', statements: statements.splice(0) });
      if (sql !== 'commit' || !isDue) return row;
      isDue = false;
      // The transaction has succeeded, and the next change tries again.
      return runCheckpoint().catch((error: unknown) =>
        process.emitWarning(`odradek: removed data may still be in a file: ${messageOf(error)}`),
      );
    },
    close() {
      clearTimeout(timer);
      return runCheckpoint().finally(release);
    },
  });
  return storage;
}

/** Moves the WAL into the file, and leaves nothing in either that was removed. */
async function checkpoint(connection: Writer, file: FileHandle): Promise<void> {
  await connection({ type: 'checkpoint' });
  await file.datasync();
  // The cache still has the pages as they were before their gaps were cleared.
  await connection({
    type: 'exec',
    sql: 'pragma file.wal_checkpoint(truncate); pragma shrink_memory',
  });
}
