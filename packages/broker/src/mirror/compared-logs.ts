/**
 * Compares batches of a mirror with those of its source. Either log may have been compacted. Compaction removes
 * records and whole batches, but a batch that remains keeps its offsets, its leader epoch and its producer.
 */
import type { PartitionLog } from '@odradek/log';
import { batchesIn, offset, type BatchView, type RecordView } from '@odradek/protocol';
import type { SourcePage } from './source-reader.ts';

/** One partition, here and at the source. */
export interface ComparedLogs {
  readonly log: PartitionLog;
  readSource(fetchOffset: number, maxBytes: number): Promise<SourcePage>;
  /** See `MirrorSource.offsetAt`. */
  sourceOffsetAt(at: number | 'earliest'): Promise<number>;
  recordsOf(batch: BatchView): Promise<readonly RecordView[]>;
}

/** `unknown`: compaction has left nothing to compare. */
export type Likeness = 'same' | 'different' | 'unknown';

/** Batches of the mirror, beginning with the one that contains `from`. Empty outside of the log. */
export const readOwn = async (
  log: PartitionLog,
  from: number,
  maxBytes: number,
): Promise<readonly BatchView[]> => {
  const below = log.logEndOffset;
  if (from >= below) return [];
  const read = await log.read(offset(from), { maxBytes, atLeastOneBatch: true, below });
  return read.status === 'ok' ? read.records.flatMap((bytes) => [...batchesIn(bytes)]) : [];
};

export const overlap = (a: BatchView, b: BatchView): boolean =>
  a.baseOffset < b.nextOffset && b.baseOffset < a.nextOffset;

/** Whether compaction has removed records between `fetchOffset` and the end of the batches. */
export const hasGap = (batches: readonly BatchView[], fetchOffset: number): boolean =>
  batches.some(
    (batch, at) => batch.baseOffset > (batches[at - 1]?.nextOffset ?? fetchOffset) || isCut(batch),
  );

const isCut = (batch: BatchView): boolean => batch.recordCount <= batch.lastOffsetDelta;

const KEPT_FIELDS = [
  'baseOffset',
  'lastOffsetDelta',
  'leaderEpoch',
  'producerId',
  'producerEpoch',
  'baseSequence',
] as const;

/** Compares two batches whose offsets overlap. */
export const compareBatches = async (
  { recordsOf }: ComparedLogs,
  own: BatchView,
  theirs: BatchView,
): Promise<Likeness> => {
  if (KEPT_FIELDS.some((field) => own[field] !== theirs[field])) return 'different';
  if (own.crc === theirs.crc) return 'same';
  if (![own, theirs].some((it) => isCut(it) || it.hasDeleteHorizon)) return 'different';
  const ownRecords = new Map((await recordsOf(own)).map((it) => [it.offset, it]));
  const common = (await recordsOf(theirs)).filter((it) => ownRecords.has(it.offset));
  if (common.length === 0) return own.maxTimestampMs === theirs.maxTimestampMs ? 'same' : 'unknown';
  return common.every((it) => isSameRecord(it, ownRecords.get(it.offset)!)) ? 'same' : 'different';
};

const isSameRecord = (a: RecordView, b: RecordView): boolean =>
  a.timestampMs === b.timestampMs && isSameBytes(a.key, b.key) && isSameBytes(a.value, b.value);

const isSameBytes = (a: Uint8Array | null, b: Uint8Array | null): boolean =>
  a === null || b === null
    ? a === b
    : a.length === b.length && a.every((byte, at) => byte === b[at]);
