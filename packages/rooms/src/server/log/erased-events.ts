/**
 * The mark `purged` makes the brokers erase one event or edit. It keeps the record's *trace*: what the servers had noted in
 * it, without its content. So a store that is built later still knows the write, its position, and its stream's state.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { headerText } from '../../records/changes.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { LogRecord, NO_HEADERS, textHeader } from './log-record.ts';
import type { Accepted } from './writes/write.ts';

/** `OFFSET@TIMESTAMP` of the record. */
const ERASE_HEADER = 'odradek.erase';
/** JSON, with the fields below. */
const TRACE_HEADER = 'odradek.trace';
const FIELD_TYPES = Object.entries({
  acceptedMs: 'number',
  author: 'string',
  firstOffset: 'number',
  isSealed: 'boolean',
  mark: 'string',
  producer: 'object',
  sequence: 'number',
  stream: 'string',
  writer: 'string',
} satisfies Partial<Record<keyof LogRecord, string>>);

/** Under this key the store has these marks, with the erased offset as the sequence. No writer has it. */
export const TRACES_KEY = '\n\t';

function fieldsOf(from: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const present = FIELD_TYPES.filter(
    ([name, type]) => from[name] !== null && typeof from[name] === type,
  );
  return Object.fromEntries(present.map(([name]) => [name, from[name]]));
}

/** Also takes a trace. */
export function purgeMark(record: LogRecord): Accepted {
  const trace = fieldsOf({ ...record, stream: record.stream && utf8Decode(record.stream) });
  const headers = [
    textHeader(ERASE_HEADER, `${record.offset}@${Math.floor(record.timestampMs)}`),
    textHeader(TRACE_HEADER, JSON.stringify(trace)),
  ];
  return { mark: 'purged', value: null, headers };
}

/** Undefined for all other records. */
export function traceIn(mark: LogRecord): LogRecord | undefined {
  if (mark.mark !== 'purged') return undefined;
  const parts = /^(\d{1,15})@(-?\d{1,16})$/.exec(headerText(mark, ERASE_HEADER) ?? '');
  if (parts === null || Number(parts[1]) >= mark.offset) return undefined;
  const position = { offset: Number(parts[1]), timestampMs: Number(parts[2]) };
  const trace = new LogRecord({ ...position, key: null, value: null, headers: NO_HEADERS });
  try {
    const { stream, ...fields } = fieldsOf(JSON.parse(headerText(mark, TRACE_HEADER) ?? '{}'));
    if (![fields['sequence'] ?? 0, fields['firstOffset'] ?? 0].every(Number.isSafeInteger))
      return undefined;
    if (fields['writer'] !== undefined && !(Number(fields['sequence']) >= 0)) return undefined;
    const producer = fields['producer'] as { readonly id?: unknown } | undefined;
    if (producer !== undefined && typeof producer.id !== 'string') return undefined;
    const note = typeof stream === 'string' ? utf8Encode(stream) : undefined;
    return Object.assign(trace, fields, { room: mark.room, stream: note });
  } catch {
    // Only a Kafka program can have written that.
    return undefined;
  }
}

/** The offset of the mark that has erased the record at `offset`. */
export function purgedAt(store: RoomStore, room: string, offset: number): number | undefined {
  if (store.rooms.get(room).changedAt < offset) return undefined;
  const found = store.writes.find(room, TRACES_KEY, offset);
  return typeof found === 'object' ? found.offset : undefined;
}
