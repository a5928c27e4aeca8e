/** Scans a log after an unclean shutdown. If the log ends with an incomplete write, the scan removes that write. */
import { isCrcValid, offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { endOf, damageReason } from './damage.ts';
import { removeSegment } from './delayed-deletion.ts';
import { LogCorruptError, asError } from './errors.ts';
import type { LogEnd } from './errors.ts';
import { indexesOf, saveIndexes } from './indexes.ts';
import { activeSegment, segmentIndexOf } from './log-state.ts';
import type { LogContents } from './log-state.ts';
import { INCOMPLETE, segmentFile } from './names.ts';
import { loadNewestSnapshot, markerOf, replayProducers } from './producer-replay.ts';
import { saveSnapshot, snapshotOf } from './sealing.ts';
import { scan } from './scan.ts';
import type { Visit, WalkEnd } from './scan.ts';
import type { Segment } from './segment.ts';
import type { RecoveryOptions } from './recovery-options.ts';

/** A broker with thousands of logs would bury its warnings under these messages. */
const SCANS_REPORTED_MAX = 100;

export async function recoverSegments(log: LogContents, options: RecoveryOptions): Promise<void> {
  const { logger, resources } = log.ports;
  let firstIndex = Math.max(
    0,
    segmentIndexOf(
      log.segments,
      options.cleanShutdown ? activeSegment(log).baseOffset : options.recoveryPoint,
    ),
  );
  // The recovery point may be the start of a segment that was rolled just before the stop. Sealing the previous segment
  // ends with the snapshot at this offset. So without that snapshot the previous segment must be scanned, too.
  if (firstIndex > 0 && !log.snapshots.has(log.segments[firstIndex]!.baseOffset)) firstIndex--;
  const first = log.segments[firstIndex]!;
  const before = log.segments[firstIndex - 1];
  // The snapshot may also come from a clean stop, which does not flush all indexes. So they are checked here.
  if (before !== undefined && before.sizeBytes > 0) await indexesOf(log, before);
  const from = await loadNewestSnapshot(log, log.producers, first.baseOffset);
  if (from < first.baseOffset) await replayProducers(log, log.producers, from, first.baseOffset);
  log.producers.endOffset = first.baseOffset;
  const seen = { epoch: -1 };
  for (let n = firstIndex; n < log.segments.length; n++) {
    const segment = log.segments[n]!;
    await dropSnapshotsWithin(log, segment.baseOffset, log.segments[n + 1]?.baseOffset);
    const sizeBytes = segment.sizeBytes;
    const nextBase = log.segments[n + 1]?.baseOffset;
    const end = await scanSegment(log, segment, nextBase, seen, options.leaderEpochMax);
    log.logEndOffset = end.nextOffset;
    if (end.problem !== undefined) {
      segment.sizeBytes = sizeBytes;
      await cutTornEnd(log, n, end, options);
    }
    // A killed process may have left records in the page cache. A log that ends at its recovery point has none.
    const isFlushed =
      end.problem === undefined &&
      n === firstIndex &&
      segment === activeSegment(log) &&
      end.nextOffset === options.recoveryPoint;
    if (!isFlushed) await segment.file.sync();
    segment.isVerified = true;
    if (segment === activeSegment(log)) break;
    segment.completeTimeIndex();
    await saveIndexes(log, segment);
    segment.isSealed = true;
    log.ports.resources.indexes.used(segment);
    log.producers.endOffset = log.segments[n + 1]!.baseOffset;
    await saveSnapshot(log, snapshotOf(log));
  }
  const level = ++resources.scannedLogs <= SCANS_REPORTED_MAX ? 'info' : 'debug';
  logger[level]('scanned the log after an unclean stop', {
    folder: log.folder,
    fromOffset: first.baseOffset,
    logEndOffset: log.logEndOffset,
  });
}

/** Snapshots in the scanned range may contain records that are now cut off. */
async function dropSnapshotsWithin(
  log: LogContents,
  from: Offset,
  to: Offset | undefined,
): Promise<void> {
  for (const at of log.snapshots) {
    if (at <= from || (to !== undefined && at > to)) continue;
    await log.ports.volume.remove(segmentFile(log.folder, at, '.snapshot'));
    log.snapshots.delete(at);
  }
}

/** Kafka's indexes store offsets in 32 bits, relative to the base offset of the segment. */
const SEGMENT_OFFSETS_MAX = 2 ** 31 - 1;

function scanSegment(
  log: LogContents,
  segment: Segment,
  nextBase: Offset | undefined,
  /** The highest epoch so far. */
  seen: { epoch: number },
  leaderEpochMax: number,
): Promise<WalkEnd> {
  const { crc32c, decompress } = log.ports;
  const to = segment.sizeBytes;
  segment.beginIndexes();
  segment.aborted = [];
  segment.isSealed = false;
  const visit: Visit = (batch, position) => {
    if (!isCrcValid(batch, crc32c)) return 'a batch does not match its checksum';
    // The checksum does not cover the offset. But a segment contains only offsets that fit into its indexes.
    if (batch.lastOffset - segment.baseOffset > SEGMENT_OFFSETS_MAX)
      return `a batch with offset ${batch.baseOffset} is in the segment with base offset ${segment.baseOffset}`;
    if (nextBase !== undefined && batch.lastOffset >= nextBase)
      return `a batch extends into the next segment, which begins at offset ${nextBase}`;
    const epoch = batch.leaderEpoch;
    // The checksum does not cover the epoch. But epochs never decrease in a log.
    if (epoch >= 0 && epoch < seen.epoch)
      return `a batch with epoch ${epoch} follows one with epoch ${seen.epoch}`;
    if (epoch > leaderEpochMax)
      return `a batch has epoch ${epoch}, but the latest leader epoch is ${leaderEpochMax}`;
    seen.epoch = Math.max(epoch, seen.epoch);
    try {
      const completed = log.producers.apply(batch, markerOf(batch, decompress));
      if (completed?.isAborted === true)
        segment.aborted!.push(log.producers.abortedEntry(completed));
    } catch (error) {
      return asError(error).message;
    }
    segment.noteBatch(batch, position, log.config);
    if (epoch >= 0 && epoch > (log.epochs.latestEpoch ?? -1))
      log.epochs.assign(epoch, batch.baseOffset);
    return undefined;
  };
  return scan(
    (position, length) => segment.file.read(position, length),
    { from: 0, to, minOffset: segment.baseOffset },
    visit,
  );
}

/** Cuts a torn end, including all later segments. If the end is not torn, throws LogCorruptError and cuts nothing. */
async function cutTornEnd(
  log: LogContents,
  n: number,
  end: WalkEnd,
  options: RecoveryOptions,
): Promise<void> {
  const segment = log.segments[n]!;
  const later = log.segments.slice(n + 1);
  // After a clean stop nothing can be torn.
  const recoveryPoint = options.cleanShutdown
    ? offset(Number.MAX_SAFE_INTEGER)
    : options.recoveryPoint;
  const damage = {
    segment,
    position: end.position,
    offset: end.nextOffset,
    later: later.filter((next) => next.sizeBytes > 0),
  };
  const why = await damageReason(damage, {
    recoveryPoint,
    isPowerLoss: options.powerLoss,
    config: log.config,
    crc32c: log.ports.crc32c,
  });
  if (why !== undefined)
    throw new LogCorruptError(segment.file.name, end.position, `${end.problem}, and ${why}`, {
      end: await endOfDamagedLog(log, segment, end.position),
    });
  await markIncomplete(log);
  log.ports.logger.warn('cut the end of the log, which was torn by the stop', {
    file: segment.file.name,
    position: end.position,
    cutBytes: segment.sizeBytes - end.position,
    problem: end.problem,
  });
  // The latest segment is removed first, because a crash must never leave a gap in the log.
  for (const next of later.reverse()) await removeSegmentFiles(log, next);
  await segment.file.sync();
  await segment.file.truncate(end.position);
  segment.sizeBytes = end.position;
  log.segments = log.segments.slice(0, n + 1);
}

/** Stores that the log may lack records. Call this before the cut, so that later starts know it even after a crash. */
export async function markIncomplete(log: LogContents): Promise<void> {
  if (!log.isIncomplete)
    await log.ports.volume.replace(`${log.folder}/${INCOMPLETE}`, new Uint8Array(0));
  log.isIncomplete = true;
}

/** Returns where a damaged log ends. The last segment shows it, wherever the damage is. */
async function endOfDamagedLog(
  log: LogContents,
  damaged: Segment,
  position: number,
): Promise<LogEnd | undefined> {
  const last = log.segments.findLast((it) => it.sizeBytes > 0)!;
  return endOf(last, last === damaged ? position : 0, log.ports.crc32c);
}

export async function removeSegmentFiles(log: LogContents, segment: Segment): Promise<void> {
  await removeSegment(log, segment);
  log.snapshots.delete(segment.baseOffset);
}
