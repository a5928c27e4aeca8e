/** Reads events with the values of their last edits. */
import type { Position } from '../../records/room-record.ts';
import { asSent, changeIn, withEdit } from './change-marks.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';
import type { Read } from './shared-fetches.ts';

/** An edit can be much larger than its event. */
const EDIT_BYTES_MAX = 256 * 1024;

/** As `partition.read`. Changes among the offsets come as pages get them, and an edit only if it is its event's last. */
export async function readCurrent(
  partition: FollowedPartition,
  room: string,
  offsets: readonly number[],
): Promise<Read> {
  const read = await partition.read(room, offsets);
  if (partition.hasRows) return read;
  const values = await partition.ask(({ events }) =>
    read.records.map((record) => events.valueAt(room, editedOffsetOf(record))),
  );
  const records: LogRecord[] = [];
  let bytes = 0;
  for (const [at, record] of read.records.entries()) {
    if (bytes > EDIT_BYTES_MAX) return { records, count: offsets.indexOf(record.offset) };
    const valueAt = values[at];
    if (record.mark !== undefined) {
      if (record.mark !== 'edited' || valueAt === record.offset) records.push(asSent(record));
    } else if (valueAt === record.offset) records.push(record);
    else if (valueAt !== undefined) {
      const [edit] = (await partition.read(room, [valueAt])).records;
      // An edit is missing only if its event has just been erased, too.
      if (edit !== undefined) records.push(withEdit(record, edit));
      bytes += edit?.sizeBytes ?? 0;
    }
  }
  return { records, count: read.count };
}

/** The events behind a position. Undefined unless they are few and in memory, and nothing else has happened in the room since. */
export function recentEventsSince(
  partition: FollowedPartition,
  room: string,
  after: Position,
  countMax: number,
): LogRecord[] | undefined {
  return partition.peek(({ events }) => {
    const offsets = events.addedSince(room, after, countMax + 1);
    if (offsets === undefined || offsets.length > countMax) return undefined;
    return partition.readRecent(offsets)?.filter((record) => record.room === room);
  });
}

/** All of the offsets, a step at a time. */
export async function* eventsAt(
  partition: FollowedPartition,
  room: string,
  offsets: readonly number[],
): AsyncGenerator<LogRecord[], undefined> {
  for (let at = 0; at < offsets.length;) {
    const { records, count } = await readCurrent(partition, room, offsets.slice(at, at + 1000));
    at += count;
    yield records;
  }
}

/** Undefined if the room does not have it, or not any more. */
export async function currentEvent(
  partition: FollowedPartition,
  room: string,
  offset: number,
): Promise<LogRecord | undefined> {
  const range = { after: offset - 1, before: offset + 1 };
  const found = await partition.ask((store) => store.events.offsets(room, range, 1, 'oldest'));
  return found.length === 0 ? undefined : (await readCurrent(partition, room, found)).records[0];
}

function editedOffsetOf(record: LogRecord): number {
  const change = changeIn(record);
  return change?.type === 'edited' ? change.offset : record.offset;
}
