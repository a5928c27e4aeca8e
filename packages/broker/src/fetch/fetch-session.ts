/**
 * Stores one incremental fetch session (KIP-227): the partitions that a client reads, and their offsets. A request in
 * the session contains only the partitions that the client adds, changes or removes. A response contains only the
 * partitions that have something to report, such as new records, a changed high watermark, or an error.
 */
import { ErrorCode, type Uuid } from '@odradek/protocol';
import type { FetchTarget, SessionPartition } from './fetch-target.ts';
import type { IdlePartitions } from './idle-partitions.ts';
import type { GatheredRead } from './read-partitions.ts';

export type { FetchTarget, SessionPartition };

export const targetKey = (topicId: Uuid | null, topic: string, partition: number): string =>
  `${topicId ?? topic}:${partition}`;

/**
 * The epochs of requests that list all their partitions. `EPOCH_FINAL` ends the session. `EPOCH_INITIAL` starts a new
 * one.
 */
export const EPOCH_FINAL = -1;
export const EPOCH_INITIAL = 0;

/** Returns the epoch of the following request. After the highest epoch comes 1, because 0 starts a session. */
export const epochAfter = (epoch: number): number => (epoch === 0x7fffffff ? 1 : epoch + 1);

export class FetchSession {
  readonly id: number;
  /** Whether requests name topics by id. A request that does not match fails with FETCH_SESSION_TOPIC_ID_ERROR. */
  readonly usesTopicIds: boolean;
  readonly createdMs: number;
  /** The epoch of the next request. */
  nextEpoch = 1;
  lastUsedMs: number;
  readonly #partitions = new Map<string, SessionPartition>();
  /** Present in the session of a follower. */
  idle: IdlePartitions | undefined;

  constructor(id: number, usesTopicIds: boolean, nowMs: number) {
    this.id = id;
    this.usesTopicIds = usesTopicIds;
    this.createdMs = nowMs;
    this.lastUsedMs = nowMs;
  }

  get size(): number {
    return this.#partitions.size;
  }

  /** Adds and removes partitions. A partition in both lists is removed. */
  update(targets: readonly FetchTarget[], forgotten: readonly string[]): void {
    for (const target of targets) {
      const key = targetKey(target.topicId, target.topic, target.partition);
      let partition = this.#partitions.get(key);
      if (partition === undefined) {
        partition = { key, target, sentHighWatermark: -1, sentLogStartOffset: -1, isQuiet: false };
        this.#partitions.set(key, partition);
      }
      partition.target = target;
      partition.isQuiet = false;
      this.idle?.activate(partition);
    }
    for (const key of forgotten) {
      const partition = this.#partitions.get(key);
      if (partition !== undefined) this.idle?.remove(partition);
      this.#partitions.delete(key);
    }
  }

  /** Stops watching the replicas of idle partitions. */
  close(): void {
    this.idle?.close();
    this.idle = undefined;
  }

  /** The partitions in the order in which they must be read. */
  partitions(): SessionPartition[] {
    return [...this.#partitions.values()];
  }

  /** Whether an incremental response must contain the partition. Stores the offsets that the response contains. */
  noteRead(partition: SessionPartition, read: GatheredRead): boolean {
    const isChanged =
      partition.sentHighWatermark !== read.highWatermark ||
      partition.sentLogStartOffset !== read.logStartOffset;
    partition.sentHighWatermark = read.highWatermark;
    partition.sentLogStartOffset = read.logStartOffset;
    partition.isQuiet =
      read.errorCode === ErrorCode.NONE &&
      read.sizeBytes === 0 &&
      read.divergingEpoch === undefined;
    if (read.errorCode !== ErrorCode.NONE) {
      // The response after an error must contain the partition, even if its offsets have not changed.
      partition.sentHighWatermark = -1;
      return true;
    }
    if (read.sizeBytes > 0) {
      // The next request reads this partition last. So every partition gets its turn, even if all responses are full.
      this.#partitions.delete(partition.key);
      this.#partitions.set(partition.key, partition);
      this.idle?.readLast(partition);
      return true;
    }
    const hasPreferredReplica = read.preferredReadReplica !== undefined;
    return isChanged || hasPreferredReplica || read.divergingEpoch !== undefined;
  }
}
