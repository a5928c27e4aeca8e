/** Tells whether a page's write may name something that a restore has lost (renamed-events.ts). */
import type { FollowedPartition } from '../log/followed-partition.ts';
import { SERVER_AHEAD_MS } from '../log/landmark-watch.ts';
import { RECENT_RESTORE_MS, restoredMsOf } from '../log/restore-time.ts';
import { isUndoneUpTo } from '../log/undone-states.ts';
import { shownBy, type WriteAge } from './seen-basis.ts';

/** Twice the longest pause of a page between two attempts to connect. */
const RETURN_MS = 60_000;

interface Answer {
  /** The answer holds until the server attaches to the log again. */
  readonly attachedMs: number;
  readonly restoredMs: number;
}

const answers = /*@__PURE__*/ new WeakMap<FollowedPartition, Answer>();

const nowMsOf = ({ client }: FollowedPartition): number => client.cluster.host.clock.wallTimeMs();

export const attachedForMs = (partition: FollowedPartition): number =>
  nowMsOf(partition) - partition.attachedMs;

/** Whether the write may have been made on what its page had seen before the server attached to the log. */
export function mayPredateAttachment(partition: FollowedPartition, write: WriteAge): boolean {
  if (write.acceptedMs !== undefined) return true;
  const { boundMs } = shownBy(write);
  if (boundMs !== undefined) return boundMs < partition.attachedMs + SERVER_AHEAD_MS;
  return write.isRepeated === true || attachedForMs(partition) <= RETURN_MS;
}

/** True if the server knows without asking that no restore concerns the write. */
export function isFarFromRestore(partition: FollowedPartition, write: WriteAge): boolean {
  const answer = answers.get(partition);
  return (
    answer?.attachedMs === partition.attachedMs &&
    nowMsOf(partition) - answer.restoredMs > RECENT_RESTORE_MS &&
    !mayPredateAttachment(partition, write)
  );
}

/** The time of the last `odradek restore`, unless that is too long ago to concern the write. */
export async function notedRestoreMs(
  partition: FollowedPartition,
  write: WriteAge,
): Promise<number | undefined> {
  const { attachedMs } = partition;
  if (answers.get(partition)?.attachedMs !== attachedMs)
    answers.set(partition, { attachedMs, restoredMs: await restoredMsOf(partition) });
  const { restoredMs } = answers.get(partition)!;
  const isRecent = nowMsOf(partition) - restoredMs <= RECENT_RESTORE_MS;
  return isRecent || restoredMs > (shownBy(write).boundMs ?? Infinity) ? restoredMs : undefined;
}

/** Unlike `mayPredateAttachment`, this is false after a mere restart. */
export async function isAfterRestore(
  partition: FollowedPartition,
  write: WriteAge,
): Promise<boolean> {
  if (write.acceptedMs !== undefined) return true;
  if ((await notedRestoreMs(partition, write)) !== undefined) return true;
  const { boundMs, offset } = shownBy(write);
  if (boundMs === undefined || offset === undefined) return false;
  if (!mayPredateAttachment(partition, write)) return false;
  return isUndoneUpTo({ partition, proofCount: Infinity, boundMs }, offset);
}
