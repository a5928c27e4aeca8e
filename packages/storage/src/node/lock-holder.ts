/**
 * Finds out whether the process that wrote a lock file is still running. Looking up its process id is not enough,
 * because the operating system reuses ids. So this module also checks the start time: a process that started after the
 * lock file was written cannot be its owner.
 */
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { isErrorOf } from './io.ts';
import { isSameScope, machineStartedMs, ownPidScope, type PidScope } from './pid-scope.ts';

/** The content and the metadata of a lock file. */
export interface Holder {
  /** Undefined if the file contains no process id. */
  readonly pid: number | undefined;
  readonly isEmpty: boolean;
  readonly inode: bigint;
  readonly device: bigint;
  readonly writtenMs: number;
  /** Identifies this file. A later file with the same name has another identity. */
  readonly identity: string;
}

/** The start time of a process is computed with two clocks, which may differ by this much. */
const CLOCK_SLACK_MS = 500;
/** Linux reports the start time of a process in these units (USER_HZ), on all common architectures. */
const TICKS_A_SECOND = 100;
/** A starting process may take this long between creating the lock file and writing to it. */
const UNWRITTEN_GRACE_MS = 2_000;

/**
 * `scope` is the scope of the owner's process id, if it has written a note. Returns undefined if the owner may run in
 * another container or on another machine.
 */
export function isHolderRunning(holder: Holder, scope: PidScope | undefined): boolean | undefined {
  // A file without a process id has no owner, unless a starting process is about to write its id.
  if (holder.pid === undefined)
    return holder.isEmpty && Math.abs(Date.now() - holder.writtenMs) < UNWRITTEN_GRACE_MS;
  if (scope === undefined) return isStillRunning(holder.pid, holder) || undefined;
  const own = ownPidScope();
  if (isSameScope(scope, own)) return isStillRunning(holder.pid, holder);
  const isOfEarlierRun =
    scope.host === own.host && scope.boot !== own.boot && holder.writtenMs < machineStartedMs();
  return isOfEarlierRun ? false : undefined;
}

/**
 * A process with this id is the owner if it started before the lock file was written. It is also the owner if it has
 * the lock file open. The second check is needed after the clock was set forward, because the start time is then
 * reported too late.
 */
function isStillRunning(pid: number, holder: Holder): boolean {
  if (!isRunning(pid)) return false;
  const isOurs = pid === process.pid;
  const startedMs =
    processStartedMs(pid) ?? (isOurs ? Date.now() - process.uptime() * 1_000 : undefined);
  // For this process, `hasOpen` is always right. So no slack is needed, and a container that restarts with the same
  // process id recognizes an old lock file.
  const slackMs = isOurs ? 0 : CLOCK_SLACK_MS;
  // macOS and Windows do not report when a process has started. But no process is older than the start of the machine.
  if (startedMs === undefined) return holder.writtenMs > machineStartedMs() - CLOCK_SLACK_MS;
  if (startedMs <= holder.writtenMs + slackMs) return true;
  return hasOpen(holder);
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // The process exists, but belongs to another user.
    return isErrorOf(error, 'EPERM');
  }
  const state = procStat(pid)?.[0];
  return state !== 'Z' && state !== 'X';
}

/**
 * Returns the fields of /proc/<pid>/stat from the third on. The second one is the command's name, with any characters.
 */
function procStat(pid: number): readonly string[] | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    return text.slice(text.lastIndexOf(')') + 2).split(' ');
  } catch {
    return undefined;
  }
}

/** Returns the start time by the wall clock, or undefined if the system does not report it. */
function processStartedMs(pid: number): number | undefined {
  const ticks = Number(procStat(pid)?.[19]);
  return Number.isFinite(ticks)
    ? Date.now() - (uptime() - ticks / TICKS_A_SECOND) * 1_000
    : undefined;
}

/** Whether the process has the lock file open. False if this process may not read that. */
function hasOpen(holder: Holder): boolean {
  const folder = `/proc/${holder.pid}/fd`;
  try {
    return readdirSync(folder).some((fd) => {
      const stats = statSync(join(folder, fd), { bigint: true, throwIfNoEntry: false });
      return stats?.ino === holder.inode && stats.dev === holder.device;
    });
  } catch {
    return false;
  }
}
