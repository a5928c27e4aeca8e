/**
 * One segment of a log: a file of consecutive batches, together with its indexes. Only the log's last segment, the
 * active one, grows. A newly appended batch is included in the segment's size and indexes at once, even while it is
 * still in memory (tail.ts) and waiting to be written to the file (writer.ts).
 */
import type { BatchView, Offset } from '@odradek/protocol';
import { NEVER } from './log-config.ts';
import type { AppendRules, LogConfig } from './log-config.ts';
import { SEGMENT_SPAN_MAX } from './limits.ts';
import { OFFSET_ENTRY_BYTES, OffsetIndex } from './offset-index.ts';
import type { LogFile } from './open-files.ts';
import { TIME_ENTRY_BYTES, TimeIndex } from './time-index.ts';
import type { TimestampOffset } from './time-index.ts';
import type { AbortedTransaction } from './transaction-index.ts';

export interface SegmentIndexes {
  readonly offsets: OffsetIndex;
  readonly times: TimeIndex;
}

export interface SegmentOptions {
  readonly baseOffset: Offset;
  readonly file: LogFile;
  readonly sizeBytes?: number;
  /** When the segment was created or found. Used instead of a timestamp if its records have none. */
  readonly createdMs: number;
  readonly rollJitterMs?: number;
  /** A .txnindex file exists. */
  readonly hasTxnIndex?: boolean;
}

export class Segment {
  readonly baseOffset: Offset;
  /** Changes only when compaction replaces the file. */
  file: LogFile;
  sizeBytes: number;
  readonly createdMs: number;
  /** Undefined if they are not in memory (indexes.ts loads them). Those of the active segment are always in memory. */
  indexes: SegmentIndexes | undefined;
  /** Ordered by marker. Undefined if they were not yet loaded from disk. */
  aborted: AbortedTransaction[] | undefined;
  /**
   * Maximum timestamp of the first batch, from which segment.ms counts. Undefined if it is unknown or there is no
   * batch.
   */
  firstTimestampMs: number | undefined;
  /** The largest timestamp, with the last offset of the first batch that has it. Undefined if it is unknown. */
  maxTimestamp: TimestampOffset | undefined;
  /** The segment was rolled, and its derived files are on disk. */
  isSealed = false;
  /** All bytes of the segment were written, or their checksums verified, since the log was opened. */
  isVerified = true;
  /** The owner index covers the bytes below. Undefined until it has been compared with the segment. */
  ownersEnd: number | undefined;
  /** Damage has stopped the owner index, and was reported. */
  isUnindexable = false;
  /** The offsets of the last long run of fillers that a read has passed over, in that generation of the log. */
  gap: { readonly from: Offset; readonly to: Offset; readonly generation: number } | undefined;
  readonly #rollJitterMs: number;
  #bytesSinceIndexEntry = 0;

  constructor(options: SegmentOptions) {
    this.baseOffset = options.baseOffset;
    this.file = options.file;
    this.sizeBytes = options.sizeBytes ?? 0;
    this.createdMs = options.createdMs;
    this.#rollJitterMs = options.rollJitterMs ?? 0;
    this.aborted = options.hasTxnIndex === true ? undefined : [];
    this.maxTimestamp =
      this.sizeBytes === 0 ? { timestampMs: -1, offset: this.baseOffset } : undefined;
  }

  /** Size of the indexes in memory. */
  get indexBytes(): number {
    return this.indexes === undefined
      ? 0
      : this.indexes.offsets.sizeBytes + this.indexes.times.sizeBytes;
  }

  dropIndexes(): void {
    this.indexes = undefined;
  }

  /** Starts empty indexes for a new segment, or for one whose batches are all passed to `noteBatch` again. */
  beginIndexes(): void {
    this.indexes = {
      offsets: new OffsetIndex(this.baseOffset),
      times: new TimeIndex(this.baseOffset),
    };
    this.maxTimestamp = { timestampMs: -1, offset: this.baseOffset };
    this.firstTimestampMs = undefined;
    this.#bytesSinceIndexEntry = 0;
  }

