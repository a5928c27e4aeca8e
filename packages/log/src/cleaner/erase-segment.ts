/**
 * Removes the records that deletion marks erase from one segment. All other records keep their bytes and offsets.
 */
import { BatchView, filterBatch, offset, recordsIn } from '@odradek/protocol';
import { firstTimestampMs } from '../indexes.ts';
import {
  DECOMPRESSED_BYTES_MAX,
  ERASURE_MERGE_BYTES_MAX,
  ERASURE_MERGE_SEGMENTS_MIN,
  PATCHED_SPANS_MAX,
  SEGMENT_SPAN_MAX,
} from '../limits.ts';
import { maxSegmentMs } from '../log-config.ts';
import { activeSegment, segmentEnd, segmentIndexOf } from '../log-state.ts';
import type { LogState } from '../log-state.ts';
import { maxTimestampOf } from '../max-timestamp.ts';
import { isHeaderNeeded, unpadded } from '../padded-batch.ts';
import { STOP } from '../scan.ts';
import type { Visit } from '../scan.ts';
import { roll } from '../sealing.ts';
import { largestTimestampMsOf } from '../segment.ts';
import type { Segment } from '../segment.ts';
import { abortedOf } from '../transactions.ts';
import { replaceGroup } from './clean-group.ts';
import { blankResult, type Marks } from './deletion-marks.ts';
import { spansWith } from './owner-index.ts';
import { patchSegment, patchableBytes } from './patch-segment.ts';
import { addSpan, spanAt, walkSegment, type Span } from './round.ts';
import type { Throttle } from './throttle.ts';

export interface Pass {
  readonly log: LogState;
  readonly throttle: Throttle;
  readonly marks: Marks;
  /** -1 if there is none. */
  lastMarkOffset: number;
}

/** Resolves with false if the segment has no such records. */
export async function eraseSegment(pass: Pass, segment: Segment): Promise<boolean> {
  const affected = await affectedIn(pass, segment);
  if (affected !== 'many' && affected.length === 0) return false;
  await seal(pass, segment);
  const group = await groupOf(pass.log, segment);
  const isPatched =
    affected !== 'many' &&
    group.length === 1 &&
    (await patchSegment(
      pass,
      segment,
      affected,
      (it) => new BatchView(remainder(pass, it, true)!),
    ));
  if (!isPatched) await rewrite(pass, group);
  return true;
}

/** The batches with erased records, unless they are too many to be replaced in place. */
async function affectedIn(pass: Pass, segment: Segment): Promise<readonly Span[] | 'many'> {
  const affected: Span[] = [];
  let bytesLeft = patchableBytes(pass.log, segment);
  const areMany = (): boolean => bytesLeft < 0 || affected.length > PATCHED_SPANS_MAX;
  const visit: Visit = (batch, from) => {
    if (isAffected(pass, batch)) {
      addSpan(affected, { from, to: from + batch.sizeBytes });
      bytesLeft -= batch.sizeBytes;
    }
    return areMany() || batch.baseOffset >= pass.lastMarkOffset ? STOP : undefined;
  };
  for (const span of await candidatesIn(pass, segment)) {
    await walkSegment(pass, segment, visit, undefined, span);
    if (areMany()) return 'many';
  }
  return affected;
}

async function candidatesIn(pass: Pass, segment: Segment): Promise<readonly Span[]> {
  const { log, marks, throttle } = pass;
  const found = await spansWith(pass, segment, marks.names);
  const end = segmentEnd(log, segment);
  for (const at of marks.offsets) {
    if (!(at >= segment.baseOffset && at < end)) continue;
    await throttle.step(0);
    found.push(await spanAt(log, segment, offset(at)));
  }
  const spans: Span[] = [];
  for (const span of found.sort((a, b) => a.from - b.from)) addSpan(spans, span);
  return spans;
}

function isAffected({ log, marks, lastMarkOffset }: Pass, batch: BatchView): boolean {
  if (batch.isControl || batch.baseOffset >= lastMarkOffset) return false;
  for (const record of recordsIn(batch, log.ports.decompress, DECOMPRESSED_BYTES_MAX))
    if (marks.erase(record)) return true;
  return false;
}

async function rewrite(pass: Pass, group: readonly Segment[]): Promise<void> {
  const { log, throttle } = pass;
  const end = segmentEnd(log, group.at(-1)!);
  await replaceGroup(pass, group, async (output) => {
    const visit: Visit = (stored) => {
      const batch = unpadded(stored, log.ports);
      const bytes =
        batch !== stored || isAffected(pass, batch)
          ? remainder(pass, batch, isHeaderNeeded(log, batch, end))
          : batch.slice();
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
function remainder(
  { log, marks }: Pass,
  batch: BatchView,
  keepsHeader: boolean,
): Uint8Array | undefined {
  const { decompress, compression, crc32c } = log.ports;
  return filterBatch(unpadded(batch, log.ports), {
    keep(record) {
      if (!marks.erase(record)) return true;
      if (record.value !== null) return false;
      // Without a tombstone, an earlier value of its key would be back.
      blankResult(record);
      return true;
    },
    overwrites: true,
    whenEmpty: keepsHeader ? 'keepHeader' : 'drop',
    crc32c,
    decompress,
    compress: (codec, bytes) => compression.compress(codec, bytes),
    limitBytes: DECOMPRESSED_BYTES_MAX,
  }).bytes;
}
