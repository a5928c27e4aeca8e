/** Reads events with the values of their last edits. */
import { asSent, changeIn, withEdit } from './change-marks.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';
import type { Read } from './record-reader.ts';

/** An edit can be much larger than its event. */
const EDIT_BYTES_MAX = 256 * 1024;

/** As `partition.read`. Changes among the offsets come as pages get them, and an edit only if it is its event's last. */
export async function readCurrent(
  partition: FollowedPartition,
  room: string,
  offsets: readonly number[],
): Promise<Read> {
  const read = await partition.read(room, offsets);
  if (partition.hasRows && read.records.every(({ mark }) => mark === undefined)) return read;
  const events = read.records.map(editedOffsetOf);
  const range = { after: Math.min(...events) - 1, before: Math.max(...events) + 1 };
  const edits = await partition.ask((index) => index.edits(room, range));
  const records: LogRecord[] = [];
  let bytes = 0;
  for (const [at, record] of read.records.entries()) {
    if (bytes > EDIT_BYTES_MAX) return { records, count: offsets.indexOf(record.offset) };
    const editedAt = edits.get(events[at]!);
    if (record.mark !== undefined) {
      if (record.mark !== 'edited' || editedAt === record.offset) records.push(asSent(record));
    } else if (editedAt === undefined) records.push(record);
    else {
      const [edit] = (await partition.read(room, [editedAt])).records;
      // An edit is missing only if its event has just been erased, too.
      if (edit !== undefined) records.push(withEdit(record, edit));
      bytes += edit?.sizeBytes ?? 0;
    }
  }
  return { records, count: read.count };
}

export async function readAllCurrent(
  partition: FollowedPartition,
  room: string,
  offsets: readonly number[],
): Promise<LogRecord[]> {
  const records: LogRecord[] = [];
  for (let at = 0; at < offsets.length;) {
    const read = await readCurrent(partition, room, offsets.slice(at, at + 1000));
    records.push(...read.records);
    at += read.count;
  }
  return records;
}

/** Undefined if the room does not have it, or not any more. */
export async function currentEvent(
  partition: FollowedPartition,
  room: string,
  offset: number,
): Promise<LogRecord | undefined> {
  const range = { after: offset - 1, before: offset + 1 };
  const found = await partition.ask((index) => index.events(room, range, 1, 'oldest'));
  return found.length === 0 ? undefined : (await readCurrent(partition, room, found)).records[0];
}

function editedOffsetOf(record: LogRecord): number {
  const change = changeIn(record);
  return change?.type === 'edited' ? change.offset : record.offset;
}
