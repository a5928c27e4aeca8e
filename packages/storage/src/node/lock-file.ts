/**
 * Locks a data folder, so that only one process uses it. The lock is a file, named odradek.pid by default. It contains
 * only the owner's process id, so `kill -9 $(cat odradek.pid)` works. When the owner has ended, another process can
 * take over the lock file (take-lock.ts).
 */
import { join } from 'node:path';
import {
  OWNER_NOTE_WAIT_MS,
  readHolder,
  type LockContext,
  type ProcessView,
} from './find-lock-holder.ts';
import type { Io } from './io.ts';
import { Lease, type HeldLock } from './lease.ts';
import { isHolderRunning } from './lock-holder.ts';
import { OWNER_NOTE, writeOwnerNote } from './owner-note.ts';
import { isTemporaryLock, takeLock, unlinkIfExists } from './take-lock.ts';

export interface FolderLock {
  /**
   * Must be called before each write. Returns undefined if the write may begin. Otherwise the caller awaits the
   * promise, and writes nothing if it rejects.
   */
  confirm(): Promise<void> | undefined;
  /** Sets the function that is called each second while this process owns the folder. */
  onRenewed(listener: () => void): void;
  /** Removes the lock file if this process still owns it. */
  release(): Promise<void>;
}

/**
 * Takes the lock, and removes temporary files of ended processes. Rejects with 'locked' if another process owns the
 * folder.
 */
export async function acquireLock(
  io: Io,
  directory: string,
  lockFile: string,
  processes: ProcessView = { pid: process.pid, isRunning: isHolderRunning },
): Promise<FolderLock> {
  const context: LockContext = { io, directory, processes };
  const path = join(directory, lockFile);
  const acquire = async (): Promise<HeldLock> => {
    await takeLock(context, path);
    // The owner keeps the file open (see lock-holder.ts).
    const fd = await io.open(path, 'r');
    // The file may have been written some time ago, while this process watched its last owner.
    await io.touch(fd);
    const { ino: inode } = await io.fstat(fd);
    await writeOwnerNote(io, directory, inode);
    return { fd, inode };
  };
  const lease = new Lease(io, path, await acquire(), acquire);
  const lock: FolderLock = {
    confirm: () => lease.confirm(),
    onRenewed: (listener) => void (lease.onRenewed = listener),
    async release() {
      const { fd, inode } = await lease.end();
      try {
        const holder = await readHolder(io, path);
        if (holder?.pid !== processes.pid || holder.inode !== inode) return;
        await unlinkIfExists(io, join(directory, OWNER_NOTE));
        await io.unlink(path);
      } finally {
        await io.close(fd);
      }
    },
  };
  try {
    await removeLeftovers(context);
  } catch (error) {
    await lock.release();
    throw error;
  }
  return lock;
}

async function removeLeftovers({ io, directory, processes }: LockContext): Promise<void> {
  for (const { name } of await io.readdir(directory)) {
    if (!isTemporaryLock(name)) continue;
    const path = join(directory, name);
    const holder = await readHolder(io, path);
    if (holder === undefined || processes.isRunning(holder, undefined) === true) continue;
    // A process in another container may be about to use a new file.
    if (Date.now() - holder.writtenMs > OWNER_NOTE_WAIT_MS) await unlinkIfExists(io, path);
  }
}
