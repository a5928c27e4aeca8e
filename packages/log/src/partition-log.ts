/**
 * The log of one partition. Appends are accepted in memory at once, and `onFlushed` reports when they are on disk. This
 * file connects the parts:
 *
 * - appending: append.ts checks batches, tail.ts buffers them, writer.ts writes them to disk, sealing.ts ends a segment
 * - reading: reader.ts, lookup.ts and transactions.ts, based on segment.ts and indexes.ts
 * - opening: opening.ts, recovery.ts, damage.ts, producer-replay.ts; closing.ts closes the log
 * - deleting: retention.ts, truncation.ts, erasure-schedule.ts, cleaner/
 */
import { compact, erase } from '#cleaner';
import { BATCH_HEADER_BYTES, BatchView, leaderEpoch, offset } from '@odradek/protocol';
import type { LeaderEpoch, Offset, ProducerEpoch, ProducerId, Uuid } from '@odradek/protocol';
import type { FullVolumeRetry } from '@odradek/ports';
import { appendAsFollower, appendAsLeader } from './append.ts';
import type { AppendAsLeaderOptions } from './append.ts';
import type { AppendOutcome } from './append-outcome.ts';
import { compactionNeed, type CompactionNeed } from './cleaner/compaction-need.ts';
import type { CompactionOptions, CompactionOutcome } from './cleaner/compaction.ts';
import type { ErasureOptions, ErasureOutcome } from './cleaner/erasure.ts';
import { close, deleteLog } from './closing.ts';
import { scheduleErasure } from './erasure-schedule.ts';
import type { EpochEnd } from './leader-epochs.ts';
import { PENDING_BYTES_MAX } from './limits.ts';
import { appendRulesOf, type LogConfig } from './log-config.ts';
import { repeatOnChange, sizeBytesOf } from './log-state.ts';
import type { LogState } from './log-state.ts';
import { earliestOffset, latestOffset, maxTimestampOffset, offsetForTimestamp } from './lookup.ts';
import type { FoundOffset } from './lookup.ts';
import { INCOMPLETE } from './names.ts';
import { recoverContents, startParts } from './opening.ts';
import { read, readCached } from './reader.ts';
import type { ReadOptions, ReadResult } from './read-result.ts';
import { deleteRecordsBefore, enforceRetention } from './retention.ts';
import type { RetentionOutcome } from './retention.ts';
import { recoveryPointOf, saveLeaderEpochs } from './sealing.ts';
import type { AbortedTransaction } from './transaction-index.ts';
import { abortedInMemory, abortedTransactions } from './transactions.ts';
import { truncateFullyAndStartAt, truncateTo } from './truncation.ts';
import type { LogOptions, ProducerDescription } from './log-options.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

export class PartitionLog {
  readonly topicPartition: { readonly topic: string; readonly partition: number };
  readonly topicId: Uuid;
  /**
   * Everything below this offset is synced to disk if flush.messages=1, otherwise written to the file. One call may
   * cover many appends. The offset grows with each call, except after a truncation.
   */
  onFlushed: (flushedOffset: Offset) => void = () => {};
  /** Called when a full segment and its indexes are on disk. The recovery point can then move past the segment. */
  onSealed: () => void = () => {};
  /** Called when retention or `deleteRecordsBefore` has advanced the log start offset. */
  onLogStartMoved: () => void = () => {};
  /** Called when the log starts to wait for disk space or for a free file handle. */
  onVolumeFull: () => void = () => {};
  /** Called once. The log accepts no more appends, so the replica must go offline. */
  onFailed: (error: Error) => void = () => {};
  readonly #log: LogState;
  readonly #retry: FullVolumeRetry | undefined;
  readonly #producerIdExpirationMs: number;

  private constructor(options: LogOptions, log: LogState, retry: FullVolumeRetry | undefined) {
    this.#retry = retry;
    this.topicPartition = { topic: options.topic, partition: options.partition };
    this.topicId = options.topicId;
    this.#log = log;
    this.#producerIdExpirationMs = options.producerIdExpirationMs ?? DAY_MS;
  }

  /**
   * Opens the log and recovers it if necessary. Rejects with LogCorruptError, InconsistentTopicIdError or VolumeError.
   */
  static async open(options: LogOptions): Promise<PartitionLog> {
    const contents = await recoverContents(options);
    const { log, retry } = startParts(contents, options, () => opened);
    const opened: PartitionLog = new PartitionLog(options, log, retry);
    try {
      // The leader epochs from recovery must be on disk before the log is used.
      await saveLeaderEpochs(log);
    } catch (error) {
      await close(log, { clean: false });
      throw error;
    }
    return opened;
  }

  /** For upkeep.ts, whose code a page does not load. */
  static stateOf(log: PartitionLog): LogState {
    return log.#log;
  }

