/**
 * Gives a backup the files of a folder in which it may not write, such as a mounted snapshot of a disk. Such a folder
 * cannot be locked, so the backup checks at its end that nothing has changed. A journal is copied with the other files,
 * and replayed in the copy.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { findLiveHolder, readHolder } from '../find-lock-holder.ts';
import { LOCK_FILE_DEFAULT } from '../index.ts';
import { assertJournalIsPresent } from '../journal-marker.ts';
import { replayFolder } from '../replay-folder.ts';
import { JOURNAL_FOLDER } from '../small-files.ts';
import type { SnapshotFile } from '../snapshot/names.ts';
import { fileNamesIn } from '../snapshot/walk.ts';
import { BackupError, undefinedIfMissing } from './errors.ts';
import { copyEach, copyTo, digestOf, plainIo, withFile } from './files.ts';
import type { Manifest } from './manifest.ts';
import type { Source } from './source-types.ts';

interface SeenFile extends SnapshotFile {
  readonly changedMs: number;
}

export async function readOnlyFolder(
  location: string,
  signal: AbortSignal | undefined,
): Promise<Source> {
  if (await isInUse(location)) throw inUseError(location);
  await assertJournalIsPresent(plainIo(), location);
  const files = await filesIn(location);
  const hasJournal = files.some(({ name }) => name.startsWith(JOURNAL_FOLDER));
  return {
    files,
    pausedMs: undefined,
    warning: undefined,
    copy(index, path) {
      const { name, sizeBytes } = files[index]!;
      return withFile(join(location, name), 'r', (file) => copyTo(file, sizeBytes, path, signal));
    },
    async complete(folder, copied) {
      if (JSON.stringify(await filesIn(location)) !== JSON.stringify(files))
        throw inUseError(location);
      return hasJournal ? replayIn(folder, signal) : copied;
    },
    close: async () => {},
  };
}

/**
 * Judges only by whether the lock file is renewed. In a snapshot of a disk it names a process that still runs, but that
 * process uses another folder.
 */
async function isInUse(directory: string): Promise<boolean> {
  const io = plainIo();
  const path = join(directory, LOCK_FILE_DEFAULT);
  const holder = await readHolder(io, path);
  if (holder === undefined) return false;
  const processes = { pid: process.pid, isRunning: () => undefined };
  return (await findLiveHolder({ io, directory, processes }, path, holder)) !== undefined;
}

async function filesIn(location: string): Promise<readonly SeenFile[]> {
  const journal = (await readdir(join(location, JOURNAL_FOLDER)).catch(undefinedIfMissing)) ?? [];
  const names = [
    ...fileNamesIn(location, LOCK_FILE_DEFAULT),
    ...journal.map((file) => `${JOURNAL_FOLDER}/${file}`),
  ];
  const files: SeenFile[] = [];
  for (const name of names.sort()) {
    const { size, mtimeMs } = await stat(join(location, name));
    files.push({ name, sizeBytes: size, changedMs: mtimeMs });
  }
  return files;
}

/** Nobody else knows the folder of the copies, so it needs no lock. */
async function replayIn(
  folder: string,
  signal: AbortSignal | undefined,
): Promise<Manifest['files']> {
  await replayFolder(plainIo(), folder, { confirm: () => undefined });
  return copyEach([...fileNamesIn(folder, LOCK_FILE_DEFAULT)], async (name) => ({
    name,
    ...(await withFile(join(folder, name), 'r', (file) => digestOf(file, Infinity, signal))),
  }));
}

const inUseError = (location: string): BackupError =>
  new BackupError(
    `a broker uses ${location}, and the backup may not write there to ask it for a snapshot: run the backup as the broker's user on a writable mount, or stop the broker`,
  );
