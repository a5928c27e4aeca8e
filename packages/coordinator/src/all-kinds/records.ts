/** Converts the records of all kinds of groups between objects and bytes. */
import type { ConsumerGroupRecord } from '../consumer-groups/group-records.ts';
import { consumerGroupCodec } from '../consumer-groups/record-codec.ts';
import { decodeWith, encodeWith, type CodecOf } from '../groups/records/codec.ts';
import type { ImageRecord } from '../groups/records/records.ts';
import type { RecordBytes, UnknownRecord } from '../shards/record-bytes.ts';
import type { ShareGroupRecord } from '../share-groups/groups/group-records.ts';
import { shareGroupCodec } from '../share-groups/groups/record-codec.ts';

export type CoordinatorRecord = ImageRecord | ConsumerGroupRecord | ShareGroupRecord;

const codecOf: CodecOf<ConsumerGroupRecord | ShareGroupRecord> = (kind) =>
  kind === 'share' ? shareGroupCodec : consumerGroupCodec;

/** Throws UnencodableValue if a value does not fit its type. */
export function encodeRecord(record: CoordinatorRecord): RecordBytes {
  return encodeWith(codecOf, record);
}

/** Throws MalformedFrame if the bytes do not match their version. */
export function decodeRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): CoordinatorRecord | UnknownRecord {
  return decodeWith(codecOf, key, value);
}
