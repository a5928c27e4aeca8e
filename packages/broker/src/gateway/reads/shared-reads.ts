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

  constructor(parts: SharedParts) {
    this.#parts = parts;
  }

  partition(target: FetchTarget, isolation: Isolation): ReadablePartition {
    const { cluster } = this.#parts.reader;
    const topic = cluster.topic(target.topicId ?? target.topic);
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
