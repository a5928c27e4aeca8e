/**
 * Gives a backup the files of a folder as they were at one moment. An unused folder is locked meanwhile. The owner of a
 * folder in use is asked for a snapshot (snapshot/names.ts). A read-only folder allows neither (read-only-source.ts).
 */
import { randomBytes } from 'node:crypto';
import { chmod, readFile, readdir, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { VolumeError } from '@odradek/ports';
import { LOCK_FILE_DEFAULT } from '../index.ts';
import { isErrorOf } from '../io.ts';
import { acquireLock } from '../lock-file.ts';
import type { FolderLock } from '../lock-file.ts';
import { hasTracesOfJournal, replayFolder } from '../replay-folder.ts';
import { ANSWER, REQUEST, UNFINISHED_RESTORE, snapshotFolder } from '../snapshot/names.ts';
import type { Answer, SnapshotFile } from '../snapshot/names.ts';
import { fileNamesIn } from '../snapshot/walk.ts';
import { BackupError, undefinedIfMissing } from './errors.ts';
import { copyTo, plainIo, withFile } from './files.ts';
import type { Digest } from './files.ts';
import { readOnlyFolder } from './read-only-source.ts';
import type { Source } from './source-types.ts';

const TOUCH_MS = 1_000;
/** A request that was not touched for this time belongs to a backup that has ended. */
const REQUEST_SILENT_MS = 10_000;
const ANSWER_MS = 60_000;
const POLL_MS = 50;

export async function openSource(location: string, signal?: AbortSignal): Promise<Source> {
  const lock = await acquireLock(plainIo(), location, LOCK_FILE_DEFAULT).catch((error: unknown) => {
    if (error instanceof VolumeError && error.kind === 'locked') return 'locked' as const;
    if (isErrorOf(error, 'EROFS', 'EACCES', 'EPERM')) return 'readOnly' as const;
    throw error;
  });
  if (lock === 'locked') return snapshotOf(location, signal);
  if (lock === 'readOnly') {
    await assertNoRestore(location);
    return readOnlyFolder(location, signal);
  }
  try {
    return await unusedFolder(location, lock, signal);
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function assertNoRestore(location: string): Promise<void> {
  if (await stat(join(location, UNFINISHED_RESTORE)).catch(undefinedIfMissing))
    throw new BackupError(`a restore into ${location} has not finished: run odradek restore again`);
}

async function unusedFolder(
  location: string,
  lock: FolderLock,
  signal: AbortSignal | undefined,
): Promise<Source> {
  await assertNoRestore(location);
  // After a power loss, the files may lack records that are only in the journal.
  if (hasTracesOfJournal(await readdir(location))) await replayFolder(plainIo(), location, lock);
  const files: SnapshotFile[] = [];
  for (const name of fileNamesIn(location, LOCK_FILE_DEFAULT))
    files.push({ name, sizeBytes: (await stat(join(location, name))).size });
  return {
    files,
    pausedMs: undefined,
    warning: undefined,
    async copy(index, path) {
      const { name, sizeBytes } = files[index]!;
      const from = join(location, name);
      const digest = await withFile(from, 'r', (file) => copyTo(file, sizeBytes, path, signal));
      await lock.confirm();
      return digest;
    },
    close: () => lock.release(),
  };
}

async function snapshotOf(location: string, signal: AbortSignal | undefined): Promise<Source> {
  const token = randomBytes(8).toString('hex');
  const request = join(location, REQUEST);
  const folder = join(location, snapshotFolder(token));
  await writeRequest(request, token);
  const touch = (): void => void utimes(request, new Date(), new Date()).catch(() => {});
  const timer = setInterval(touch, TOUCH_MS);
  const isAsking = async (): Promise<boolean> =>
    (await readFile(request, 'latin1').catch(undefinedIfMissing)) === token;
  const close = async (): Promise<void> => {
    clearInterval(timer);
    if (await isAsking()) await rm(request, { force: true });
    // The owner removes the folder too, unless it has stopped.
    await rm(folder, { recursive: true, force: true }).catch(() => {});
  };
  try {
    const { files, pausedMs, warning } = await answerIn(folder, location, isAsking, signal);
    const copy = (index: number, path: string): Promise<Digest> =>
      copyLink(join(folder, String(index)), files[index]!, path, signal);
    return { files, pausedMs, warning, copy, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function writeRequest(request: string, token: string): Promise<void> {
  const earlier = await stat(request).catch(undefinedIfMissing);
  if (earlier !== undefined && Math.abs(Date.now() - earlier.mtimeMs) > REQUEST_SILENT_MS)
    await rm(request, { force: true });
  try {
    await writeFile(request, token, { flag: 'wx' });
  } catch (error) {
    if (!isErrorOf(error, 'EEXIST')) {
      await rm(request, { force: true });
      throw error;
    }
    throw new BackupError(
      `another backup of this broker is running, or was killed less than ${REQUEST_SILENT_MS / 1000} seconds ago: try again later`,
    );
  }
  // The broker may run as another user than the backup.
  await chmod(request, 0o644);
}

async function answerIn(
  folder: string,
  location: string,
  isAsking: () => Promise<boolean>,
  signal: AbortSignal | undefined,
): Promise<Exclude<Answer, { readonly error: string }>> {
  for (let waitedMs = 0; waitedMs < ANSWER_MS && (await isAsking()); waitedMs += POLL_MS) {
    signal?.throwIfAborted();
    const text = await readFile(join(folder, ANSWER), 'utf8').catch(undefinedIfMissing);
    if (text === undefined) {
      await sleep(POLL_MS);
      continue;
    }
    const answer = JSON.parse(text) as Answer;
    if (!('error' in answer)) return answer;
    throw new BackupError(
      `the broker cannot make a snapshot of ${location} (${answer.error}). It needs hard links and a little free space. Otherwise stop the broker for the backup`,
    );
  }
  throw new BackupError(
    `the process that uses ${location} has not answered. It may have stopped, have a full disk, or be an earlier version of Odradek. Try again, or stop the broker for the backup`,
  );
}

/**
 * The owner replaces a link before it truncates the file. So if the link still leads to the file that was read, the
 * bytes were unchanged. Otherwise it leads to a copy, which nobody changes.
 */
async function copyLink(
  link: string,
  { name, sizeBytes }: SnapshotFile,
  path: string,
  signal: AbortSignal | undefined,
): Promise<Digest> {
  for (let attempt = 0; attempt < 2; attempt++) {
    if (attempt > 0) await rm(path, { force: true });
    const digest = await withFile(link, 'r', async (file) => {
      const copied = await copyTo(file, sizeBytes, path, signal);
      const read = await file.stat({ bigint: true });
      return (await stat(link, { bigint: true })).ino === read.ino ? copied : undefined;
    }).catch((error: unknown) => {
      if (isErrorOf(error, 'ENOENT') && error.path === link) return undefined;
      throw error;
    });
    if (digest?.sizeBytes !== sizeBytes) continue;
    // From now on the owner does not have to preserve the file, and a deleted one frees its space.
    await rm(link, { force: true });
    return digest;
  }
  throw new BackupError(
    `the broker has given up the snapshot before ${name} was copied, because it was restarted or its disk is full: try again`,
  );
}
