/**
 * Locks a folder by creating a lock file. Node offers no lock that the operating system releases when a process ends,
 * so a process can leave a stale lock file behind. This module detects a stale lock and takes it over. If several
 * processes try that at the same time, only one succeeds.
 */
import { join } from 'node:path';
import { VolumeError } from '@odradek/ports';
import { findLiveHolder, readHolder, type LockContext } from './find-lock-holder.ts';
import { isErrorOf, type Io } from './io.ts';
import type { Holder } from './lock-holder.ts';
import { readOwnerNote } from './owner-note.ts';
import { isSameScope, ownPidScope } from './pid-scope.ts';

/** Names with `~` are not valid for files of the volume, so there are no conflicts. */
const draftPrefix = '~lock-';
const claimPrefix = '~takeover-';

const LOCK_MODE = 0o640;
/** An attempt fails if another process changes the lock at the same time. */
const ATTEMPTS_MAX = 20;
/**
 * A claim is a lock for a stale lock file (see `replaceStaleLock`). A claim on a claim on a claim is needed only if
 * three processes ended one after the other within a millisecond.
 */
const CLAIM_DEPTH_MAX = 3;

/** A running process owns the folder. */
export class FolderInUse extends VolumeError {
  /** Names the folder and its owner. */
  readonly fact: string;
  readonly isOwnProcess: boolean;

  constructor(fact: string, isOwnProcess: boolean) {
    super('locked', `${fact}: stop it first, or use another folder`);
    this.fact = fact;
    this.isOwnProcess = isOwnProcess;
  }
}

/** Whether the name is one of the temporary files that this module creates. */
export const isTemporaryLock = (name: string): boolean =>
  name.startsWith(draftPrefix) || name.startsWith(claimPrefix);

/** Writes the id of this process to `path`. Rejects with 'locked' if the lock has a running owner. */
export async function takeLock(context: LockContext, path: string, depth = 0): Promise<void> {
  const { io, directory } = context;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const draft = await writeDraft(context);
    try {
      if (await linkIntoPlace(context, draft, path)) return;
      const holder = await readHolder(io, path);
      if (holder === undefined) continue;
      const running = await findLiveHolder(context, path, holder);
      if (running !== undefined) throw lockedError(running, context);
      if (depth === CLAIM_DEPTH_MAX)
        throw new VolumeError(
          'locked',
          `${path} belongs to a process that has ended, and cannot be taken over: remove the file`,
        );
      if (await replaceStaleLock(context, path, holder, draft, depth)) return;
    } finally {
      await unlinkIfExists(io, draft);
    }
  }
  throw new VolumeError(
    'locked',
    `too many processes try to use ${directory}: ${path} has changed ${ATTEMPTS_MAX} times; start only one of them`,
  );
}

/**
 * Replaces the lock file of an ended owner. Returns false if the file at `path` is not `stale` any more.
 *
 * Only one process may replace a stale file. So the process first takes a second lock, the claim. The name of the claim
 * contains the identity (inode and time) of the stale file. Nobody else may change the stale file while the claim
 * exists. If the process ends before it has finished, its claim is stale, too, and is taken over in the same way.
 */
async function replaceStaleLock(
  context: LockContext,
  path: string,
  stale: Holder,
  draft: string,
  depth: number,
): Promise<boolean> {
  const { io } = context;
  const claim = join(context.directory, `${claimPrefix}${stale.identity}`);
  await takeLock(context, claim, depth + 1);
  try {
    const now = await readHolder(io, path);
    if (now?.identity !== stale.identity) return false;
    await io.rename(draft, path);
    return true;
  } finally {
    await unlinkIfExists(io, claim);
  }
}

/**
 * Writes the id of this process to a temporary file, which is then linked or renamed. So the lock file appears with its
 * content. The temporary file is synced, so that a power failure cannot leave an empty lock.
 */
async function writeDraft({ io, directory, processes }: LockContext): Promise<string> {
  const path = join(directory, `${draftPrefix}${processes.pid}-${process.hrtime.bigint()}`);
  await createWithPid(io, path, processes.pid);
  return path;
}

/** Returns false if `path` exists already. */
async function linkIntoPlace(context: LockContext, draft: string, path: string): Promise<boolean> {
  try {
    await context.io.link(draft, path);
    return true;
  } catch (error) {
    if (isErrorOf(error, 'EEXIST')) return false;
    // Some file systems have no hard links (FAT, some network file systems, some phones).
    if (isErrorOf(error, 'EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EMLINK', 'EINVAL'))
      return createWithoutLink(context, path);
    throw error;
  }
}

async function createWithoutLink({ io, processes }: LockContext, path: string): Promise<boolean> {
  try {
    await createWithPid(io, path, processes.pid);
    return true;
  } catch (error) {
    if (isErrorOf(error, 'EEXIST')) return false;
    throw error;
  }
}

async function createWithPid(io: Io, path: string, pid: number): Promise<void> {
  const fd = await io.open(path, 'wx', LOCK_MODE);
  try {
    await io.write(fd, [Buffer.from(`${pid}\n`)], 0);
    await io.fsync(fd);
  } finally {
    await io.close(fd);
  }
}

function lockedError(holder: Holder, { directory, processes }: LockContext): VolumeError {
  const scope = readOwnerNote(directory, holder);
  const isForeign = scope !== undefined && !isSameScope(scope, ownPidScope());
  const isOwn = !isForeign && holder.pid === processes.pid;
  const owner = isForeign
    ? `process ${holder.pid} of another container or machine (${scope.host})`
    : isOwn
      ? `this process (${holder.pid})`
      : holder.pid === undefined
        ? 'a process that is just starting'
        : `process ${holder.pid}`;
  return new FolderInUse(`${directory} is in use by ${owner}`, isOwn);
}

export async function unlinkIfExists(io: Io, path: string): Promise<void> {
  try {
    await io.unlink(path);
  } catch (error) {
    if (!isErrorOf(error, 'ENOENT')) throw error;
  }
}
