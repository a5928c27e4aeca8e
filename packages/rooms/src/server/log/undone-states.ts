/** Finds out whether a restore has undone what a page had seen. Compaction and retention must not pass for that. */
import type { Position } from '../../records/room-record.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';

/** A time bound is the start of a second, and no restore is done within one. */
const SECOND_MS = 1000;
/** As far as Kafka lets the clock of a program be ahead by default. */
const PROGRAM_AHEAD_MS = 3_600_000;

/** What a page has said, with the `proofCount` of that moment. */
export interface Claimed {
  readonly partition: FollowedPartition;
  readonly proofCount: number;
  /** No record that the page had seen is from a later second. */
  readonly boundMs: number;
}

async function recordAt(
  partition: FollowedPartition,
  offset: number,
): Promise<LogRecord | undefined> {
  const [record] = offset < partition.logStart ? [] : await partition.readAll([offset]);
  return record?.mark === 'gap' ? undefined : record;
}

/** Whether the log has lost any record up to this offset. It then ends earlier, or has later records in their place. */
export async function isUndoneUpTo(
  { partition, proofCount, boundMs }: Claimed,
  offset: number,
): Promise<boolean> {
  if (!(await partition.reach(offset, proofCount))) return true;
  for (let step = 0; offset - step >= partition.logStart; step = 2 * step + 1) {
    const record = await recordAt(partition, offset - step);
    if (record === undefined) continue;
    const isOfServer = (record.writer ?? record.mark) !== undefined;
    if (record.timestampMs >= boundMs + (isOfServer ? SECOND_MS : PROGRAM_AHEAD_MS)) return true;
    if (isOfServer) break;
  }
  return false;
}

/** `present` is the version that the row has now, if that is known. */
export async function isVersionUndone(
  claimed: Claimed,
  { offset, timestampMs }: Position,
  present: LogRecord | undefined,
): Promise<boolean> {
  const { partition, proofCount } = claimed;
  if (!(await partition.reach(offset, proofCount))) return true;
  const record = await recordAt(partition, offset);
  if (record !== undefined) return Math.abs(record.timestampMs - timestampMs) >= SECOND_MS;
  return (present?.offset ?? offset) < offset || isUndoneUpTo(claimed, offset);
}