  /** Uses indexes that were read from disk for a segment that continues to grow. */
  resumeIndexes(indexes: SegmentIndexes): void {
    this.indexes = indexes;
    this.#bytesSinceIndexEntry = this.sizeBytes - (indexes.offsets.last?.position ?? 0);
  }

  /** Uses indexes that were rebuilt from all bytes of this segment. */
  adoptIndexes(rebuilt: Segment): void {
    this.indexes = rebuilt.indexes;
    this.maxTimestamp = rebuilt.maxTimestamp;
    this.firstTimestampMs = rebuilt.firstTimestampMs;
    this.#bytesSinceIndexEntry = rebuilt.#bytesSinceIndexEntry;
  }

  /**
   * Adds a batch at `position` to the indexes. As in Kafka, a batch gets an index entry if more than
   * index.interval.bytes precede it since the last entry. The entry has its position and last offset.
   */
  noteBatch(batch: BatchView, position: number, config: LogConfig): void {
    const indexes = this.indexes!;
    const timestampMs = batch.maxTimestampMs;
    const { lastOffset, sizeBytes } = batch;
    if (timestampMs > this.maxTimestamp!.timestampMs)
      this.maxTimestamp = { timestampMs, offset: lastOffset };
    this.firstTimestampMs ??= timestampMs;
    if (this.#bytesSinceIndexEntry > config.indexIntervalBytes) {
      indexes.offsets.append(lastOffset, position);
      indexes.times.append(this.maxTimestamp!.timestampMs, this.maxTimestamp!.offset);
      this.#bytesSinceIndexEntry = 0;
    }
    this.#bytesSinceIndexEntry += sizeBytes;
    this.sizeBytes = position + sizeBytes;
  }

  /** Adds the maximum timestamp of the segment as the last time entry. No batch can follow. */
  completeTimeIndex(): void {
    const max = this.maxTimestamp;
    if (max !== undefined) this.indexes?.times.append(max.timestampMs, max.offset);
  }

  /** Returns true if the next batch must start a new segment. */
  mustRoll(
    batchBytes: number,
    lastOffset: number,
    maxTimestampMs: number,
    nowMs: number,
    { config, rules }: { readonly config: LogConfig; readonly rules: AppendRules },
  ): boolean {
    if (
      this.sizeBytes > SEGMENT_SPAN_MAX - batchBytes ||
      lastOffset - this.baseOffset > SEGMENT_SPAN_MAX
    )
      return true;
    if (this.sizeBytes === 0) return false;
    if (this.sizeBytes > config.segmentBytes - batchBytes) return true;
    const offsetEntries = this.indexes!.offsets.count;
    const offsetEntriesMax = Math.floor(config.segmentIndexBytes / OFFSET_ENTRY_BYTES);
    if (offsetEntries > 0 && offsetEntries >= offsetEntriesMax) return true;
    const timeEntries = this.indexes!.times.count;
    // One entry stays free for `completeTimeIndex`.
    const timeEntriesMax = Math.floor(config.segmentIndexBytes / TIME_ENTRY_BYTES) - 1;
    if (timeEntries > 0 && timeEntries >= timeEntriesMax) return true;
    // The age is measured by record timestamps, or by the clock if records have none.
    const firstMs = this.firstTimestampMs ?? -1;
    const ageMs = firstMs >= 0 ? maxTimestampMs - firstMs : nowMs - this.createdMs;
    return ageMs > rules.maxSegmentMs - this.#rollJitterMs;
  }
}

/** The time from which max.compaction.lag.ms counts. */
export function firstTimestampMsOf(segment: Segment): number {
  const first = segment.firstTimestampMs ?? -1;
  return first >= 0 ? first : NEVER;
}

/**
 * The time from which retention.ms counts: the largest timestamp, or the creation time if no record has a timestamp.
 */
export function largestTimestampMsOf(segment: Segment): number {
  const max = segment.maxTimestamp?.timestampMs ?? -1;
  return max >= 0 ? max : segment.createdMs;
}
