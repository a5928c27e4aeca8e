/** How the log stores an edit, a removal or an erasure: as a mark, which servers and programs that do not know it skip. */
import { utf8Decode } from '@odradek/protocol/core';
import type { Change } from '../../store/state/events.ts';
import {
  ALL_OF_AUTHOR,
  EDITED_HEADER,
  REPLACES_HEADER,
  headerText,
  idHeadersOf,
  targetOf,
} from '../../records/changes.ts';
import type { Content } from '../../records/room-record.ts';
import { claimOfEvent, parseProof, textHeader, type LogRecord } from './log-record.ts';
import { digestOf } from './write-digest.ts';

/** An edit belongs to the author of its event, and is erased with that author's records. Empty for an event without one. */
const EVENT_AUTHOR_HEADER = 'odradek.event.author';
/** `digestOf` the event, because a handler may get the change after retention or an erasure has taken the event. */
const EVENT_ID_HEADER = 'odradek.event.id';
/** In an edit that waits for its event (early-changes.ts): `OFFSET@TIMESTAMP` of the event, for each position that the page has named. */
export const AWAITED_HEADER = 'odradek.event.position';
/** Limits an erasure to the records below this offset. */
const BEFORE_HEADER = 'odradek.before';
/** `OFFSET|KEY`: the erasure also takes this row's records below the offset, whoever has written them. */
const ROW_HEADER = 'odradek.row';
/** `ACTION:OFFSET` in a row that an erasure has written. The offset is that of the erased author's last version. */
const ERASURE_HEADER = 'odradek.erasure';

export interface ChangeMark extends Omit<Content, 'key'> {
  readonly mark: Change['type'];
}

/** Without a value it removes the event. */
export function changeMark(
  event: Pick<LogRecord, 'offset' | 'timestampMs' | 'author'> | LogRecord,
  { value, headers }: Omit<Content, 'key'>,
): ChangeMark {
  const { offset, timestampMs, author } = event;
  const digest = digestOf(event, false);
  // The headers of an edit replace those of its event, and the event must keep its id. A handler gets it with a removal, too.
  const id = 'headers' in event ? idHeadersOf(event) : [];
  return {
    mark: value === null ? 'removed' : 'edited',
    value,
    headers: [
      textHeader(REPLACES_HEADER, `${offset}@${timestampMs}`),
      ...(value === null ? id : [...headers, ...id, textHeader(EVENT_AUTHOR_HEADER, author ?? '')]),
      ...(digest === undefined ? [] : [textHeader(EVENT_ID_HEADER, digest)]),
    ],
  };
}

export const eventDigestIn = (mark: LogRecord): string | undefined =>
  headerText(mark, EVENT_ID_HEADER);

/** It is written in the name of the author whose records it erases. */
export const erasureMark = (
  before: number | undefined,
  rows: readonly (readonly [key: string, before: number])[] = [],
): ChangeMark => ({
  mark: 'erased',
  value: null,
  headers: [
    textHeader(REPLACES_HEADER, ALL_OF_AUTHOR),
    ...(before === undefined ? [] : [textHeader(BEFORE_HEADER, String(before))]),
    ...rows.map(([key, offset]) => textHeader(ROW_HEADER, `${offset}|${key}`)),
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

/** For a mark with a new value of an event: the names under which the store has the event's versions. */
export function eventNamesIn(mark: LogRecord): string[] {
  const change = changeIn(mark);
  if (change?.type === 'edited') return [String(change.offset)];
  const awaited = mark.mark === 'early' && mark.value !== null && parseProof(mark.proof ?? '');
  if (!awaited) return [];
  const positions = mark.headers.flatMap(({ key, value }) =>
    key === AWAITED_HEADER && value ? utf8Decode(value) : [],
  );
  return [...new Set([claimOfEvent(awaited), ...positions])];
}

/** Whose erasure removes the record from the files. */
export const ownerOf = (record: LogRecord): string | null =>
  headerText(record, EVENT_AUTHOR_HEADER) ?? record.author;

const sent = new WeakMap<LogRecord, LogRecord>();

/** A change as pages get it. All get the same object, so it is encoded once. */
export function asSent(mark: LogRecord): LogRecord {
  let record = sent.get(mark);
  if (record === undefined) {
    const headers = mark.headers.filter(
      ({ key }) => key !== EVENT_AUTHOR_HEADER && key !== EVENT_ID_HEADER && key !== ROW_HEADER,
    );
    headers.push(textHeader(EDITED_HEADER, `${Math.floor(mark.timestampMs)}@${mark.offset}`));
    sent.set(mark, (record = mark.with({ key: null, headers })));
  }
  return record;
}

export function withEdit(event: LogRecord, edit: LogRecord): LogRecord {
  const { value, headers } = asSent(edit);
  return event.with({ value, headers: headers.slice(1) });
}

/** The offset below which a mark erases or deletes. */
export const erasedBefore = (mark: LogRecord): number =>
  Math.min(mark.offset, Number(headerText(mark, BEFORE_HEADER) ?? Infinity) || 0);

export interface Rewrite {
  readonly action: 'keep' | 'replace';
  readonly offset: number;
}

export const rewriteHeader = ({ action, offset }: Rewrite): Content['headers'][number] =>
  textHeader(ERASURE_HEADER, `${action}:${offset}`);

/** Undefined unless an erasure has written the row. */
export function rewriteIn(row: LogRecord): Rewrite | undefined {
  const parts = /^(keep|replace):(\d{1,15})$/.exec(headerText(row, ERASURE_HEADER) ?? '');
  if (parts === null || row.writer === undefined) return undefined;
  return { action: parts[1] as Rewrite['action'], offset: Number(parts[2]) };
}

/** The `rows` of `erasureMark`. */
export const erasedRows = ({ headers }: LogRecord): [key: string, before: number][] =>
  headers.flatMap(({ key, value }) => {
    const parts = key === ROW_HEADER && value && /^(\d{1,15})\|(.+)$/s.exec(utf8Decode(value));
    return parts ? [[parts[2]!, Number(parts[1])]] : [];
  });
