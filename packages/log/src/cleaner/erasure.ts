/**
 * Removes the records that deletion marks erase (deletion-marks.ts) from the files of a log. A pass has four steps:
 *
 * 1. Collect the marks between the checkpoint and the high watermark. Without marks the pass ends here.
 * 2. Delete the files that wait for their delayed deletion.
 * 3. Remove the erased records from the segments below the last mark (erase-segment.ts).
 * 4. Store the new checkpoint.
 *
 * Steps 1 and 3 read only what the owner index (owner-index.ts) does not rule out.
 * The steps can be repeated, so after a crash the next pass simply begins at the old checkpoint.
 */
import { offset, recordsIn } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { saveErasedOffset } from '../erasure-checkpoint.ts';
import { LogCorruptError } from '../errors.ts';
import {
  DECOMPRESSED_BYTES_MAX,
  ERASURE_CHECKPOINT_BYTES,
  ERASURE_DELAY_MS,
  ERASURE_MAP_BYTES_MAX,
  OWNER_CHUNK_LOG_BYTES,
  OWNER_STEP_BYTES,
} from '../limits.ts';
import { segmentIndexOf } from '../log-state.ts';
import type { LogState } from '../log-state.ts';
import { STOP } from '../scan.ts';
import type { Visit } from '../scan.ts';
import type { Segment } from '../segment.ts';
import { MARKS_HASH, Marks, isDeletionMark } from './deletion-marks.ts';
import { eraseSegment } from './erase-segment.ts';
import type { Pass } from './erase-segment.ts';
import { KeyOffsets } from './key-offsets.ts';
import { WantedNames } from './owner-chunk.ts';
import { extendOwnerIndex, spansWith } from './owner-index.ts';
import { spanAt, walkSegment } from './round.ts';
import { Interrupted, Throttle } from './throttle.ts';

export interface ErasureOptions {
  /** Memory for the marks of one pass. The marks that do not fit are left for the next pass. */
  readonly mapBytesMax?: number;
}

export interface ErasureOutcome {
  /** All marks below the high watermark have had their effect. */
  readonly isComplete: boolean;
  /** Without the wait for other work. */
  readonly tookMs: number;
}

/** Runs one pass. The logs of a broker take turns, so there is only one map of marks at a time. */
export function erase(log: LogState, options: ErasureOptions = {}): Promise<ErasureOutcome> {
  const { clock, resources } = log.ports;
  return resources.erasures.run(() =>
    log.maintenance.run(async () => {
      const startMs = clock.monotonicMs();
      try {
        if (log.config.erases === true && log.erasedOffset < log.highWatermark)
          await runPass(log, options);
        if (log.isOwnerIndexDue) await extendIndexes(log);
      } catch (error) {
        if (!(error instanceof Interrupted)) throw error;
      }
      const isComplete = log.erasedOffset >= log.highWatermark;
      return { isComplete, tookMs: clock.monotonicMs() - startMs };
    }),
  );
}

/** Only so long that marks, of other logs too, hardly wait for the first index of a large log. */
async function extendIndexes(log: LogState): Promise<void> {
  const { clock, logger } = log.ports;

  const untilMs = clock.monotonicMs() + ERASURE_DELAY_MS;
  const isLate = (): boolean => clock.monotonicMs() > untilMs;
  log.isOwnerIndexDue = false;
  for (const segment of log.segments.filter((it) => !it.isUnindexable))
    try {
      if (!isLate())
        await extendOwnerIndex({ log, throttle: throttleOf(log, segment) }, segment, isLate);
    } catch (error) {
      if (!(error instanceof LogCorruptError)) throw error;
      segment.isUnindexable = true;
      logger.error('a damaged segment cannot be indexed for erasure', {
        folder: log.folder,
        error,
      });
    }
  log.isOwnerIndexDue ||= isLate();
}

/** While the index keeps up with a log in use, it grows in such small steps that deliveries do not wait for it. */
const throttleOf = (log: LogState, { isSealed, sizeBytes, ownersEnd = 0 }: Segment): Throttle =>
  !isSealed && sizeBytes - ownersEnd < 2 * OWNER_CHUNK_LOG_BYTES
    ? new Throttle(log, OWNER_CHUNK_LOG_BYTES, OWNER_STEP_BYTES)
    : new Throttle(log, Infinity);

async function runPass(
  log: LogState,
  { mapBytesMax = ERASURE_MAP_BYTES_MAX }: ErasureOptions,
): Promise<void> {
  const throttle = new Throttle(log, Infinity);
  throttle.assertNotInterrupted();
  const marks = new Marks(new KeyOffsets(mapBytesMax, log.ports.random.uint32()));
  const pass: Pass = { log, throttle, marks, lastMarkOffset: -1 };
  // Retention may have removed a segment before its marks were read.
  const mayMissMarks = log.erasedOffset < log.segments[0]!.baseOffset;
  const end = await collectMarks(pass);
  if (marks.size > 0 || mayMissMarks) await log.background.run(() => log.deletions.finish(log));
  let segments = 0;
  for (const segment of log.segments.filter((it) => it.baseOffset < pass.lastMarkOffset))
    if (await eraseSegment(pass, segment)) segments++;
  if (marks.size > 0 || mayMissMarks || log.bytesSinceErasureSaved >= ERASURE_CHECKPOINT_BYTES) {
    await log.writer.flush();
    await saveErasedOffset(log, end);
    log.bytesSinceErasureSaved = 0;
  }
  log.erasedOffset = end;
  if (segments > 0)
    log.ports.logger.info('erased records', { folder: log.folder, marks: marks.size, segments });
}

/** Returns the offset below which all marks are in the map: the high watermark, unless the map is full earlier. */
async function collectMarks(pass: Pass): Promise<Offset> {
  const { log, marks } = pass;
  const from = log.erasedOffset;
  let end = log.highWatermark;
  const visit: Visit = (batch) => {
    if (batch.baseOffset >= end) return STOP;
    log.bytesSinceErasureSaved += batch.sizeBytes;
    if (batch.isTransactional || batch.isControl) return undefined;
    for (const record of recordsIn(batch, log.ports.decompress, DECOMPRESSED_BYTES_MAX)) {
      if (
        record.offset < from ||
        record.offset >= end ||
        !isDeletionMark(log.folder, batch, record)
      )
        continue;
      if (marks.add(record)) pass.lastMarkOffset = record.offset;
      else end = record.offset;
    }
    return undefined;
  };
  for (const segment of log.segments.slice(Math.max(0, segmentIndexOf(log.segments, from)))) {
    if (segment.baseOffset >= end) break;
    const position = segment.baseOffset < from ? (await spanAt(log, segment, from)).from : 0;
    for (const span of await spansWith(pass, segment, new WantedNames().add(MARKS_HASH), position))
      await walkSegment(pass, segment, visit, undefined, span);
  }
  return offset(end);
}
