/**
 * Builds record batches for Odradek's producer, for the coordinators, and for transaction markers. The size of a batch
 * is calculated before the first byte is written, so an uncompressed batch needs one allocation at most.
 */
import { utf8Length, utf8Write } from '../bytes/utf8.ts';
import type { Crc32c } from '../crc32c/crc32c.ts';
import { NO_LEADER_EPOCH, NO_PRODUCER_ID } from '../ids.ts';
import type { LeaderEpoch, Offset } from '../ids.ts';
import { codecId } from './codecs.ts';
import type { Compress, CompressionName } from './codecs.ts';
import * as at from './layout.ts';
import {
  BATCH_HEADER_BYTES,
  LENGTH_OVERHEAD_BYTES,
  NO_SEQUENCE,
  writeInt16,
  writeInt32,
  writeInt64,
} from './layout.ts';
import { varintBytes, varlongBytes, writeVarint, writeVarlong } from './varint.ts';

const NO_PRODUCER_EPOCH = -1;
/** The length of an absent key or value. */
const NO_FIELD = -1;
/** A varint below this value has one byte. */
const ONE_BYTE_LIMIT = 64;

export interface RecordInput {
  readonly timestampMs: number;
  readonly key?: Uint8Array | null;
  readonly value?: Uint8Array | null;
  readonly headers?: readonly HeaderInput[];
  /** The offset relative to the base offset. The default is the index of the record. Values must increase. */
  readonly offsetDelta?: number;
}

