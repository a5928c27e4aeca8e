/**
 * Removes records from one batch during compaction. The remaining records keep their offsets, so the offsets may have
 * gaps. The batch keeps its producer id, producer epoch and sequence numbers, which the broker still needs to detect
 * duplicates and out-of-order batches.
 */
import type { Crc32c } from '../crc32c/crc32c.ts';
import type { BatchView } from './batch-view.ts';
import { compressed, withHeader } from './build-batch.ts';
import type { Compress, Decompress } from './codecs.ts';
import { BATCH_HEADER_BYTES, CODEC_MASK, DELETE_HORIZON_BIT, NO_TIMESTAMP_MS } from './layout.ts';
import { RecordView, payloadOf, recordPositions } from './records-in.ts';
import type { Payload } from './records-in.ts';
import { varintBytes, varlongBytes, writeVarint, writeVarlong } from './varint.ts';

export interface FilterOptions {
  readonly keep: (record: RecordView) => boolean;
  /** `keep` gets views of a copy, and may overwrite the bytes of their values and headers. */
  readonly overwrites?: boolean;
  /**
   * What happens when no record remains: 'keepHeader' keeps an empty batch. It is needed for the last batch of a
   * producer.
   */
  readonly whenEmpty: 'keepHeader' | 'drop';
  /**
   * The delete horizon for a batch that has none yet. The batch gets it if it keeps a tombstone (a record without a
   * value), or if `horizonNeeded` is true.
   */
  readonly deleteHorizonMs?: number;
  /** True for the marker of a transaction without remaining records, so that the marker expires, too. */
  readonly horizonNeeded?: boolean;
  readonly crc32c: Crc32c;
  readonly decompress?: Decompress;
  readonly compress?: Compress;
  readonly limitBytes?: number;
}

export interface FilteredBatch {
  /** Undefined when nothing remains. If nothing changes, this is a view of the old batch. */
  readonly bytes: Uint8Array | undefined;
  readonly recordsRead: number;
  readonly recordsKept: number;
}

/** The remaining records: pairs of start and end positions in the payload, and values for the new header. */
interface Kept {
  readonly ranges: number[];
  readonly count: number;
  readonly readCount: number;
  readonly maxTimestampMs: number;
  readonly hasTombstone: boolean;
}

/**
 * Copies the bytes of the remaining records. Only a new delete horizon (KIP-534) changes them. The horizon replaces the
 * base timestamp of the batch, so the timestamp delta of each remaining record is written again.
 */
export function filterBatch(batch: BatchView, options: FilterOptions): FilteredBatch {
  const read = payloadOf(batch, options.decompress, options.limitBytes ?? 0x7fffffff);
  const payload = options.overwrites ? copyOf(read) : read;
  const kept = select(batch, payload, options.keep);
  const counts = { recordsRead: kept.readCount, recordsKept: kept.count };
  if (kept.count === 0) {
    return {
      bytes: options.whenEmpty === 'keepHeader' ? emptyBatch(batch, options.crc32c) : undefined,
      ...counts,
    };
  }
  const wantsHorizon =
    options.deleteHorizonMs !== undefined &&
    !batch.hasDeleteHorizon &&
    (kept.hasTombstone || options.horizonNeeded === true);
  if (kept.count === kept.readCount && !wantsHorizon && !options.overwrites)
    return { bytes: batch.slice(), ...counts };
  const rebuilt = wantsHorizon
    ? rebased(batch, payload, kept, options.deleteHorizonMs!)
    : joined(payload, kept);
  return {
    bytes: assemble(
      batch,
      rebuilt,
      kept,
      options,
      wantsHorizon ? options.deleteHorizonMs : undefined,
    ),
    ...counts,
  };
}

const copyOf = ({ bytes, start, end }: Payload): Payload => ({
  bytes: new Uint8Array(bytes.subarray(start, end)),
  start: 0,
  end: end - start,
});

function select(batch: BatchView, payload: Payload, keep: (record: RecordView) => boolean): Kept {
  const { baseOffset, baseTimestampMs, isLogAppendTime } = batch;
  const ranges: number[] = [];
  let readCount = 0;
  let count = 0;
  let maxTimestampMs = NO_TIMESTAMP_MS;
  let hasTombstone = false;
  for (const positions of recordPositions(batch, payload)) {
    readCount++;
    const timestampMs = isLogAppendTime
      ? batch.maxTimestampMs
      : baseTimestampMs + positions.timestampDelta;
    if (!keep(new RecordView(positions, payload.bytes, baseOffset, timestampMs))) continue;
    count++;
    if (timestampMs > maxTimestampMs) maxTimestampMs = timestampMs;
    if (positions.valueBytes < 0) hasTombstone = true;
    if (ranges.at(-1) === positions.start) ranges[ranges.length - 1] = positions.end;
    else ranges.push(positions.start, positions.end);
  }
  return { ranges, count, readCount, maxTimestampMs, hasTombstone };
}

