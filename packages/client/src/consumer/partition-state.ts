/**
 * The state that a consumer keeps for one partition: the position, the fetched records, and the offsets of the records
 * that are being processed.
 */
import { OffsetTracker } from './offset-tracker.ts';
import type { ConsumerRecord, Fetched } from './fetched.ts';
import type { TopicPartition } from './topic-partition.ts';

export class PartitionState implements TopicPartition {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the next record to return; undefined until it is looked up. */
  position: number | undefined;
  /**
   * The leader epoch of the record before the position; -1 when not known. A new leader's log is checked with it
   * (KIP-320).
   */
  positionEpoch = -1;
  /** The last leader epoch for which the position is known to be in the log; undefined before the first fetch. */
  checkedEpoch: number | undefined;
  /** The id of the topic to which the position belongs; undefined before the first fetch. */
  topicId: string | undefined;
  /** Whether the topic id has changed. Without a committed offset, all records of the new topic are then read. */
  isNewTopic = false;
  /**
   * Where to start (earliest, latest or a time), after a seek or by the reset policy. Undefined: start at the committed
   * offset.
   */
  resetTo: StartingAt | undefined;
  isPaused = false;
  /** Whether the partition still belongs to the consumer. */
  isAssigned = false;
  /** The nearer replica that the leader has named (KIP-392); undefined to read from the leader. */
  preferred: PreferredReplica | undefined;
  /** Whether the leader has changed, and its log may not contain the position. */
  needsCheck = false;
  /**
   * Whether the consumer returns no records, because the partition is being revoked, `onAssigned` has not ended yet, or
   * the consumer is closing.
   */
  isSuspended = false;
  /** Increases when the results of pending fetches must be ignored. */
  version = 0;
  /** The pending fetch of this partition. Its result is ignored if `version` has changed. */
  pendingFetch: { readonly nodeId: number; readonly version: number } | undefined;
  /** Whether the leader probably has more records now. */
  mayHaveMore = true;
  fetched: Fetched[] = [];
  bufferedBytes = 0;
  /** The batch that is being returned, and the index of its next record. */
  records: readonly ConsumerRecord[] = [];
  recordsAt = 0;
  /** The offset after the last batch that was decoded. */
  readOffset = 0;
  /** The offset of the next record to fetch. */
  fetchOffset = 0;
  tracker = new OffsetTracker(0);
  committedOffset = -1;
  /** -1 until a fetch from this topic has succeeded. */
  highWatermark = -1;
  logStartOffset = -1;
  /** The time of the first error since the last success. Undefined if the last response had no error. */
  failingSinceMs: number | undefined;

  constructor(topic: string, partition: number) {
    this.topic = topic;
    this.partition = partition;
  }

  get hasRecords(): boolean {
    return this.recordsAt < this.records.length;
  }

  /** The node id of the pending fetch, unless its result will be ignored. */
  get fetchedFrom(): number | undefined {
    return this.pendingFetch?.version === this.version ? this.pendingFetch.nodeId : undefined;
  }

  /** Makes the consumer ignore the result of the pending fetch. */
  ignoreFetch(): void {
    this.version += 1;
    this.mayHaveMore = true;
  }

  /** Whether records may be returned now. */
  get isReadable(): boolean {
    return this.isAssigned && !this.isPaused && !this.isSuspended && this.position !== undefined;
  }

  /** Whether the position must be checked before records are read from a leader of this epoch. */
  mustCheck(leaderEpoch: number): boolean {
    return (
      this.checkedEpoch !== undefined &&
      this.positionEpoch >= 0 &&
      leaderEpoch >= 0 &&
      leaderEpoch > this.checkedEpoch
    );
  }

  /** Whether the position belongs to another topic of the same name. */
  isOtherTopic(topicId: string | undefined): boolean {
    return this.topicId !== undefined && topicId !== undefined && this.topicId !== topicId;
  }

  moveTo(offset: number, epoch = -1): void {
    this.position = offset;
    this.positionEpoch = epoch;
    this.resetTo = undefined;
    this.tracker = new OffsetTracker(offset);
    this.dropFetched();
  }

  /** The position must be looked up again. */
  forgetPosition(resetTo: StartingAt | undefined): void {
    this.position = undefined;
    this.resetTo = resetTo;
    this.dropFetched();
  }

  dropFetched(): void {
    this.ignoreFetch();
    this.fetched = [];
    this.bufferedBytes = 0;
    this.records = [];
    this.recordsAt = 0;
    this.fetchOffset = this.position ?? 0;
  }
}

/** The nearer replica that a leader has named. */
export interface PreferredReplica {
  readonly nodeId: number;
  /** After this time the leader is asked again, because replicas come and go. */
  readonly untilMs: number;
}

/**
 * A position in a partition: its first record, the end of its log, or the first record at or after a time (milliseconds
 * since 1970).
 */
export type StartingAt = 'earliest' | 'latest' | { readonly timestampMs: number };
