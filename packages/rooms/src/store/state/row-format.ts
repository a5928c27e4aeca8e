/** A row is stored as pages get it, so a join encodes nothing. What only servers know follows as JSON. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { RoomRecord } from '../../records/room-record.ts';
import { readRecord, recordReader } from '../../wire/records.ts';

export interface StoredRow {
  readonly record: RoomRecord;
  /** A result of `encodeRecord`. */
  readonly encoded: Uint8Array;
  readonly notes: unknown;
}

export const encodeNotes = ({ notes }: StoredRow): Uint8Array => utf8Encode(JSON.stringify(notes));

export function decodeRow(bytes: Uint8Array): StoredRow {
  const reader = recordReader(bytes);
  const record = readRecord(reader, Infinity);
  const end = bytes.length - reader.bytesLeft;
  return {
    record,
    encoded: bytes.subarray(0, end),
    notes: JSON.parse(utf8Decode(bytes.subarray(end))),
  };
}
