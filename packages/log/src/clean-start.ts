/**
 * Opens a log after a clean shutdown. In that case the log's files are complete, so only the end of the log is read.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { LogCorruptError } from './errors.ts';
import { firstTimestampMs, readIndexes } from './indexes.ts';
import { SMALL_SEGMENT_BYTES } from './limits.ts';
import { activeSegment } from './log-state.ts';
import type { LogContents } from './log-state.ts';
import { loadNewestSnapshot, markerOf, replayProducers } from './producer-replay.ts';
import { scan, viewAt, walk } from './scan.ts';
import type { WalkEnd } from './scan.ts';
import { abortedOf } from './transactions.ts';
import type { RecoveryOptions } from './recovery-options.ts';

const mayHaveGrown = (log: LogContents): true | undefined =>
  log.ports.volume.traits.mayGrowAfterStop;

/** Returns false if the files are not as a clean stop leaves them. Then the active segment must be scanned. */
export async function openCleanly(log: LogContents, options: RecoveryOptions): Promise<boolean> {
  const active = activeSegment(log);
  const { sizeBytes, baseOffset } = active;
  active.beginIndexes();
  let bytes: Uint8Array | undefined;
  let end: WalkEnd;
  if (sizeBytes <= SMALL_SEGMENT_BYTES) {
    bytes = sizeBytes === 0 ? new Uint8Array(0) : await active.file.read(0, sizeBytes);
    end = walk(bytes, 0, baseOffset, viewAt, (batch, position) => {
      active.noteBatch(batch, position, log.config);
      return undefined;
    });
    active.sizeBytes = sizeBytes;
  } else {
    const indexes = await readIndexes(
      log,
      active,
      offset(Number.MAX_SAFE_INTEGER),
      mayHaveGrown(log),
    );
    if (indexes === undefined) return false;
    active.resumeIndexes(indexes);
    active.firstTimestampMs = undefined;
    await firstTimestampMs(active);
    let max = indexes.times.last ?? { timestampMs: -1, offset: baseOffset };
    const range = {
      from: indexes.offsets.last?.position ?? 0,
      to: sizeBytes,
      minOffset: baseOffset,
    };
    end = await scan(
      (position, length) => active.file.read(position, length),
      range,
      (batch) => {
        if (batch.maxTimestampMs > max.timestampMs)
          max = { timestampMs: batch.maxTimestampMs, offset: batch.lastOffset };
        return undefined;
      },
    );
    active.maxTimestamp = max;
  }
  if (end.problem !== undefined || end.position !== sizeBytes) return false;
  assertComplete(log, end.nextOffset, options);
  log.logEndOffset = end.nextOffset;
  await abortedOf(log, active);
  const from = await loadNewestSnapshot(log, log.producers, log.logEndOffset);
  if (from >= log.logEndOffset) return true;
  if (bytes === undefined) {
    await replayProducers(log, log.producers, from, log.logEndOffset);
    return true;
  }
  // The bytes are already in memory, so they are not read again.
  if (from < baseOffset) await replayProducers(log, log.producers, from, baseOffset);
  walk(bytes, 0, baseOffset, viewAt, (batch) => {
    if (batch.baseOffset >= from) log.producers.apply(batch, markerOf(batch, log.ports.decompress));
    return undefined;
  });
  return true;
}

/**
 * The checksum does not cover the offset of a batch, and a file that was cut between two batches looks complete. So the
 * end of the log is compared with the end that was stored by the clean stop.
 */
export function assertComplete(
  log: LogContents,
  endOffset: Offset,
  { recoveryPoint: closedAt }: RecoveryOptions,
): void {
  if (closedAt <= 0 || endOffset === closedAt) return;
  if (endOffset > closedAt && mayHaveGrown(log)) return;
  const { file, sizeBytes } = activeSegment(log);
  throw new LogCorruptError(
    file.name,
    sizeBytes,
    `the log ends at offset ${endOffset}, but ended at ${closedAt} when it was closed (recovery-point-offset-checkpoint)`,
    { end: { epoch: log.epochs.latestEpoch ?? -1, offset: closedAt } },
  );
}
