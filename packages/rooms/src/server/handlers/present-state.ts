/** What has become of a record since it was written. */
import { changeIn, erasedBefore, erasedRows, ownerOf } from '../log/change-marks.ts';
import { purgedAt } from '../log/erased-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { rowsIn } from '../log/room-rows.ts';

const OFFSETS_PER_STEP = 500;
const MARKS_PER_STEP = 32;

/** The deletion of a room, or the erasure of an author. */
export const isErasure = (record: LogRecord): boolean =>
  record.mark === 'deleted' || changeIn(record)?.type === 'erased';

/** The record's own offset, unless it edits or removes an event. */
export function eventOffsetOf(record: LogRecord): number {
  const change = changeIn(record);
  return change === undefined || change.type === 'erased' ? record.offset : change.offset;
}

/** Whether the record's room was deleted or its author or its event erased, although the log may still have it. */
export async function isWithdrawn(
  partition: FollowedPartition,
  record: LogRecord,
): Promise<boolean> {
  const { room, offset, value } = record;
  if (value === null) return false;
  const { deletedAt, erasedAt, isPurged } = await partition.ask((store) => ({
    deletedAt: store.rooms.get(room).deletedAt,
    erasedAt: store.events.erasedAt(room, ownerOf(record) ?? ''),
    isPurged: purgedAt(store, room, eventOffsetOf(record)) !== undefined,
  }));
  if (offset < deletedAt || isPurged) return true;
  if (offset > erasedAt) return false;
  // A row that was written during the erasure stays.
  return !partition.hasRows || (await partition.row(room, record.key!))?.offset !== offset;
}

/** As `isWithdrawn`, but also true for another author's version of a row that an erasure has taken. It may read the log. */
export const isErased = async (partition: FollowedPartition, record: LogRecord): Promise<boolean> =>
  (await isListedByErasure(partition, record)) || isWithdrawn(partition, record);

async function isListedByErasure(
  partition: FollowedPartition,
  { room, key, offset, value }: LogRecord,
): Promise<boolean> {
  if (!partition.hasRows || value === null) return false;
  for (let after = offset; ;) {
    const range = { after, before: Infinity };
    const marks = await partition.ask(({ events }) => events.changes(room, range, MARKS_PER_STEP));
    if (marks.length === 0 || (await partition.row(room, key!))?.offset === offset) return false;
    const listed = (await partition.readAll(marks)).flatMap(erasedRows);
    if (listed.some(([row, before]) => row === key && offset < before)) return true;
    after = marks.at(-1)!;
  }
}

/** The record that has the present value of this one's row or event. Undefined if that is gone. */
export async function latestOf(
  partition: FollowedPartition,
  record: LogRecord,
): Promise<LogRecord | undefined> {
  const { room } = record;
  if (partition.hasRows) return partition.row(room, record.key!);
  const offset = await partition.ask(({ events }) => events.valueAt(room, eventOffsetOf(record)));
  return offset === undefined ? undefined : (await partition.read(room, [offset])).records[0];
}

/** The events or rows below `end` that came too late for an erasure, but that a handler takes for erased when it hears of it. */
export async function* survivorsOf(
  partition: FollowedPartition,
  erasure: LogRecord,
  end: number,
): AsyncGenerator<LogRecord, void, undefined> {
  const { room, mark, author } = erasure;
  const survives = (it: LogRecord): boolean =>
    it.offset < end && it.value !== null && (mark === 'deleted' || it.author === author);
  let after = erasedBefore(erasure) - 1;
  if (partition.hasRows) {
    for await (const records of rowsIn(partition, room, { after })) yield* records.filter(survives);
    return;
  }
  while (after + 1 < end) {
    const range = { after, before: end };
    const offsets = await partition.ask(({ events }) =>
      events.offsets(room, range, OFFSETS_PER_STEP, 'oldest'),
    );
    if (offsets.length === 0) return;
    const { records, count } = await partition.read(room, offsets);
    yield* records.filter(survives);
    after = offsets[count - 1]!;
  }
}
