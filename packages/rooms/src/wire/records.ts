/** The body of a frame is a series of records. Each is encoded by itself, so all its readers get the same bytes. */
import type { HeaderInput } from '@odradek/protocol';
import { Reader } from '@odradek/protocol/reader';
import { utf8Decode, utf8Length, utf8Write } from '@odradek/protocol/utf8';
import { varlongBytes, writeVarlong } from '@odradek/protocol/varint';
import type { Content, RoomRecord } from '../records/room-record.ts';

type Field = Uint8Array | string | null;

/**
 * A `Reader` limits the memory of what it decodes, in slots of 8 bytes. These limits admit every record that a log can
 * hold, also one that consists of empty headers, where each byte becomes a view of 14 slots.
 */
const SLOTS_PER_BYTE = 16;
const SLOTS_MAX = 2 ** 30 - 1;

export function encodeRecord(record: RoomRecord): Uint8Array {
  const { offset, timestampMs, author } = record;
  const bytes = encodeFields(record, author, varlongBytes(offset) + varlongBytes(timestampMs));
  writeVarlong(bytes, writeVarlong(bytes, 0, offset), timestampMs);
  return bytes;
}

/** Leaves zeros in front of `start`. */
function encodeFields({ key, value, headers }: Content, author: Field, start: number): Uint8Array {
  let size = start + countBytes(headers.length);
  size += fieldBytes(key) + fieldBytes(author) + fieldBytes(value);
  for (const header of headers) size += fieldBytes(header.key) + fieldBytes(header.value);
  const bytes = new Uint8Array(size);
  let at = writeField(bytes, writeField(bytes, start, key), author);
  at = writeCount(bytes, writeField(bytes, at, value), headers.length);
  for (const header of headers)
    at = writeField(bytes, writeField(bytes, at, header.key), header.value);
  return bytes;
}

function fieldBytes(field: Field): number {
  if (field === null) return 1;
  const length = typeof field === 'string' ? utf8Length(field) : field.length;
  return countBytes(length + 1) + length;
}

/** A field is its length plus one, or 0 for null, and its bytes. Returns the position behind it. */
function writeField(bytes: Uint8Array, at: number, field: Field): number {
  if (field === null) return writeCount(bytes, at, 0);
  if (typeof field === 'string')
    return utf8Write(field, bytes, writeCount(bytes, at, utf8Length(field) + 1));
  const start = writeCount(bytes, at, field.length + 1);
  bytes.set(field, start);
  return start + field.length;
}

/** A count is an unsigned varint, with seven bits in each byte. */
const countBytes = (count: number): number => Math.ceil((32 - Math.clz32(count | 1)) / 7);

function writeCount(bytes: Uint8Array, at: number, count: number): number {
  for (; count >= 0x80; count >>>= 7) bytes[at++] = count | 0x80;
  bytes[at] = count;
  return at + 1;
}

/** The body of a `write`: a record without an author, whose offset and time are 0 and take a byte each. */
export const encodeContent = (content: Content): Uint8Array => encodeFields(content, null, 2);

/** Returns a reader for `readRecord`. */
export const recordReader = (bytes: Uint8Array): Reader =>
  new Reader(bytes, SLOTS_PER_BYTE, SLOTS_MAX);

/** Values are views of `body`. Throws `MalformedFrame`. */
export function decodeRecords(body: Uint8Array): RoomRecord[] {
  const reader = recordReader(body);
  const records: RoomRecord[] = [];
  while (reader.bytesLeft > 0) records.push(readRecord(reader, Infinity));
  return records;
}

/** The body of a `write`. Throws `MalformedFrame`, also if it has more headers than allowed, or a second record. */
export function decodeContent(body: Uint8Array, headersMax: number): Content {
  const reader = recordReader(body);
  const record = readRecord(reader, headersMax);
  if (reader.bytesLeft > 0) reader.fail('too many records');
  return record;
}

export function readRecord(reader: Reader, headersMax: number): RoomRecord {
  const offset = reader.varlong();
  const timestampMs = reader.varlong();
  const key = readText(reader);
  const author = readText(reader);
  const value = reader.compactNullableBytes();
  const count = reader.unsignedVarint();
  if (count > headersMax) reader.fail(`a record may have at most ${headersMax} headers`);
  const headers: HeaderInput[] = [];
  while (headers.length < count)
    headers.push({ key: readText(reader) ?? '', value: reader.compactNullableBytes() });
  return { offset, timestampMs, key, author, value, headers };
}

function readText(reader: Reader): string | null {
  const bytes = reader.compactNullableBytes();
  return bytes && utf8Decode(bytes);
}
