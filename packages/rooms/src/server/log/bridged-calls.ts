/** Finds the calls that a database has lost for callers who do not know that it has run them: server code, and earlier pages. */
import { CHANGED_ROWS_MAX } from '../../mutations/draft.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { Claim } from './history.ts';
import type { LogRecord } from './log-record.ts';
import { lostCalls, restartedMs, type LostCallParts } from './lost-calls.ts';

const READ_RECORDS = 32;
const SEARCHED_WRITES_MAX = 1024;

/** Whether a bridge has written this end of a call. Only the last record of a bridge's batch is certain to say so. */
async function isBridgedCall(partition: FollowedPartition, record: LogRecord): Promise<boolean> {
  const { room, offset, timestampMs, group } = record;
  if (group?.result === undefined) return false;
  if (group.table !== undefined || group.source !== undefined) return true;
  const end = Math.min(partition.nextOffset, offset + CHANGED_ROWS_MAX);
  for (let from = offset + 1; from < end; from += READ_RECORDS) {
    const offsets = Array.from(
      { length: Math.min(READ_RECORDS, end - from) },
      (_, at) => from + at,
    );
    for (const later of await partition.readAll(offsets)) {
      if (later.room !== room || later.timestampMs !== timestampMs) return false;
      if (later.group?.source !== undefined) return true;
    }
  }
  return false;
}

/** Whether the record ends a call of this writer that its database has lost. Rejects if that cannot tell now. */
export async function isLostCall(
  parts: LostCallParts,
  partition: FollowedPartition,
  writer: string,
  record: LogRecord,
): Promise<boolean> {
  const { topic } = partition.client;
  const { room, sequence, acceptedMs, author } = record;
  const untilMs = await restartedMs(parts, topic);
  if (untilMs === undefined || acceptedMs > untilMs) return false;
  if (!(await isBridgedCall(partition, record))) return false;
  const call = { room, topic, user: { id: author ?? '' }, writer, sequence, acceptedMs };
  return (await lostCalls(parts, topic, [call])).length > 0;
}

export interface Search {
  /** The id that the page has chosen. */
  readonly writerId: string;
  /** The time of the last restart. */
  readonly untilMs: number;
  /** Older calls are not wanted, or not kept any more. */
  readonly afterMs: number;
  onRead(records: number): void;
}

/**
 * How many of the receipts a page has to send again, so that each lost call is among them. Its lane then refuses those
 * with a mark, which ends the search for them, and confirms the others.
 */
export async function countDoubted(
  parts: LostCallParts,
  { room, topic, writer, author, receipts }: Claim,
  { writerId, untilMs, afterMs, onRead }: Search,
): Promise<number> {
  const { partition } = parts.logs.of(topic, room);
  const offsets = await partition.ask(({ writes }) =>
    writes.latestOffsets(room, writer, SEARCHED_WRITES_MAX),
  );
  const caller = { room, topic, user: { id: author }, writer: writerId };
  let oldestLost = Infinity;
  for (let from = 0, isDone = false; from < offsets.length && !isDone; from += READ_RECORDS) {
    const some = offsets.slice(from, from + READ_RECORDS).sort((one, other) => one - other);
    const records = (await partition.readAll(some)).filter((it) => it.writer === writer);
    onRead(some.length);
    const calls = [];
    for (const record of records) {
      const { sequence, acceptedMs } = record;
      if (acceptedMs > afterMs && acceptedMs <= untilMs && (await isBridgedCall(partition, record)))
        calls.push({ ...caller, sequence, acceptedMs });
    }
    const lost = calls.length > 0 ? await lostCalls(parts, topic, calls) : [];
    oldestLost = Math.min(oldestLost, ...lost);
    // A database that has a call has all earlier ones.
    isDone = lost.length < calls.length || records.some((it) => it.timestampMs <= afterMs);
  }
  return receipts.filter(
    ([sequence, , acceptedMs]) => sequence >= oldestLost && acceptedMs > afterMs,
  ).length;
}