  /**
   * The log may lack acknowledged records: its end was cut when it was opened, now or earlier, because it was torn or
   * damaged.
   */
  get isIncomplete(): boolean {
    return this.#log.isIncomplete;
  }

  /** Call this when the log has caught up with the replicas that have all records. */
  completed(): void {
    const log = this.#log;
    if (!log.isIncomplete) return;
    log.isIncomplete = false;
    log.background.start(() => log.ports.volume.remove(`${log.folder}/${INCOMPLETE}`));
  }

  get config(): LogConfig {
    return this.#log.config;
  }

  updateConfig(config: LogConfig): void {
    const log = this.#log;
    log.config = config;
    log.rules = appendRulesOf(config);
    log.writer.config = config;
    scheduleErasure(log);
  }

  get logStartOffset(): Offset {
    return this.#log.logStartOffset;
  }

  /** Offset of the next record. */
  get logEndOffset(): Offset {
    return this.#log.logEndOffset;
  }

  /** Everything below this offset is as durable as the flush policy requires. */
  get flushedOffset(): Offset {
    return this.#log.writer.flushedOffset;
  }

  /**
   * For recovery-point-offset-checkpoint. A truncation lowers it, so the checkpoint must also be written afterwards.
   */
  get recoveryPoint(): Offset {
    return recoveryPointOf(this.#log);
  }

  get highWatermark(): Offset {
    return this.#log.highWatermark;
  }

  /** The replica determines the high watermark. A value outside the log is replaced by its start or end. */
  setHighWatermark(highWatermark: Offset): void {
    const log = this.#log;
    const { logStartOffset, logEndOffset, producers } = log;
    log.highWatermark = Math.max(logStartOffset, Math.min(highWatermark, logEndOffset)) as Offset;
    if (producers.firstUnstableOffset !== undefined)
      producers.highWatermarkMoved(log.highWatermark);
    if (log.config.erases === true || log.isOwnerIndexDue) scheduleErasure(log);
  }

  /** All transactions below this offset are complete. A read_committed consumer can read up to here. */
  get lastStableOffset(): Offset {
    const { producers, highWatermark, logStartOffset } = this.#log;
    const unstable = producers.firstUnstableOffset;
    return unstable === undefined
      ? highWatermark
      : offset(Math.min(highWatermark, Math.max(unstable, logStartOffset)));
  }

  /** Size of all segments, including bytes that are not yet written. */
  get sizeBytes(): number {
    return sizeBytesOf(this.#log.segments);
  }

  get segmentCount(): number {
    return this.#log.segments.length;
  }

  /** Appended bytes that are not yet acknowledged. */
  get pendingBytes(): number {
    return this.#log.writer.pendingBytes;
  }

  /** The disk is too slow. Stop reading from connections until `onFlushed` was called and this is false. */
  get isCongested(): boolean {
    return this.#log.writer.pendingBytes > PENDING_BYTES_MAX;
  }

  /** Why a log with `retriesWhenFull` cannot write at the moment. */
  get fullVolumeError(): Error | undefined {
    return this.#retry?.error;
  }

  /** Call this before stopping the log. Writes that find no space then fail instead of waiting. */
  stopRetrying(): void {
    this.#retry?.stop();
  }

  get failure(): Error | undefined {
    return this.#log.phase === 'closed' ? undefined : this.#log.writer.failure;
  }

  /** Fails the log with a BrokenInvariantError. `rule` says what is wrong. */
  violate(rule: string): void {
    this.#log.writer.violate(rule);
  }

  /** -1 if the log has no epochs. */
  get latestEpoch(): LeaderEpoch {
    return this.#log.epochs.latestEpoch ?? leaderEpoch(-1);
  }

  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd {
    return this.#log.epochs.endOf(epoch, this.#log.logEndOffset);
  }

  epochAt(at: Offset): LeaderEpoch | undefined {
    return this.#log.epochs.epochAt(at);
  }

  /** Copies `records`, so the caller can change them afterwards. */
  appendAsLeader(records: Uint8Array, options: AppendAsLeaderOptions): AppendOutcome {
    return appendAsLeader(this.#log, records, options);
  }

  /** Appends batches with the offsets and epochs of the leader. Copies `records`. */
  appendAsFollower(records: Uint8Array): AppendOutcome {
    return appendAsFollower(this.#log, records);
  }

  /**
   * Returns the result at once if the bytes are in memory. Rejects with LogCorruptError or VolumeError. An offset out
   * of range is a normal result.
   */
  read(from: Offset, options: ReadOptions): ReadResult | Promise<ReadResult> {
    return read(this.#log, from, options);
  }

  /** Returns a view of the batch that `read` would begin with, if it is in memory and below the last stable offset. */
  readCached(from: Offset): Uint8Array | undefined {
    return readCached(this.#log, from, this.lastStableOffset);
  }

  /** The aborted transactions whose records a reader of [from, upTo) must drop. */
  abortedTransactions(
    from: Offset,
    upTo: Offset,
  ): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    return (
      abortedInMemory(this.#log, from, upTo) ??
      repeatOnChange(this.#log, () => abortedTransactions(this.#log, from, upTo))
    );
  }

  /** The first record whose timestamp is `timestampMs` or later, if its offset is below `below`. */
  offsetForTimestamp(timestampMs: number, below: Offset): Promise<FoundOffset | undefined> {
    return offsetForTimestamp(this.#log, timestampMs, below);
  }

  /** The first record with the largest timestamp. Undefined if no record has a timestamp. */
  maxTimestampOffset(): Promise<FoundOffset | undefined> {
    return maxTimestampOffset(this.#log);
  }

  get earliest(): FoundOffset {
    return earliestOffset(this.#log);
  }

  get latest(): FoundOffset {
    return latestOffset(this.#log);
  }

  /**
   * Truncates the log durably. Resolves to false if the log already ended at or before `target`. Appends are refused
   * meanwhile.
   */
  truncateTo(target: Offset): Promise<boolean> {
    return truncateTo(this.#log, target);
  }

  /** Removes all records durably. */
  truncateFullyAndStartAt(start: Offset): Promise<void> {
    return truncateFullyAndStartAt(this.#log, start);
  }

  /**
   * Moves the log start offset and returns it. The caller stores it in log-start-offset-checkpoint. Returns undefined
   * if `before` is above the high watermark.
   */
  deleteRecordsBefore(before: Offset): Offset | undefined {
    return deleteRecordsBefore(this.#log, before);
  }

  /** Returns true if the producer has an open transaction with this epoch in this partition. */
  hasOpenTransaction(producerId: ProducerId, epoch: ProducerEpoch): boolean {
    const entry = this.#log.producers.get(producerId);
    return entry !== undefined && entry.epoch === epoch && entry.txnFirstOffset >= 0;
  }

  /** Returns true if the batch is in the log already, or continues an open transaction of this partition. */
  hasBegun(records: Uint8Array): boolean {
    return (
      records.length >= BATCH_HEADER_BYTES && this.#log.producers.hasBegun(new BatchView(records))
    );
  }

  /** Grows when a transaction of the producer ends in this partition. The absolute value has no meaning. */
  endedTransactions(producerId: ProducerId): number {
    return this.#log.producers.get(producerId)?.ended ?? 0;
  }

  /** For DescribeProducers. */
  producerStates(): readonly ProducerDescription[] {
    return Array.from(this.#log.producers.entries(), (entry) => ({
      producerId: entry.producerId,
      producerEpoch: entry.epoch,
      lastSequence: entry.batches.at(-1)?.lastSequence ?? -1,
      lastTimestampMs: entry.lastTimestampMs,
      coordinatorEpoch: entry.coordinatorEpoch,
      currentTxnStartOffset: entry.txnFirstOffset,
    }));
  }

  /** Resolves when everything that was appended before the call is on disk. */
  flush(): Promise<void> {
    return this.#log.writer.flush();
  }

  /**
   * Applies retention.ms and retention.bytes, deletes segments below the log start offset, and removes expired
   * producers. `nowMs` is the time by which the age of records is judged; by default that of the log's clock.
   */
  enforceRetention(nowMs?: number): Promise<RetentionOutcome> {
    this.#log.producers.expire(this.#log.ports.clock.wallTimeMs(), this.#producerIdExpirationMs);
    return enforceRetention(this.#log, nowMs);
  }

  /** How much the log needs compaction. The owner compacts the dirtiest log first. */
  compactionNeed(): Promise<CompactionNeed> {
    return compactionNeed(this.#log);
  }

  /** Compacts the log in steps that do not block the event loop. */
  compact(options?: CompactionOptions): Promise<CompactionOutcome> {
    return compact(this.#log, options);
  }

  /** Runs a pass of erasure now. A log with `erases` also does so by itself, after its high watermark has moved. */
  erase(options?: ErasureOptions): Promise<ErasureOutcome> {
    return erase(this.#log, options);
  }

  /** For cleaner-offset-checkpoint. */
  get firstDirtyOffset(): Offset {
    return this.#log.firstDirtyOffset;
  }

  /**
   * After a clean close the next open reads almost nothing. An unclean close drops batches that are not yet on disk.
   */
  close(options: { readonly clean: boolean }): Promise<void> {
    return close(this.#log, options);
  }

  /** Closes the log and deletes its files. */
  delete(): Promise<void> {
    return deleteLog(this.#log);
  }
}
