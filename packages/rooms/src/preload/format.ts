/** The form in which records travel from the app's server code to a page, within its HTML or its props. */
import type { RoomRecord } from '../records/room-record.ts';

/**
 * The records of one topic in one room, as `preload` has read them for one user. Pass it on unchanged. It is plain JSON,
 * and the result of `JSON.stringify` is safe within a script element.
 */
export interface Preloaded {
  readonly version: number;
  readonly kind: 'events' | 'rows';
  readonly user: string;
  readonly room: string;
  readonly topic: string;
  readonly last: number;
  readonly hasOlder: boolean;
  /** Set if rows may be missing, because they have a later version than the server's app. */
  readonly hasGaps?: boolean;
  /** When they were read, by the server's clock. */
  readonly atMs?: number;
  /** Their high time (client/undone.ts). */
  readonly highMs?: number;
  /** Their time bound (client/undone.ts). */
  readonly boundMs?: number;
  /** Set if events of the room were edited or removed. A page's copy may lack that, so these records replace it. */
  readonly hasChanges?: boolean;
  /** They have all changes up to this offset. It is set if the last one has left no record here, as a deletion does. */
  readonly changedAt?: number;
  /** Of a query with relations: for each one the name of its answer, and its records. */
  readonly related?: readonly Pick<Preloaded, 'topic' | 'records'>[];
  readonly records: readonly (readonly [
    offset: number,
    timestampMs: number,
    author: string | null,
    key: string | null,
    value: string | null,
    headers: readonly (readonly [key: string, value: string | null])[],
    origin: readonly [writer: string, sequence: number] | null,
  ])[];
}

export interface PreloadedRecord extends RoomRecord {
  /** Set if one of the user's own outboxes has written it. */
  readonly origin: readonly [writer: string, sequence: number] | null;
}

export const PRELOADED_VERSION = 1;

/** Leaves only ASCII that means nothing to HTML or to `String.replace`. Unlike Base64, it still compresses well. */
export const escaped = (text: string): string =>
  text.replace(/[^ -~]|[$%&'<>`]/g, (character) => {
    const digits = character.charCodeAt(0).toString(16);
    return digits.length > 2 ? `%u${digits.padStart(4, '0')}` : `%${digits.padStart(2, '0')}`;
  });

export const unescaped = (text: string): string =>
  text.replace(/%u(.{4})|%(..)/g, (_, long?: string, short?: string) =>
    String.fromCharCode(Number.parseInt(long ?? short!, 16)),
  );

const textOf = (bytes: Uint8Array | null): string | null =>
  bytes && escaped(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));

const bytesOf = (text: string | null): Uint8Array | null =>
  text === null ? null : Uint8Array.from(unescaped(text), (character) => character.charCodeAt(0));

/** The records contain the effects of all writes up to this offset. */
export const offsetOf = ({ records, changedAt = -1 }: Preloaded): number =>
  Math.max(records.at(-1)?.[0] ?? -1, changedAt);

export const packed = (
  { offset, timestampMs, author, key, value, headers }: RoomRecord,
  origin: PreloadedRecord['origin'],
): Preloaded['records'][number] => [
  offset,
  timestampMs,
  author && escaped(author),
  key && escaped(key),
  textOf(value),
  headers.map((header) => [escaped(header.key), textOf(header.value)]),
  origin && [escaped(origin[0]), origin[1]],
];

export function unpacked(record: Preloaded['records'][number]): PreloadedRecord {
  const [offset, timestampMs, author, key, value, headers, origin] = record;
  return {
    offset,
    timestampMs,
    author: author && unescaped(author),
    key: key && unescaped(key),
    value: bytesOf(value),
    headers: headers.map(([name, text]) => ({ key: unescaped(name), value: bytesOf(text) })),
    origin: origin && [unescaped(origin[0]), origin[1]],
  };
}
