/** Converts the records of __consumer_offsets between objects and bytes, with the codecs of the kinds of groups. */
import { Reader } from '@odradek/protocol';
import type { RecordBytes, UnknownRecord } from '../../shards/record-bytes.ts';
import { decodeImageRecord, encodeImageRecord, isImageRecord } from './records.ts';
import type { ImageRecord, KindRecord } from './records.ts';

/** The kinds of groups that can be added to a coordinator, by their names in ListGroups, and in the order of its list. */
export const GROUP_KINDS = ['consumer', 'share'] as const;
export type GroupKindName = (typeof GROUP_KINDS)[number];

export interface KindCodec<Written extends KindRecord = KindRecord> {
  /** Throws UnencodableValue if a value does not fit its type. */
  encode(record: Written): RecordBytes;
  /** `key` is positioned after its number. Throws MalformedFrame. */
  decode(
    keyNumber: number,
    key: Reader,
    value: Uint8Array | null,
  ): Written | UnknownRecord | undefined;
}

/** Throws if the kind is not available, because its records must never be skipped. */
export type CodecOf<Written extends KindRecord> = (kind: GroupKindName) => KindCodec<Written>;

/** The kind of group that wrote a record. Kafka numbers the keys, and the number is their first two bytes. */
export function kindOfKey(key: Uint8Array): GroupKindName | undefined {
  const keyNumber = key[0] === 0 ? (key[1] ?? -1) : -1;
  if ((keyNumber >= 3 && keyNumber <= 8) || keyNumber === 16) return 'consumer';
  return keyNumber >= 10 && keyNumber <= 15 ? 'share' : undefined;
}

export function encodeWith<Written extends KindRecord>(
  codecOf: CodecOf<Written>,
  record: ImageRecord | Written,
): RecordBytes {
  if (isImageRecord(record)) return encodeImageRecord(record);
  return codecOf(record.type.startsWith('share') ? 'share' : 'consumer').encode(record);
}

export function decodeWith<Written extends KindRecord>(
  codecOf: CodecOf<Written>,
  key: Uint8Array,
  value: Uint8Array | null,
): ImageRecord | Written | UnknownRecord {
  const reader = new Reader(key);
  const keyNumber = reader.int16();
  const kind = kindOfKey(key);
  const record =
    kind === undefined
      ? decodeImageRecord(keyNumber, reader, value)
      : codecOf(kind).decode(keyNumber, reader, value);
  return record ?? { type: 'unknown', reason: `record key of kind ${keyNumber}` };
}
