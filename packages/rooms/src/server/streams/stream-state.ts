/**
 * What the log says about a stream. A record that changes more than the tail carries a *note* with all settings, so the
 * last note and the last event are all that a server reads, and retention may remove the earlier ones.
 */
import { utf8Decode } from '@odradek/protocol/core';
import { SERVER_WRITER, type LogRecord } from '../log/log-record.ts';
import { StreamError, type ForkRequest, type StreamExpiry, type StreamInfo } from './api.ts';
import { START, formatPosition, positionOf, type StreamPosition } from './position.ts';

/** Ends the id of the writer with which a server appends to streams. */
const STREAM_WRITER = '.http';
/** The share of a TTL after which a read is noted in the log again. A stream lives that much longer, so never too short. */
const TTL_SLACK = 0.1;

export const streamWriterOf = (serverId: string): string =>
  SERVER_WRITER + serverId + STREAM_WRITER;
export const isOfStream = ({ writer }: Pick<LogRecord, 'writer'>): boolean =>
  writer?.endsWith(STREAM_WRITER) ?? false;

/** The events of a room that belong to a stream. */
export interface Part {
  readonly room: string;
  /** A later deletion of the room has taken the events. */
  readonly deletedAt: number;
  /** Retention has removed none of them while the log begins at or below this offset. */
  readonly since: number;
  /** The last offset. */
  readonly until: number;
}

export interface Fork extends ForkRequest {
  /** Of the reference that keeps the source. */
  readonly id: string;
  /** By depth. */
  readonly inherits: readonly Part[];
  /** As `Part.since`, for the fork's own events. */
  readonly since: number;
}

/** As it is stored, `tail` and `closedAt` can be 'here', which means the record with the note. */
export interface Note<Here = never> extends StreamExpiry {
  readonly contentType: string;
  readonly fork?: Fork | undefined;
  readonly seq?: string | undefined;
  /** Only in a mark. It outlives the last event. */
  readonly tail?: StreamPosition | Here | undefined;
  /** Later events, which only trusted programs can write, do not belong to the stream. */
  readonly closedAt?: number | Here | undefined;
  /** The request of a producer that has closed the stream. */
  readonly closedBy?: string | undefined;
  readonly isForked?: boolean | undefined;
  /** The stream is deleted, but its forks still need its events. */
  readonly isDeleted?: boolean | undefined;
}

export interface StreamState {
  /** The offset of the room's last deletion, or -1. */
  readonly deletedAt: number;
  /** Undefined for a room that only has ordinary records, or none. */
  readonly note: Note | undefined;
  readonly tail: StreamPosition;
  /** The offsets of the last note, and of the last note or event. -1 if there is none. */
  readonly notedAt: number;
  readonly usedAt: number;
  readonly usedMs: number;
}

export const emptyState = (deletedAt: number): StreamState => ({
  deletedAt,
  note: undefined,
  tail: START,
  notedAt: -1,
  usedAt: -1,
  usedMs: 0,
});

export const depthOf = (note: Note<unknown> | undefined): number =>
  note?.fork?.inherits.length ?? 0;
export const isEmpty = (state: StreamState): boolean => state.usedAt < 0;

/** Takes the room's records in their order. Throws if a note is not understood. */
export function applied(state: StreamState, record: LogRecord): StreamState {
  const { mark, offset, timestampMs } = record;
  if (mark === 'deleted') return emptyState(offset);
  const isEvent = mark === undefined && state.note?.closedAt === undefined;
  if (record.stream === undefined && !isEvent) return state;
  const note = record.stream === undefined ? state.note : noteIn(record);
  return {
    deletedAt: state.deletedAt,
    note,
    tail: isEvent ? positionOf(depthOf(note), record) : later(state.tail, note?.tail),
    notedAt: record.stream === undefined ? state.notedAt : offset,
    usedAt: offset,
    usedMs: Math.max(state.usedMs, timestampMs),
  };
}

/** A page's event can land between the decision about a note and the note. */
const later = (a: StreamPosition, b = START): StreamPosition =>
  b.depth > a.depth || b.offset > a.offset ? b : a;

export function noteIn(record: LogRecord): Note {
  const note = JSON.parse(utf8Decode(record.stream!)) as Note<'here'>;
  if (typeof note.contentType !== 'string')
    throw new TypeError(`the note of a stream at offset ${record.offset} has no content type`);
  return {
    ...note,
    tail: note.tail === 'here' ? positionOf(depthOf(note), record) : note.tail,
    closedAt: note.closedAt === 'here' ? record.offset : note.closedAt,
  };
}

/** Infinity for a stream that does not expire. */
export function expiryOf({ note, usedMs }: Pick<StreamState, 'note' | 'usedMs'>): number {
  if (note === undefined || note.isDeleted) return Infinity;
  if (note.ttlSeconds === undefined) return note.expiresAtMs ?? Infinity;
  return usedMs + 1000 * note.ttlSeconds * (1 + TTL_SLACK);
}

/** From when on a read has to be noted in the log, to keep the stream from expiring. */
export const renewalOf = ({ note, usedMs }: StreamState): number =>
  note?.ttlSeconds === undefined || note.isDeleted
    ? Infinity
    : usedMs + 1000 * note.ttlSeconds * TTL_SLACK;

/** When a reader who waits has to renew the stream, or to find it expired. */
export const inspectionOf = (state: StreamState): number =>
  Math.min(expiryOf(state), (renewalOf(state) + expiryOf(state)) / 2);

/** How a room appears that nobody has created. */
export interface Defaults {
  readonly contentType: string;
  /** Whether it is a stream even without records. */
  readonly exists: boolean;
}

/** Throws unless the stream exists. */
export function settingsOf(state: StreamState, { contentType, exists }: Defaults): Note {
  if (state.note?.isDeleted) throw new StreamError('Gone', 'the stream was deleted');
  if (isEmpty(state) && !exists) throw new StreamError('Missing', 'the stream does not exist');
  return state.note ?? { contentType };
}

export function infoOf(state: StreamState, defaults: Defaults): StreamInfo {
  const { contentType, ttlSeconds, expiresAtMs, closedAt } = settingsOf(state, defaults);
  const tail = formatPosition(state.tail);
  return { contentType, ttlSeconds, expiresAtMs, tail, isClosed: closedAt !== undefined };
}
