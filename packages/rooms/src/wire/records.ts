/** The body of a frame is a series of records. Each is encoded by itself, so all its readers get the same bytes. */
import type { HeaderInput } from '@odradek/protocol';
import { Reader, Writer, utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { Content, RoomRecord } from '../records/room-record.ts';

/** Enough for the numbers, and for a short key and author. The writer grows if it is not. */
const USUAL_FIELDS_BYTES = 64;

export function encodeRecord(record: RoomRecord): Uint8Array {
  const { key, author, value, headers } = record;
  const writer = new Writer(USUAL_FIELDS_BYTES + (value?.length ?? 0));
  const write = (field: Uint8Array | string | null): void => {
    const bytes = typeof field === 'string' ? utf8Encode(field) : field;
    writer.unsignedVarint(bytes === null ? 0 : bytes.length + 1);
    if (bytes !== null) writer.raw(bytes);
  };
  writer.varlong(record.offset);
  writer.varlong(record.timestampMs);
  for (const field of [key, author, value]) write(field);
  writer.unsignedVarint(headers.length);
  for (const header of headers) {
    write(header.key);
    write(header.value);
  }
  return joined(writer.finish());
}

/** The body of a `write`. */
export const encodeContent = ({ key, value, headers }: Content): Uint8Array =>
  encodeRecord({ key, value, headers, offset: 0, timestampMs: 0, author: null });

/** Values are views of `body`. Throws `MalformedFrame`, also if there are more records or headers than allowed. */
export function decodeRecords(
  body: Uint8Array,
  { recordsMax = Infinity, headersMax = Infinity } = {},
): RoomRecord[] {
  const reader = new Reader(body, 16);
  const text = (): string | null => {
    const bytes = reader.compactNullableBytes();
    return bytes && utf8Decode(bytes);
  };
  const records: RoomRecord[] = [];
  while (reader.bytesLeft > 0) {
    if (records.length >= recordsMax) reader.fail('too many records');
    const [offset, timestampMs] = [reader.varlong(), reader.varlong()];
    const [key, author, value] = [text(), text(), reader.compactNullableBytes()];
    const count = reader.unsignedVarint();
    if (count > headersMax) reader.fail(`a record may have at most ${headersMax} headers`);
    const headers: HeaderInput[] = [];
    while (headers.length < count)
      headers.push({ key: text() ?? '', value: reader.compactNullableBytes() });
    records.push({ offset, timestampMs, key, author, value, headers });
  }
  return records;
}

/** The bytes of all chunks in one array. */
export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  if (chunks.length === 1) return chunks[0]!;
  const all = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all;
}
