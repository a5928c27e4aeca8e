/**
 * Checks that the log of the source still holds what a mirror has copied last. Offsets and leader epochs cannot show
 * this: a server that was restored from a backup uses them a second time, for other records.
 */
import type { BatchView } from '@odradek/protocol';
import { compareBatches, overlap, readOwn } from './compared-logs.ts';
import type { ComparedLogs, Likeness } from './compared-logs.ts';

/** More than the last batch is compared, because a producer may have sent that one again after the restore. */
const TAIL_OFFSETS = 16;
const TAIL_BYTES_MAX = 16 * 1024;
/** A larger batch is recognised by its time if possible. A slow link would need a minute for it at each reconnect. */
const DOWNLOADED_BYTES_MAX = 64 * 1024;

/** The result is `same` also if the source has deleted all records that the mirror has. */
export const checkTail = async (logs: ComparedLogs): Promise<Likeness> => {
  const { logStartOffset, logEndOffset } = logs.log;
  if (logStartOffset === logEndOffset) return 'same';
  const tail = await tailOf(logs);
  const last = tail.at(-1);
  if (last === undefined) return 'unknown';
  if (last.sizeBytes > DOWNLOADED_BYTES_MAX && (await hasSameTime(logs, last))) return 'same';
  const tailBytes = tail.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  let likeness: Likeness = 'unknown';
  for (let next = Math.max(logStartOffset, tail[0]!.baseOffset); next < logEndOffset;) {
    const { batches, isOutOfRange, highWatermark } = await logs.readSource(next, tailBytes);
    if (isOutOfRange) {
      const sourceStart = await logs.sourceOffsetAt('earliest');
      if (sourceStart <= next) return 'different';
      if (sourceStart >= logEndOffset) return 'same';
      next = sourceStart;
      continue;
    }
    if (highWatermark < logEndOffset) return 'different';
    for (const theirs of batches)
      for (const own of tail.filter((it) => overlap(it, theirs))) {
        const found = await compareBatches(logs, own, theirs);
        if (found === 'different') return found;
        if (own === last) likeness = found;
      }
    next = batches.at(-1)!.nextOffset;
  }
  return likeness;
};

const tailOf = async ({ log }: ComparedLogs): Promise<readonly BatchView[]> => {
  const { logStartOffset, logEndOffset } = log;
  const from = Math.max(logStartOffset, logEndOffset - TAIL_OFFSETS);
  const several = await readOwn(log, from, TAIL_BYTES_MAX);
  return several.at(-1)?.nextOffset === logEndOffset ? several : readOwn(log, logEndOffset - 1, 1);
};

/** Whether the newest record of the mirror is in this batch, and has the same offset and time at the source. */
const hasSameTime = async (logs: ComparedLogs, last: BatchView): Promise<boolean> => {
  const { maxTimestampMs, baseOffset, nextOffset } = last;
  if (maxTimestampMs < 0) return false;
  const own = await logs.log.offsetForTimestamp(maxTimestampMs, nextOffset);
  if (own === undefined || own.offset < baseOffset) return false;
  const [sameOrLater, later] = await Promise.all([
    logs.sourceOffsetAt(maxTimestampMs),
    logs.sourceOffsetAt(maxTimestampMs + 1),
  ]);
  return sameOrLater === own.offset && later >= nextOffset;
};
