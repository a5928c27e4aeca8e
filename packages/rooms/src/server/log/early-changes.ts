/**
 * After a restore, an edit or a removal can return before its event. It waits in the log as the mark `early`, which no
 * reader gets, and is appended again directly behind the event.
 */
import { REPLACES_HEADER, idHeadersOf } from '../../records/changes.ts';
import { PROOF_HEADER, RESTORED_HEADER } from '../../records/keys.ts';
import type { Content, Position } from '../../records/room-record.ts';
import { AWAITED_HEADER, changeMark } from './change-marks.ts';
import { TRACES_KEY } from './erased-events.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { PRECEDING_EVENT, claimOfEvent, earlyChangesKeyOf, textHeader } from './log-record.ts';
import type { LogRecord, WriteName } from './log-record.ts';
import { noteOf, type NamedWrite } from './writes/write-records.ts';
import type { Accepted, Prepared } from './writes/write.ts';

/** An erasure knows a lost event only by one of its `positions`. */
export function earlyMark(
  { writer }: WriteName,
  positions: readonly Position[],
  change: Omit<Content, 'key'>,
): Accepted {
  const author = writer.slice(0, writer.lastIndexOf('|'));
  const { value, headers } = changeMark({ offset: -1, timestampMs: -1, author }, change);
  const awaited =
    value === null ? [] : positions.map((it) => textHeader(AWAITED_HEADER, claimOfEvent(it)));
  return { mark: 'early', value, headers: [...headers.slice(1), ...awaited] };
}

/** The latest one that waits for the event. */
export async function earlyChangeOf(
  partition: FollowedPartition,
  room: string,
  { writer, sequence }: WriteName,
): Promise<LogRecord | undefined> {
  const offset = await partition.ask((store) => {
    const found = store.writes.find(room, earlyChangesKeyOf(writer), sequence);
    if (typeof found !== 'object') return undefined;
    // The log keeps an erased edit for a while. `purgedAt` knows only those that were shown.
    const isErased = typeof store.writes.find(room, TRACES_KEY, found.offset) === 'object';
    return isErased ? undefined : found.offset;
  });
  return offset === undefined ? undefined : (await partition.read(room, [offset])).records[0];
}

/** The change keeps its writer, and so its id. */
export function withEarlyChange(write: NamedWrite, event: Accepted, early: LogRecord): Prepared {
  const { room, author, sequence, value } = early;
  const writer = { id: early.writer!.slice(early.writer!.lastIndexOf('|') + 1) };
  const headers = [
    textHeader(REPLACES_HEADER, PRECEDING_EVENT),
    ...early.headers.filter(({ key }) => key !== AWAITED_HEADER),
    ...idHeadersOf(event),
    textHeader(RESTORED_HEADER, String(early.acceptedMs)),
    textHeader(PROOF_HEADER, early.proof!),
  ];
  const change = { mark: value === null ? 'removed' : 'edited', value, headers } as const;
  return {
    records: [noteOf(write, event), noteOf({ room, key: null, author, writer, sequence }, change)],
  };
}
