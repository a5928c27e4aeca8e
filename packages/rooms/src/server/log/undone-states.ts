/** Finds out whether a restore has undone what a page had seen. Compaction and retention must not pass for that. */
import { STAMPED_MIN, STAMPS, type Position } from '../../records/room-record.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { PROGRAM_AHEAD_MS, SERVER_AHEAD_MS } from './landmark-watch.ts';
import type { LogRecord } from './log-record.ts';
import { restoredMsOf } from './restore-time.ts';
import { isOfServer } from './watcher.ts';

/** A time bound is the start of a second, and no restore is done within one. */
const SECOND_MS = 1000;

/** What a page has said, with the `proofCount` of that moment. */
export interface Claimed {
  readonly partition: FollowedPartition;
  readonly proofCount: number;
  /** No record that the page had seen is from a later second. */
  readonly boundMs: number;
  /** As in `Given`. */
  readonly isWatched?: boolean | undefined;
}

/** The time of a position. Under a view, that is the start of its second. */
export const unstampedMs = (timestampMs: number): number =>
  timestampMs < STAMPED_MIN
    ? timestampMs
    : Math.floor((timestampMs - STAMPED_MIN) / STAMPS) * SECOND_MS;

/**
 * Whether the log has lost any record up to this offset. It then ends earlier, or has later records in their place.
 * If compaction may have removed those, a landmark tells, or the lack of a note of a watch. In case both fail, any noted restore since then counts.
 */
export async function isUndoneUpTo(
  { partition, proofCount, boundMs, isWatched = false }: Claimed,
  offset: number,
): Promise<boolean> {
  if (!(await partition.reach(offset, proofCount))) return true;
  let hasGap = offset >= 0 && offset < partition.logStart;
  let named: LogRecord | undefined;
  for (let step = 0; offset - step >= partition.logStart; step = 2 * step + 1) {
    const record = await partition.recordAt(offset - step);
    if (step === 0) named = record;
    hasGap ||= record === undefined;
    if (record === undefined) continue;
    const aheadMs = isOfServer(record) ? SECOND_MS : PROGRAM_AHEAD_MS;
    if (record.timestampMs >= boundMs + aheadMs) return true;
    if (isOfServer(record)) break;
  }
  if (await partition.landmarks?.isLater(offset, boundMs)) return true;
  if (offset >= 0 && (await partition.watcher?.doubts({ offset, boundMs, isWatched }, named)))
    return true;
  return hasGap && (await restoredMsOf(partition)) > boundMs;
}

/** For the position of a copy or of a loop. */
export async function isPositionUndone(
  partition: FollowedPartition,
  { offset, timestampMs }: Position,
  proofCount: number,
): Promise<boolean> {
  // The mark that proves this may take the very offset, so the answer cannot be had again.
  if (!(await partition.reach(offset, proofCount))) return true;
  if (timestampMs >= STAMPED_MIN) {
    const boundMs = unstampedMs(timestampMs);
    const claimed = { partition, proofCount, boundMs };
    if (!(await isUndoneUpTo(claimed, offset))) return false;
    // This time is no true bound if the clock of another server is ahead. Landmarks allow for that, but records do not.
    const isCertain =
      (await partition.landmarks?.isLater(offset, boundMs)) ||
      (await isUndoneUpTo({ ...claimed, boundMs: boundMs + SERVER_AHEAD_MS }, offset));
    return isCertain || (await restoredMsOf(partition)) > boundMs;
  }
  // This is the time of a record, to which a Kafka program can give any. So later records in front of it prove nothing alone.
  const isRestored = (await restoredMsOf(partition)) > timestampMs;
  return isRestored && isUndoneUpTo({ partition, proofCount, boundMs: timestampMs }, offset);
}

/** `present` is the version that the row has now, if that is known. The page had come up to the offset `reached`. */
export async function isVersionUndone(
  claimed: Claimed,
  { offset, timestampMs }: Position,
  present: LogRecord | undefined,
  reached: number,
): Promise<boolean> {
  const { partition, proofCount } = claimed;
  if (!(await partition.reach(offset, proofCount))) return true;
  const record = await partition.recordAt(offset);
  if (record !== undefined) return Math.abs(record.timestampMs - timestampMs) >= SECOND_MS;
  if ((present?.offset ?? offset) < offset) return true;
  // Any later record that has survived shows that compaction has removed the version.
  return (await isUndoneUpTo(claimed, offset)) && isUndoneUpTo(claimed, Math.max(offset, reached));
}
