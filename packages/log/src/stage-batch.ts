/**
 * Appends a validated batch to the log in two steps. First, `stage` copies the batch into the log's in-memory tail
 * (tail.ts), where the caller can still set fields such as the base offset. Then `commit` updates the log's state and
 * queues the batch to be written to disk.
 */
import type { BatchView } from '@odradek/protocol';
import type { EndTxnMarker, Offset } from '@odradek/protocol';
import { sampleBatch } from '#in-place';
import { activeSegment } from './log-state.ts';
import type { LogState } from './log-state.ts';
import { roll, saveLeaderEpochsInBackground } from './sealing.ts';
import type { TailChunk } from './tail-chunk.ts';

/**
 * Copies the batch to the end of the tail, and makes the view stand for the copy. Starts a new segment if the active
 * one cannot take it.
 */
export function stage(
  log: LogState,
  batch: BatchView,
  baseOffset: Offset,
  maxTimestampMs: number,
  nowMs: number,
): TailChunk {
  const lastOffset = baseOffset + batch.lastOffsetDelta;
  let segment = activeSegment(log);
  if (segment.mustRoll(batch.sizeBytes, lastOffset, maxTimestampMs, nowMs, log))
    segment = roll(log, baseOffset);
  return log.tail.stage(segment, batch);
}

/**
 * Updates the state of the log and queues the batch for the disk. The batch must have its final content. Returns false
 * if it does not continue the log, which has then failed.
 */
export function commit(
  log: LogState,
  chunk: TailChunk,
  batch: BatchView,
  marker: EndTxnMarker | undefined,
): boolean {
  const { segment } = chunk;
  const position = chunk.position + batch.start;
  const { baseOffset, nextOffset } = batch;
  if (position !== segment.sizeBytes || baseOffset < log.logEndOffset || nextOffset <= baseOffset) {
    log.writer.violate(
      `the batch with offsets ${baseOffset} to ${nextOffset - 1} at byte ${position} does not follow the log's end at offset ${log.logEndOffset} and byte ${segment.sizeBytes}`,
    );
    return false;
  }
  const epoch = batch.leaderEpoch;
  if (epoch >= 0 && epoch !== log.epochs.latestEpoch) {
    log.epochs.assign(epoch, batch.baseOffset);
    saveLeaderEpochsInBackground(log);
  }
  segment.noteBatch(batch, position, log.config);
  if (batch.producerId >= 0) {
    const completed = log.producers.apply(batch, marker);
    if (completed?.isAborted === true) segment.aborted!.push(log.producers.abortedEntry(completed));
  }
  log.producers.endOffset = nextOffset;
  log.logEndOffset = nextOffset;
  sampleBatch(log, batch);
  log.ports.observer?.appended(batch.baseOffset, nextOffset, batch.slice());
  log.writer.write(chunk, batch.start, batch.start + batch.sizeBytes, nextOffset);
  return true;
}
