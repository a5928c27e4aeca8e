/**
 * Opens a log from its files, and recovers the log after a crash. After a clean stop, the files are trusted, and almost
 * nothing is read. After any other stop, the log is scanned from the recovery point (the offset up to which it is known
 * to be flushed) to the end. If the recovery itself is interrupted, the whole recovery is repeated the next time the
 * log is opened.
 */
import { MalformedBatch, offset } from '@odradek/protocol';
import type { Offset, Uuid } from '@odradek/protocol';
import { decodePartitionMetadata, encodePartitionMetadata } from './checkpoints.ts';
import { finishSwap } from './cleaner/swap.ts';
import { loadErasedOffset } from './erasure-checkpoint.ts';
import { InconsistentTopicIdError, LogCorruptError } from './errors.ts';
import { rebuildIndexes } from './indexes.ts';
import type { LogConfig } from './log-config.ts';
import { activeSegment, newSegment } from './log-state.ts';
import type { LogContents, LogHost } from './log-state.ts';
import { ERASURE_SUFFIXES, PARTITION_METADATA, segmentFile, sortedFiles } from './names.ts';
import type { FolderFiles, SegmentFiles } from './names.ts';
import { ProducerStates } from './producer-state.ts';
import type { RecoveryOptions } from './recovery-options.ts';
import { extendEpochsToStart, readEpochs, rebuildEpochs } from './epoch-recovery.ts';
import { openCleanly, assertComplete } from './clean-start.ts';
import { recoverSegments, markIncomplete, removeSegmentFiles } from './recovery-scan.ts';

export async function recover(
  ports: LogHost,
  folder: string,
  config: LogConfig,
  options: RecoveryOptions,
): Promise<LogContents> {
  const { volume } = ports;
  let files = sortedFiles(folder, options.files ?? (await volume.list(`${folder}/`)));
  if (!options.isFolderDeferred) await checkTopicId(ports, folder, files, options.topicId);
  if (await finishSwap(ports, folder, files))
    files = sortedFiles(folder, await volume.list(`${folder}/`));
  const log: LogContents = {
    ports,
    folder,
    config,
    segments: [],
    epochs: await readEpochs(ports, folder, files),
    producers: new ProducerStates(offset(0)),
    snapshots: new Set(files.snapshots),
    logStartOffset: options.logStartOffset,
    logEndOffset: options.logStartOffset,
    isIncomplete: files.isIncomplete,
    erasedOffset: offset(0),
  };
  try {
    await loadSegments(log, files, options);
    if (files.hasErasureCheckpoint) await loadErasedOffset(log);
  } catch (error) {
    // Open files would prevent the deletion of a log that cannot be read.
    for (const segment of log.segments) await segment.file.retire().catch(() => {});
    throw error;
  }
  return log;
}

/**
 * The scan after a crash begins with the segment that contains the recovery point. The scan verifies the checksum of
 * every batch, and rebuilds the indexes and the producer state. If the last write is incomplete, its remains are
 * removed. If other bytes are damaged, nothing is removed, and the log does not open (damage.ts).
 */
async function loadSegments(
  log: LogContents,
  files: FolderFiles,
  options: RecoveryOptions,
): Promise<void> {
  await findSegments(log, files);
  const hasEpochs = log.epochs.latestEpoch !== undefined;
  if (log.segments.length === 0) beginAt(log, log.logStartOffset);
  else if (!options.cleanShutdown) await recoverSegments(log, options);
  else if (!(await openCleanly(log, options).catch(falseIfMalformed))) {
    await recoverSegments(log, options);
    assertComplete(log, log.logEndOffset, options);
  }
  if (!hasEpochs) await rebuildEpochs(log);
  await completeIndexes(log, files);
  await reconcileBounds(log, options);
}

/** A clean start verifies no checksums. If it finds a damaged record, the scan finds the place. */
function falseIfMalformed(error: unknown): false {
  if (error instanceof MalformedBatch) return false;
  throw error;
}

async function checkTopicId(
  { volume }: LogHost,
  folder: string,
  files: FolderFiles,
  topicId: Uuid,
): Promise<void> {
  const name = `${folder}/${PARTITION_METADATA}`;
  const bytes = files.hasMetadata ? await volume.readSmall(name) : undefined;
  if (bytes === undefined) return volume.replace(name, encodePartitionMetadata(topicId));
  const found = decodePartitionMetadata(bytes);
  if (found === undefined) throw new LogCorruptError(name, 0, 'it contains no valid topic id');
  if (found !== topicId) throw new InconsistentTopicIdError(folder, found, topicId);
}

