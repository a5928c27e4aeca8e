/** How the log stores an edit, a removal or an erasure: as a mark, which servers and programs that do not know it skip. */
import type { Change } from '../../index-store/partition-index.ts';
import {
  ALL_OF_AUTHOR,
  EDITED_HEADER,
  REPLACES_HEADER,
  headerText,
  targetOf,
} from '../../records/changes.ts';
import type { Content } from '../../records/room-record.ts';
import { textHeader, type LogRecord } from './log-record.ts';

/** An edit belongs to the author of its event, and is erased with that author's records. Empty for an event without one. */
const EVENT_AUTHOR_HEADER = 'odradek.event.author';
/** Limits an erasure to the records below this offset. */
const BEFORE_HEADER = 'odradek.before';

export interface ChangeMark extends Omit<Content, 'key'> {
  readonly mark: Change['type'];
}

/** Without a value it removes the event. */
export const changeMark = (
  { offset, timestampMs, author }: Pick<LogRecord, 'offset' | 'timestampMs' | 'author'>,
  { value, headers }: Omit<Content, 'key'>,
): ChangeMark => ({
  mark: value === null ? 'removed' : 'edited',
  value,
  headers: [
    textHeader(REPLACES_HEADER, `${offset}@${timestampMs}`),
    ...(value === null ? [] : [...headers, textHeader(EVENT_AUTHOR_HEADER, author ?? '')]),
  ],
});

/** It is written in the name of the author whose records it erases. */
export const erasureMark = (before: number | undefined): ChangeMark => ({
  mark: 'erased',
  value: null,
  headers: [
    textHeader(REPLACES_HEADER, ALL_OF_AUTHOR),
    ...(before === undefined ? [] : [textHeader(BEFORE_HEADER, String(before))]),
  ],
});

/** Undefined for all other records. */
export function changeIn(record: LogRecord): Change | undefined {
  const { mark: type, author } = record;
  if (type === 'erased') return author === null ? undefined : { type, author };
  if (type !== 'edited' && type !== 'removed') return undefined;
  const parts = /^(\d{1,15})@(-?\d{1,16})$/.exec(targetOf(record) ?? '');
  return parts ? { type, offset: Number(parts[1]), timestampMs: Number(parts[2]) } : undefined;
}

/** Whose erasure removes the record from the files. */
export const ownerOf = (record: LogRecord): string | null =>
  headerText(record, EVENT_AUTHOR_HEADER) ?? record.author;

const sent = new WeakMap<LogRecord, LogRecord>();

/** A change as pages get it. All get the same object, so it is encoded once. */
export function asSent(mark: LogRecord): LogRecord {
  let record = sent.get(mark);
  if (record === undefined) {
    const headers = mark.headers.filter(({ key }) => key !== EVENT_AUTHOR_HEADER);
    headers.push(textHeader(EDITED_HEADER, `${Math.floor(mark.timestampMs)}@${mark.offset}`));
    sent.set(mark, (record = mark.with({ key: null, headers })));
  }
  return record;
}

export function withEdit(event: LogRecord, edit: LogRecord): LogRecord {
  const { value, headers } = asSent(edit);
  return event.with({ value, headers: headers.slice(1) });
}
