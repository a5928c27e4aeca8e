/**
 * Updates a producer's record batch with the values that the broker assigns: the base offset, the leader epoch and, if
 * necessary, timestamps. Of these values, the batch's checksum covers only the timestamps, so setting the other two
 * does not require a new checksum.
 */
import type { Crc32c } from '../crc32c/crc32c.ts';
import type { LeaderEpoch, Offset } from '../ids.ts';
import type { BatchBounds, BatchView } from './batch-view.ts';
import * as at from './layout.ts';
import { readInt32, writeInt16, writeInt32, writeInt64 } from './layout.ts';

/** Only this file changes a view, and always together with its bytes. */
type StampedBatch = { -readonly [Field in keyof BatchView]: BatchView[Field] };

/** Copies the batch to `start` of `target`. From then on, the view stands for the copy. */
export function moveBatch(batch: BatchView, target: Uint8Array, start: number): void {
  const stamped: StampedBatch = batch;
  target.set(batch.sizeBytes === batch.bytes.length ? batch.bytes : batch.slice(), start);
  stamped.bytes = target;
  stamped.start = start;
}

export function setBaseOffset(batch: BatchView, baseOffset: Offset): void {
  const stamped: StampedBatch = batch;
  writeInt64(batch.bytes, batch.start + at.BASE_OFFSET_AT, baseOffset);
  stamped.baseOffset = baseOffset;
  stamped.lastOffset = (baseOffset + batch.lastOffsetDelta) as Offset;
  stamped.nextOffset = (batch.lastOffset + 1) as Offset;
}

export function setLeaderEpoch(batch: BatchView, epoch: LeaderEpoch): void {
  const stamped: StampedBatch = batch;
  writeInt32(batch.bytes, batch.start + at.LEADER_EPOCH_AT, epoch);
  stamped.leaderEpoch = epoch;
}

/** For message.timestamp.type=LogAppendTime: all records of the batch get this timestamp, whatever their deltas are. */
export function setLogAppendTime(batch: BatchView, timestampMs: number, crc32c: Crc32c): void {
  if (batch.isLogAppendTime && batch.maxTimestampMs === timestampMs) return;
  const stamped: StampedBatch = batch;
  stamped.attributes |= at.LOG_APPEND_TIME_BIT;
  stamped.isLogAppendTime = true;
  writeInt16(batch.bytes, batch.start + at.ATTRIBUTES_AT, batch.attributes);
  writeMaxTimestamp(batch, timestampMs, crc32c);
}

/**
 * Corrects the maximum timestamp in the header if it differs from that of the records. It costs nothing when the
 * header is correct.
 */
export function setMaxTimestamp(batch: BatchView, timestampMs: number, crc32c: Crc32c): void {
  if (batch.maxTimestampMs !== timestampMs) writeMaxTimestamp(batch, timestampMs, crc32c);
}

function writeMaxTimestamp(batch: BatchView, timestampMs: number, crc32c: Crc32c): void {
  const stamped: StampedBatch = batch;
  writeInt64(batch.bytes, batch.start + at.MAX_TIMESTAMP_AT, timestampMs);
  stamped.maxTimestampMs = timestampMs;
  setCrc(batch, crc32c);
}

export function isCrcValid(batch: BatchBounds, crc32c: Crc32c): boolean {
  return crcOf(batch, crc32c) === readInt32(batch.bytes, batch.start + at.CRC_AT) >>> 0;
}

export function setCrc(batch: BatchView, crc32c: Crc32c): void {
  writeInt32(batch.bytes, batch.start + at.CRC_AT, crcOf(batch, crc32c));
}

function crcOf(batch: BatchBounds, crc32c: Crc32c): number {
  return crc32c(
    batch.bytes.subarray(batch.start + at.ATTRIBUTES_AT, batch.start + batch.sizeBytes),
  );
}