/** Returns the remaining records, with free space for the header in front of them. */
function joined(payload: Payload, { ranges }: Kept): Uint8Array {
  let size = BATCH_HEADER_BYTES;
  for (let index = 0; index < ranges.length; index += 2)
    size += ranges[index + 1]! - ranges[index]!;
  const bytes = new Uint8Array(size);
  let at = BATCH_HEADER_BYTES;
  for (let index = 0; index < ranges.length; index += 2) {
    const piece = payload.bytes.subarray(ranges[index]!, ranges[index + 1]!);
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}

/** Like `joined`, but with timestamp deltas relative to `horizonMs`, which can change the length of the records. */
function rebased(batch: BatchView, payload: Payload, kept: Kept, horizonMs: number): Uint8Array {
  const shiftMs = batch.baseTimestampMs - horizonMs;
  let size = BATCH_HEADER_BYTES;
  for (const positions of keptPositions(batch, payload, kept)) {
    const body = rebasedBodyBytes(positions, shiftMs);
    size += varintBytes(body) + body;
  }
  const bytes = new Uint8Array(size);
  let at = BATCH_HEADER_BYTES;
  for (const positions of keptPositions(batch, payload, kept)) {
    at = writeVarint(bytes, at, rebasedBodyBytes(positions, shiftMs));
    bytes[at++] = payload.bytes[positions.timestampAt - 1]!;
    at = writeVarlong(bytes, at, positions.timestampDelta + shiftMs);
    const rest = payload.bytes.subarray(positions.offsetDeltaAt, positions.end);
    bytes.set(rest, at);
    at += rest.length;
  }
  return bytes;
}

function rebasedBodyBytes(
  positions: { timestampDelta: number; offsetDeltaAt: number; end: number },
  shiftMs: number,
): number {
  return (
    1 + varlongBytes(positions.timestampDelta + shiftMs) + positions.end - positions.offsetDeltaAt
  );
}

/** The positions of the remaining records. */
function* keptPositions(batch: BatchView, payload: Payload, { ranges }: Kept) {
  let index = 0;
  for (const positions of recordPositions(batch, payload)) {
    while (index < ranges.length && ranges[index + 1]! <= positions.start) index += 2;
    if (index < ranges.length && positions.start >= ranges[index]!) yield positions;
  }
}

function assemble(
  batch: BatchView,
  uncompressed: Uint8Array,
  kept: Kept,
  options: FilterOptions,
  horizonMs: number | undefined,
): Uint8Array {
  const codec = batch.compression;
  let bytes = uncompressed;
  if (codec !== undefined) {
    if (options.compress === undefined)
      throw new TypeError(
        `the batch at offset ${batch.baseOffset} is compressed (${codec}), but there is no compress function`,
      );
    bytes = compressed(uncompressed.subarray(BATCH_HEADER_BYTES), {
      codec,
      compress: options.compress,
    });
  }
  return withHeader(bytes, {
    ...identityOf(batch),
    attributes: batch.attributes | (horizonMs === undefined ? 0 : DELETE_HORIZON_BIT),
    baseTimestampMs: horizonMs ?? batch.baseTimestampMs,
    maxTimestampMs: kept.maxTimestampMs,
    recordCount: kept.count,
    crc32c: options.crc32c,
  });
}

/** A header without records. It has no codec and no delete horizon, because nothing in it can expire. */
function emptyBatch(batch: BatchView, crc32c: Crc32c): Uint8Array {
  return withHeader(new Uint8Array(BATCH_HEADER_BYTES), {
    ...identityOf(batch),
    attributes: batch.attributes & ~(CODEC_MASK | DELETE_HORIZON_BIT),
    baseTimestampMs: NO_TIMESTAMP_MS,
    maxTimestampMs: batch.maxTimestampMs,
    recordCount: 0,
    crc32c,
  });
}

/**
 * The fields that never change, as in Kafka's MemoryRecords.filterTo. The broker needs them to detect duplicates and
 * out-of-order sequences.
 */
function identityOf(batch: BatchView) {
  return {
    baseOffset: batch.baseOffset,
    leaderEpoch: batch.leaderEpoch,
    lastOffsetDelta: batch.lastOffsetDelta,
    producerId: batch.producerId,
    producerEpoch: batch.producerEpoch,
    baseSequence: batch.baseSequence,
  };
}
