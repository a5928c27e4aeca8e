/**
 * The decoded header of one record batch, and the place of its bytes. The batch can be in a Produce request, a log
 * segment or a Fetch response. The header is decoded once, when the view is created, and the records are not copied.
 * To change a header, use the functions in stamps.ts, which keep the bytes and the view equal.
 */
import type { LeaderEpoch, Offset, ProducerEpoch, ProducerId } from '../ids.ts';
import { codecName } from './codecs.ts';
import type { CompressionName } from './codecs.ts';
import * as at from './layout.ts';
import { readInt16, readInt32, readInt64 } from './layout.ts';

// With `declare`, each field is written once, and not first as undefined.
export class BatchView {
  declare readonly bytes: Uint8Array;
  declare readonly start: number;
  /** Size of the whole batch, including the header. */
  declare readonly sizeBytes: number;
  declare readonly magic: number;
  declare readonly leaderEpoch: LeaderEpoch;
  declare readonly recordCount: number;

  declare readonly baseOffset: Offset;
  declare readonly lastOffsetDelta: number;
  declare readonly lastOffset: Offset;
  /** The base offset of the next batch. */
  declare readonly nextOffset: Offset;

  /**
   * The timestamps of the records are relative to this value. If `hasDeleteHorizon` is true, it is the delete horizon
   * (KIP-534).
   */
  declare readonly baseTimestampMs: number;
  declare readonly maxTimestampMs: number;

  declare readonly producerId: ProducerId;
  declare readonly producerEpoch: ProducerEpoch;
  declare readonly baseSequence: number;
  declare readonly lastSequence: number;

  declare readonly attributes: number;
  declare readonly isLogAppendTime: boolean;
  declare readonly isTransactional: boolean;
  declare readonly isControl: boolean;

  /**
   * The caller must make sure that `bytes` contains the 61 header bytes and `sizeBytes` bytes in total, as
   * `batchesIn` does.
   */
  constructor(bytes: Uint8Array, start = 0) {
    this.bytes = bytes;
    this.start = start;
    this.sizeBytes = readInt32(bytes, start + at.LENGTH_AT) + at.LENGTH_OVERHEAD_BYTES;
    this.magic = (bytes[start + at.MAGIC_AT]! << 24) >> 24;
    this.leaderEpoch = readInt32(bytes, start + at.LEADER_EPOCH_AT) as LeaderEpoch;
    this.recordCount = readInt32(bytes, start + at.RECORD_COUNT_AT);

    this.baseOffset = readInt64(bytes, start + at.BASE_OFFSET_AT) as Offset;
    this.lastOffsetDelta = readInt32(bytes, start + at.LAST_OFFSET_DELTA_AT);
    this.lastOffset = (this.baseOffset + this.lastOffsetDelta) as Offset;
    this.nextOffset = (this.lastOffset + 1) as Offset;

    this.baseTimestampMs = readInt64(bytes, start + at.BASE_TIMESTAMP_AT);
    this.maxTimestampMs = readInt64(bytes, start + at.MAX_TIMESTAMP_AT);

    this.producerId = readInt64(bytes, start + at.PRODUCER_ID_AT) as ProducerId;
    this.producerEpoch = readInt16(bytes, start + at.PRODUCER_EPOCH_AT) as ProducerEpoch;
    this.baseSequence = readInt32(bytes, start + at.BASE_SEQUENCE_AT);
    this.lastSequence =
      this.baseSequence === at.NO_SEQUENCE
        ? at.NO_SEQUENCE
        : incrementSequence(this.baseSequence, this.lastOffsetDelta);

    this.attributes = readInt16(bytes, start + at.ATTRIBUTES_AT);
    this.isLogAppendTime = (this.attributes & at.LOG_APPEND_TIME_BIT) !== 0;
    this.isTransactional = (this.attributes & at.TRANSACTIONAL_BIT) !== 0;
    this.isControl = (this.attributes & at.CONTROL_BIT) !== 0;
  }

  /** Read from the bytes, because few readers need it. */
  get crc(): number {
    return readInt32(this.bytes, this.start + at.CRC_AT) >>> 0;
  }

  /** Undefined without compression. Throws MalformedBatch for an unknown codec. */
  get compression(): CompressionName | undefined {
    return codecName(this.attributes & at.CODEC_MASK);
  }

  get hasDeleteHorizon(): boolean {
    return (this.attributes & at.DELETE_HORIZON_BIT) !== 0;
  }

  /**
   * Time at which compaction may remove the tombstones and transaction markers of this batch (KIP-534). Undefined until
   * compaction has set it.
   */
  get deleteHorizonMs(): number | undefined {
    return this.hasDeleteHorizon ? this.baseTimestampMs : undefined;
  }

  /** A view of the bytes of this batch. */
  slice(): Uint8Array {
    return this.bytes.subarray(this.start, this.start + this.sizeBytes);
  }

  /** A view of the records after the header, compressed or not. */
  payload(): Uint8Array {
    return this.bytes.subarray(this.start + at.BATCH_HEADER_BYTES, this.start + this.sizeBytes);
  }
}

/** The part of a header that a reader needs to find batches and to pass them on. It decodes in a third of the time. */
export type BatchBounds = Pick<
  BatchView,
  | 'bytes'
  | 'start'
  | 'sizeBytes'
  | 'magic'
  | 'baseOffset'
  | 'lastOffsetDelta'
  | 'lastOffset'
  | 'attributes'
>;

export function boundsAt(bytes: Uint8Array, start: number): BatchBounds {
  const baseOffset = readInt64(bytes, start + at.BASE_OFFSET_AT) as Offset;
  const lastOffsetDelta = readInt32(bytes, start + at.LAST_OFFSET_DELTA_AT);
  return {
    bytes,
    start,
    sizeBytes: readInt32(bytes, start + at.LENGTH_AT) + at.LENGTH_OVERHEAD_BYTES,
    magic: (bytes[start + at.MAGIC_AT]! << 24) >> 24,
    baseOffset,
    lastOffsetDelta,
    lastOffset: (baseOffset + lastOffsetDelta) as Offset,
    attributes: readInt16(bytes, start + at.ATTRIBUTES_AT),
  };
}

/** Sequence numbers wrap from 2^31-1 to 0. */
export function incrementSequence(sequence: number, increment: number): number {
  const sum = sequence + increment;
  return sum > 0x7fffffff ? sum - 0x80000000 : sum;
}
