/**
 * Finds the process that has locked a data folder, and checks whether it is still running. A process in another
 * container or on another machine cannot be checked directly. In that case this module watches the lock file for a few
 * seconds: a running owner renews the file every second, so any change shows that the owner is alive.
 */
import { isErrorOf, type Io } from './io.ts';
import { LEASE_MS } from './lease.ts';
import type { Holder } from './lock-holder.ts';
import { readOwnerNote } from './owner-note.ts';
import { ownPidScope, type PidScope } from './pid-scope.ts';

/** This process, and what it can see of others. Tests replace it. */
export interface ProcessView {
  readonly pid: number;
  /** Returns undefined if the holder's process is not visible from here. */
  isRunning(holder: Holder, scope: PidScope | undefined): boolean | undefined;
}

export interface LockContext {
  readonly io: Io;
  readonly directory: string;
  readonly processes: ProcessView;
}

/**
 * An owner writes its note right after it has taken the lock. If there is no note after this time, the owner has ended,
 * or it is an older release without notes.
 */
export const OWNER_NOTE_WAIT_MS = 1_000;
/**
 * A lock whose owner has written a note is watched for at least this time, because clocks may be wrong. An owner renews
 * its lock each second.
 */
const WATCH_MS_MIN = 1_500;
const POLL_MS = 100;

/** Returns the present holder of the lock, which may have changed meanwhile, or undefined if its process has ended. */
export async function findLiveHolder(
  { io, directory, processes }: LockContext,
  path: string,
  seen: Holder,
): Promise<Holder | undefined> {
  const startedMs = performance.now();
  for (;;) {
    const scope = readOwnerNote(directory, seen);
    const isRunning = processes.isRunning(seen, scope);
    if (isRunning !== undefined) return isRunning ? seen : undefined;
    const watchedMs = performance.now() - startedMs;
    // The age of the file is meaningful only if the same machine has written it.
    const agedMs =
      scope === undefined || scope.boot === ownPidScope().boot ? Date.now() - seen.writtenMs : 0;
    const isSilent =
      scope === undefined
        ? Math.max(watchedMs, agedMs) > OWNER_NOTE_WAIT_MS
        : watchedMs > WATCH_MS_MIN && Math.max(watchedMs, agedMs) > LEASE_MS;
    if (isSilent) return undefined;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    const now = await readHolder(io, path);
    if (now?.identity !== seen.identity) return now;
  }
}

/** Reads a lock file. Returns undefined if it does not exist. */
export async function readHolder(io: Io, path: string): Promise<Holder | undefined> {
  try {
    const fd = await io.open(path, 'r');
    try {
      const text = new Uint8Array(32);
      const length = await io.read(fd, text, 0);
      const { ino, dev, mtimeMs, mtimeNs } = await io.fstat(fd);
      const digits = /^([1-9][0-9]{0,9})\s*$/.exec(
        Buffer.from(text.subarray(0, length)).toString('latin1'),
      )?.[1];
      const pid = digits === undefined ? undefined : Number(digits);
      return {
        pid,
        isEmpty: length === 0,
        inode: ino,
        device: dev,
        writtenMs: Number(mtimeMs),
        identity: `${ino}-${mtimeNs}`,
      };
    } finally {
      await io.close(fd);
    }
  } catch (error) {
    if (isErrorOf(error, 'ENOENT')) return undefined;
    throw error;
  }
}
