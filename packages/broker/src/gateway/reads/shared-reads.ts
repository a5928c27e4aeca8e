/**
 * A gateway is a proxy between Kafka clients and a cluster. Clients that read the same partition with the same
 * isolation level share the records that the gateway fetches. `SharedReads` holds one `SharedPartition` for each
 * combination of partition and isolation level, and creates it when a client first needs it.
 */
import { ErrorCode } from '@odradek/protocol';
import { unavailableRead } from '@odradek/replication';
import type { FetchTarget } from '../../fetch/fetch-target.ts';
import type { ReadablePartition } from '../../fetch/gather.ts';
import type { Isolation } from './cluster-reader.ts';
import { SharedPartition, type SharedParts } from './shared-partition.ts';

export class SharedReads {
  readonly #parts: SharedParts;
  readonly #partitions = new Map<string, SharedPartition>();
  /** See `clusterContact` in the Fetch response. It follows the clock, so that a later instance has other values. */
  #contact = 0;

  constructor(parts: SharedParts) {
    this.#parts = parts;
    this.#nextContact();
  }

  /**
   * A connection to the cluster has ended. The broker may return with other records at the same offsets and in the same
   * leader epoch, because it was restored from a backup. So the records in memory are no longer valid.
   */
  contactLost(): void {
    this.#nextContact();
    for (const partition of this.#partitions.values()) partition.forget();
  }

  /** Adds `clusterContact` to a response. If the contact was lost during the read, no settled response has its value. */
  async withContact(read: () => object | Promise<object>): Promise<object> {
    const before = this.#contact;
    const response = await read();
    return { ...response, clusterContact: this.#contact === before ? before : -this.#contact };
  }

  #nextContact(): void {
    const seconds = Math.floor(this.#parts.clock.monotonicMs() / 1000);
    this.#contact = Math.max(this.#contact, seconds) + 1;
  }

  partition(target: FetchTarget, isolation: Isolation): ReadablePartition {
    const { cluster } = this.#parts.reader;
    const topic = cluster.topic(
      target.topicId === null ? { name: target.topic } : { id: target.topicId },
    );
    if (topic?.partitions[target.partition] === undefined) {
      const isById = topic === undefined && target.topicId !== null;
      return absent(
        target,
        isById ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      );
    }
    const { name, topicId } = topic;
    const key = `${topicId}/${target.partition}/${isolation}`;
    const known = this.#partitions.get(key);
    if (known !== undefined) return known;
    const at = { topic: name, topicId, partition: target.partition };
    const partition = new SharedPartition(this.#parts, at, isolation);
    this.#partitions.set(key, partition);
    return partition;
  }

  /** Whether a client waits for records. */
  get isWatched(): boolean {
    return [...this.#partitions.values()].some((it) => it.isWatched);
  }

  /** Removes the partitions that no client reads any more. */
  clean(): void {
    for (const [key, partition] of this.#partitions) {
      partition.forgetOld();
      if (partition.isIdle) this.#partitions.delete(key);
    }
  }
}

const absent = ({ topic, partition }: FetchTarget, errorCode: ErrorCode): ReadablePartition => ({
  topic,
  partition,
  read: () => unavailableRead(errorCode),
  watch() {},
  unwatch() {},
  isInSync: () => true,
  preferredReadReplica: () => undefined,
});