export interface HeaderInput {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** A text is written as UTF-8, which spares the caller an array for it. */
export interface RecordWithTexts extends Omit<RecordInput, 'key' | 'headers'> {
  readonly key?: Field;
  readonly headers?: readonly { readonly key: string; readonly value: Field }[];
}

type Field = Uint8Array | string | null;

export interface BatchInput {
  /** At least one record. */
  readonly records: readonly RecordWithTexts[];
  readonly baseOffset?: Offset;
  readonly leaderEpoch?: LeaderEpoch;
  readonly producerId?: number;
  readonly producerEpoch?: number;
  readonly baseSequence?: number;
  readonly isTransactional?: boolean;
  readonly isControl?: boolean;
  /** If true, the timestamp of all records is the largest `timestampMs`. */
  readonly isLogAppendTime?: boolean;
  readonly compress?: { readonly codec: CompressionName; readonly compress: Compress };
  readonly crc32c: Crc32c;
  /**
   * Memory in which the batch is built if it fits. The result is then valid only until the next use of this memory.
   * It saves an allocation for a caller whose batch is copied at once.
   */
  readonly scratch?: Uint8Array | undefined;
}

export function buildBatch(input: BatchInput): Uint8Array {
  const { records, compress, scratch } = input;
  if (records.length === 0) throw new RangeError('a batch must have at least one record');
  const baseTimestampMs = records[0]!.timestampMs;
  // oxlint-disable-next-line no-new-array -- a growing array would need more memory
  const bodySizes = new Array<number>(records.length);
  let payloadBytes = 0;
  let maxTimestampMs = baseTimestampMs;
  let lastOffsetDelta = -1;
  for (let index = 0; index < records.length; index++) {
    const record = records[index]!;
    const offsetDelta = record.offsetDelta ?? index;
    if (offsetDelta <= lastOffsetDelta)
      throw new RangeError(`offset delta ${offsetDelta} must be above ${lastOffsetDelta}`);
    lastOffsetDelta = offsetDelta;
    if (record.timestampMs > maxTimestampMs) maxTimestampMs = record.timestampMs;
    const size = bodyBytes(record, record.timestampMs - baseTimestampMs, offsetDelta);
    bodySizes[index] = size;
    payloadBytes += varintBytes(size) + size;
  }

  const headroom = compress === undefined ? BATCH_HEADER_BYTES : 0;
  const sizeBytes = headroom + payloadBytes;
  const written =
    scratch !== undefined && sizeBytes <= scratch.length
      ? scratch.subarray(0, sizeBytes)
      : new Uint8Array(sizeBytes);
  let end = headroom;
  for (let index = 0; index < records.length; index++) {
    const record = records[index]!;
    end = writeVarint(written, end, bodySizes[index]!);
    end = writeRecordBody(
      written,
      end,
      record,
      record.timestampMs - baseTimestampMs,
      record.offsetDelta ?? index,
    );
  }
  if (end !== written.length)
    throw new Error(
      `the calculated size is ${written.length} bytes, but ${end} bytes were written`,
    );

  // The fields are listed individually, because a spread of `input` takes 3 µs. That is more than the rest of the
  // work for a small batch.
  return withHeader(compress === undefined ? written : compressed(written, compress), {
    baseOffset: input.baseOffset ?? 0,
    leaderEpoch: input.leaderEpoch ?? NO_LEADER_EPOCH,
    attributes: attributesOf(input, compress?.codec),
    lastOffsetDelta,
    baseTimestampMs,
    maxTimestampMs,
    producerId: input.producerId ?? NO_PRODUCER_ID,
    producerEpoch: input.producerEpoch ?? NO_PRODUCER_EPOCH,
    baseSequence: input.baseSequence ?? NO_SEQUENCE,
    recordCount: records.length,
    crc32c: input.crc32c,
  });
}

export interface HeaderFields {
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly attributes: number;
  readonly lastOffsetDelta: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
  readonly crc32c: Crc32c;
}

/** Writes the 61 header bytes of a batch whose records follow them, and returns the same array. */
export function withHeader(batch: Uint8Array, fields: HeaderFields): Uint8Array {
  writeInt64(batch, at.BASE_OFFSET_AT, fields.baseOffset);
  writeInt32(batch, at.LENGTH_AT, batch.length - LENGTH_OVERHEAD_BYTES);
  writeInt32(batch, at.LEADER_EPOCH_AT, fields.leaderEpoch);
  batch[at.MAGIC_AT] = at.MAGIC_V2;
  writeInt16(batch, at.ATTRIBUTES_AT, fields.attributes);
  writeInt32(batch, at.LAST_OFFSET_DELTA_AT, fields.lastOffsetDelta);
  writeInt64(batch, at.BASE_TIMESTAMP_AT, fields.baseTimestampMs);
  writeInt64(batch, at.MAX_TIMESTAMP_AT, fields.maxTimestampMs);
  writeInt64(batch, at.PRODUCER_ID_AT, fields.producerId);
  writeInt16(batch, at.PRODUCER_EPOCH_AT, fields.producerEpoch);
  writeInt32(batch, at.BASE_SEQUENCE_AT, fields.baseSequence);
  writeInt32(batch, at.RECORD_COUNT_AT, fields.recordCount);
  writeInt32(batch, at.CRC_AT, fields.crc32c(batch.subarray(at.ATTRIBUTES_AT)));
  return batch;
}

/** Returns the compressed records, with free space for the header in front of them. */
export function compressed(
  payload: Uint8Array,
  { codec, compress }: { codec: CompressionName; compress: Compress },
): Uint8Array {
  const small = compress(codec, payload);
  const batch = new Uint8Array(BATCH_HEADER_BYTES + small.length);
  batch.set(small, BATCH_HEADER_BYTES);
  return batch;
}

function attributesOf(input: BatchInput, codec: CompressionName | undefined): number {
  return (
    codecId(codec) |
    (input.isLogAppendTime === true ? at.LOG_APPEND_TIME_BIT : 0) |
    (input.isTransactional === true ? at.TRANSACTIONAL_BIT : 0) |
    (input.isControl === true ? at.CONTROL_BIT : 0)
  );
}

function bodyBytes(record: RecordWithTexts, timestampDelta: number, offsetDelta: number): number {
  const { headers } = record;
  let size =
    1 +
    varlongBytes(timestampDelta) +
    varintBytes(offsetDelta) +
    sizedBytes(record.key) +
    sizedBytes(record.value);
  if (headers === undefined) return size + 1;
  size += varintBytes(headers.length);
  for (const header of headers) size += sizedBytes(header.key) + sizedBytes(header.value);
  return size;
}

function writeRecordBody(
  bytes: Uint8Array,
  at: number,
  record: RecordWithTexts,
  timestampDelta: number,
  offsetDelta: number,
): number {
  bytes[at] = 0;
  at = writeVarlong(bytes, at + 1, timestampDelta);
  at = writeVarint(bytes, at, offsetDelta);
  at = writeSized(bytes, at, record.key);
  at = writeSized(bytes, at, record.value);
  const { headers } = record;
  if (headers === undefined) return writeVarint(bytes, at, 0);
  at = writeVarint(bytes, at, headers.length);
  for (const header of headers)
    at = writeSized(bytes, writeSized(bytes, at, header.key), header.value);
  return at;
}

/** The size of a key or a value together with its length. */
function sizedBytes(field: Field | undefined): number {
  if (field === undefined || field === null) return 1;
  const length = typeof field === 'string' ? utf8Length(field) : field.length;
  return length + (length < ONE_BYTE_LIMIT ? 1 : varintBytes(length));
}

function writeSized(bytes: Uint8Array, at: number, field: Field | undefined): number {
  if (field === undefined || field === null) return writeVarint(bytes, at, NO_FIELD);
  if (typeof field !== 'string') {
    const start = writeVarint(bytes, at, field.length);
    bytes.set(field, start);
    return start + field.length;
  }
  // Writing a text tells its length, so it is not measured again. A long text then moves to make room for its length.
  const end = utf8Write(field, bytes, at + 1);
  const length = end - (at + 1);
  if (length >= ONE_BYTE_LIMIT) bytes.copyWithin(at + varintBytes(length), at + 1, end);
  return writeVarint(bytes, at, length) + length;
}