/** Kafka's tools expect index files for each sealed segment. An interrupted truncation may have removed some. */
async function completeIndexes(log: LogContents, files: FolderFiles): Promise<void> {
  const missing = new Set(
    files.segments
      .filter(({ index, timeIndex }) => index === undefined || timeIndex === undefined)
      .map(({ baseOffset }) => baseOffset),
  );
  for (const segment of log.segments) {
    if (
      segment.isSealed &&
      segment.sizeBytes > 0 &&
      segment.indexes === undefined &&
      missing.has(segment.baseOffset)
    )
      await rebuildIndexes(log, segment);
  }
}

async function findSegments(log: LogContents, files: FolderFiles): Promise<void> {
  for (const found of files.segments) {
    if (found.log === undefined) await removeOrphans(log, found);
    else {
      const segment = newSegment(log, {
        baseOffset: found.baseOffset,
        sizeBytes: found.log,
        hasTxnIndex: found.txnIndex !== undefined,
      });
      segment.isSealed = true;
      segment.isVerified = false;
      log.segments.push(segment);
    }
  }
  const active = log.segments.at(-1);
  if (active !== undefined) active.isSealed = false;
}

async function removeOrphans(
  { ports, folder }: LogContents,
  { baseOffset, index, timeIndex, txnIndex, hasErasureFiles }: SegmentFiles,
): Promise<void> {
  if (hasErasureFiles)
    for (const suffix of ERASURE_SUFFIXES)
      await ports.volume.remove(segmentFile(folder, baseOffset, suffix));
  if (index !== undefined) await ports.volume.remove(segmentFile(folder, baseOffset, '.index'));
  if (timeIndex !== undefined)
    await ports.volume.remove(segmentFile(folder, baseOffset, '.timeindex'));
  if (txnIndex !== undefined)
    await ports.volume.remove(segmentFile(folder, baseOffset, '.txnindex'));
}

function beginAt(log: LogContents, baseOffset: Offset): void {
  const segment = newSegment(log, { baseOffset });
  segment.beginIndexes();
  log.segments = [segment];
  log.logEndOffset = baseOffset;
  log.producers.clear(baseOffset);
}

/** The start offset only moves over flushed records. So the stored start offset is wrong, not the log. */
function startAfterEndError(log: LogContents): LogCorruptError {
  const { file, sizeBytes } = activeSegment(log);
  return new LogCorruptError(
    file.name,
    sizeBytes,
    `the log ends at offset ${log.logEndOffset}, but starts at offset ${log.logStartOffset} according to log-start-offset-checkpoint`,
  );
}

/** Makes start offset, end offset, epochs and snapshots consistent. */
async function reconcileBounds(log: LogContents, { powerLoss }: RecoveryOptions): Promise<void> {
  if (log.logEndOffset < log.logStartOffset) {
    if (powerLoss === false || log.config.flushMessages <= 1) throw startAfterEndError(log);
    // With a large flush.messages, the end of the log was lost after the start offset had moved. None of the remaining
    // records may be read.
    await markIncomplete(log);
    log.ports.logger.warn(
      'the log ends before its start offset; all remaining records are removed',
      {
        folder: log.folder,
        logEndOffset: log.logEndOffset,
        logStartOffset: log.logStartOffset,
      },
    );
    for (const segment of [...log.segments].reverse()) await removeSegmentFiles(log, segment);
    log.epochs.clear();
    beginAt(log, log.logStartOffset);
  }
  log.logStartOffset = offset(Math.max(log.logStartOffset, log.segments[0]!.baseOffset));
  await extendEpochsToStart(log);
  log.epochs.truncateFromEnd(log.logEndOffset);
  log.epochs.truncateFromStart(log.logStartOffset);
  const bases = new Set(log.segments.map((segment) => segment.baseOffset));
  const newest = Math.max(...log.snapshots, -1);
  for (const at of log.snapshots) {
    if (at <= log.logEndOffset && (bases.has(at) || at === newest)) continue;
    await log.ports.volume.remove(segmentFile(log.folder, at, '.snapshot'));
    log.snapshots.delete(at);
  }
}
