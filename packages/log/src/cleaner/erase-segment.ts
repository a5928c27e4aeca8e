/**
 * Rewrites one segment without the records that deletion marks erase. All other records keep their bytes and offsets.
 */
import { filterBatch, recordsIn } from '@odradek/protocol';
import type { BatchView, Offset } from '@odradek/protocol';
import { firstTimestampMs } from '../indexes.ts';
import {
  DECOMPRESSED_BYTES_MAX,
  ERASURE_MERGE_BYTES_MAX,
  ERASURE_MERGE_SEGMENTS_MIN,
  SEGMENT_SPAN_MAX,
} from '../limits.ts';
import { maxSegmentMs } from '../log-config.ts';
import { activeSegment, segmentEnd, segmentIndexOf } from '../log-state.ts';
import type { LogState } from '../log-state.ts';
import { maxTimestampOf } from '../max-timestamp.ts';
import { STOP } from '../scan.ts';
import type { Visit } from '../scan.ts';
import { roll } from '../sealing.ts';
import { largestTimestampMsOf } from '../segment.ts';
import type { Segment } from '../segment.ts';
import { abortedOf } from '../transactions.ts';
import { replaceGroup } from './clean-group.ts';
import { blankResult, type Marks } from './deletion-marks.ts';
import { walkSegment } from './round.ts';
import type { Throttle } from './throttle.ts';

export interface Pass {
  readonly log: LogState;
  readonly throttle: Throttle;
  readonly marks: Marks;
  /** -1 if there is none. */
  lastMarkOffset: number;
}

export async function hasErasedRecords(pass: Pass, segment: Segment): Promise<boolean> {
  let isFound = false;
  await walkSegment(pass, segment, (batch) => {
    isFound = isAffected(pass, batch);
    return isFound || batch.baseOffset >= pass.lastMarkOffset ? STOP : undefined;
  });
  return isFound;
}

function isAffected({ log, marks, lastMarkOffset }: Pass, batch: BatchView): boolean {
  if (batch.isControl || batch.baseOffset >= lastMarkOffset) return false;
  for (const record of recordsIn(batch, log.ports.decompress, DECOMPRESSED_BYTES_MAX))
    if (marks.erase(record)) return true;
  return false;
}

export async function eraseSegment(pass: Pass, segment: Segment): Promise<void> {
  const { log, throttle } = pass;
  await seal(pass, segment);
  const group = await groupOf(log, segment);
  const end = segmentEnd(log, segment);
  await replaceGroup(pass, group, async (output) => {
    const visit: Visit = (batch) => {
      const bytes = isAffected(pass, batch) ? remainder(pass, batch, end) : batch.slice();
      if (bytes !== undefined) output.add(bytes);
      return undefined;
    };
    const aborted = [];
    for (const one of group) {
      throttle.assertNotInterrupted();
      aborted.push(await abortedOf(log, one));
      await walkSegment(pass, one, visit, () => output.drain());
    }
    return aborted.flat();
  });
}

async function seal({ log, throttle }: Pass, segment: Segment): Promise<void> {
  if (segment.isSealed) return;
  throttle.assertNotInterrupted();
  if (segment === activeSegment(log)) {
    const fresh = roll(log, log.logEndOffset);
    await log.writer.job(() => fresh.file.sync());
  }
  await log.writer.flush();
  await log.background.idle();
  throttle.assertNotInterrupted();
}

/**
 * Each pass may roll the log. So that frequent deletions do not leave ever more tiny segments, a log with many segments
 * joins a small one with its predecessor, if the two would not have been separated otherwise.
 */
async function groupOf(log: LogState, segment: Segment): Promise<readonly Segment[]> {
  const { segments, config } = log;
  const before = segments[segmentIndexOf(segments, segment.baseOffset) - 1];
  if (
    before === undefined ||
    segments.length < ERASURE_MERGE_SEGMENTS_MIN ||
    before.sizeBytes + segment.sizeBytes > Math.min(ERASURE_MERGE_BYTES_MAX, config.segmentBytes) ||
    segmentEnd(log, segment) - before.baseOffset > SEGMENT_SPAN_MAX
  )
    return [segment];
  await maxTimestampOf(log, segment);
  const spanMs = largestTimestampMsOf(segment) - (await firstTimestampMs(before));
  return spanMs > maxSegmentMs(config) ? [segment] : [before, segment];
}

/** Undefined if nothing remains of the batch. */
function remainder({ log, marks }: Pass, batch: BatchView, end: Offset): Uint8Array | undefined {
  const { decompress, compression, crc32c } = log.ports;
  return filterBatch(batch, {
    keep(record) {
      if (!marks.erase(record)) return true;
      if (record.value !== null) return false;
      // Without a tombstone, an earlier value of its key would be back.
      blankResult(record);
      return true;
    },
    overwrites: true,
    whenEmpty: batch.nextOffset === end || isHeaderNeeded(log, batch) ? 'keepHeader' : 'drop',
    crc32c,
    decompress,
    compress: (codec, bytes) => compression.compress(codec, bytes),
    limitBytes: DECOMPRESSED_BYTES_MAX,
  }).bytes;
}

/**
 * Recovery and new replicas learn from headers where transactions and leader epochs begin, and the sequence numbers.
 */
function isHeaderNeeded({ producers, epochs }: LogState, batch: BatchView): boolean {
  const { isTransactional, producerId, lastOffset, baseOffset, leaderEpoch } = batch;
  return (
    isTransactional ||
    producers.get(producerId)?.batches.some((it) => it.lastOffset === lastOffset) === true ||
    epochs.entries.some((it) => it.epoch === leaderEpoch && it.startOffset >= baseOffset)
  );
}
