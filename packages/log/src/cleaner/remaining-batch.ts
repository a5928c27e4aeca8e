/** Decides which records of a batch remain after a compaction. */
import { BATCH_HEADER_BYTES, filterBatch } from '@odradek/protocol';
import type { BatchView, Offset, ProducerId } from '@odradek/protocol';
import { DECOMPRESSED_BYTES_MAX } from '../limits.ts';
import type { LogState } from '../log-state.ts';
import { markerOf } from '../producer-replay.ts';
import { isDeletionMark } from './deletion-marks.ts';
import type { Round } from './round.ts';

/** The size of a record without key, value and headers. */
const RECORD_BYTES_MIN = 7;

/**
 * Compaction keeps the header of each producer's last batch, because this header contains the last sequence number. The
 * batch is identified by its last offset. If the producer has written only a transaction marker in its current epoch,
 * the marker is kept instead, and is identified by this epoch.
 */
type LastBatch = { readonly offset: Offset } | { readonly epoch: number };

export function lastBatches(log: LogState): ReadonlyMap<ProducerId, LastBatch> {
  const last = new Map<ProducerId, LastBatch>();
  for (const { producerId, epoch, batches } of log.producers.entries()) {
    const batch = batches.at(-1);
    last.set(producerId, batch === undefined ? { epoch } : { offset: batch.lastOffset });
  }
  return last;
}

/** Returns the batch without the removed records, or undefined if the whole batch is removed. */
export function remainingBatch(
  round: Round,
  batch: BatchView,
  lastOfProducer: ReadonlyMap<ProducerId, LastBatch>,
): Uint8Array | undefined {
  const { log, transactions, keys, nowMs, lastMappedOffset } = round;
  const { decompress, compression, crc32c } = log.ports;
  const { isControl, deleteHorizonMs } = batch;
  const isObsolete = isControl
    ? transactions.isMarkerObsolete(batch, markerOf(batch, decompress))
    : transactions.isAborted(batch);
  const isDropped =
    isObsolete && (!isControl || (deleteHorizonMs !== undefined && deleteHorizonMs <= nowMs));
  const last = batch.producerId < 0 ? undefined : lastOfProducer.get(batch.producerId);
  const isLast =
    last !== undefined &&
    ('offset' in last
      ? last.offset === batch.lastOffset
      : isControl && last.epoch === batch.producerEpoch);
  const keepsHeader = isLast || batch.nextOffset === round.firstUncleanableOffset;
  if (isDropped && !keepsHeader) return undefined;
  const isExpired = deleteHorizonMs !== undefined && deleteHorizonMs <= nowMs;
  return filterBatch(batch, {
    keep: (record) => {
      if (isDropped) return false;
      if (isControl || record.offset > lastMappedOffset) return true;
      // A replica that was down needs the mark to erase its own copy, however late it returns.
      if (log.config.erases === true && isDeletionMark(log.folder, batch, record)) return true;
      const { key } = record;
      // Records without a key are older than the compact policy. They are removed.
      if (key === null || record.offset < keys.get(key)) return false;
      if (!isExpired || record.value !== null) return true;
      if (round.keepsTombstones)
        round.expiredBytes +=
          key.length + RECORD_BYTES_MIN + BATCH_HEADER_BYTES / batch.recordCount;
      return round.keepsTombstones;
    },
    whenEmpty: keepsHeader ? 'keepHeader' : 'drop',
    deleteHorizonMs: nowMs + log.config.deleteRetentionMs,
    horizonNeeded: isControl && isObsolete,
    crc32c,
    decompress,
    compress: (codec, bytes) => compression.compress(codec, bytes),
    limitBytes: DECOMPRESSED_BYTES_MAX,
  }).bytes;
}
