/**
 * A broker can mirror another cluster, called the source. This file keeps track of the source's topics, and of the
 * leader and high watermark of each partition.
 */
import { ZERO_UUID, type LeaderEpoch } from '@odradek/protocol';
import type { ReplicaKey } from '@odradek/replication';
import type { SourceCluster, SourcePartition, SourceTopic } from './mirror-source.ts';

/** Identifies the log of a partition. A topic that is created again has a new id, and so a new log. */
export const logIdOf = ({ topicId, partition }: Pick<ReplicaKey, 'topicId' | 'partition'>) =>
  `${topicId}-${partition}`;

export class SourceMetadata {
  #topics: ReadonlyMap<string, SourceTopic> = new Map();
  #names: ReadonlyMap<string, string> = new Map();
  /** By the log ids of the source. */
  readonly #highWatermarks = new Map<string, number>();

  update({ topics }: SourceCluster): void {
    this.#topics = new Map(topics.map((it) => [it.name, it]));
    this.#names = new Map(topics.map((it) => [it.topicId, it.name]));
  }

  nameOf(topicId: string): string | undefined {
    return this.#names.get(topicId);
  }

  partition(topic: string, partition: number): SourcePartition | undefined {
    return this.#topics.get(topic)?.partitions[partition];
  }

  /** -1 when the partition is unknown. */
  leaderEpochOf(topic: string, partition: number): LeaderEpoch {
    return (this.partition(topic, partition)?.leaderEpoch ?? -1) as LeaderEpoch;
  }

  /** Converts the key of a mirror to the key of its partition at the source, which has another topic id. */
  keyAtSource(key: ReplicaKey): ReplicaKey {
    return { ...key, topicId: this.#topics.get(key.topic)?.topicId ?? ZERO_UUID };
  }

  /** The high watermark at the source; undefined until the source has reported one. */
  highWatermarkOf(mirror: ReplicaKey): number | undefined {
    return this.#highWatermarks.get(logIdOf(this.keyAtSource(mirror)));
  }

  setHighWatermark(sourceLog: Pick<ReplicaKey, 'topicId' | 'partition'>, offset: number): void {
    this.#highWatermarks.set(logIdOf(sourceLog), offset);
  }
}
