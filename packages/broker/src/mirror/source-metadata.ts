/**
 * A broker can mirror another cluster, called the source. This file keeps track of the source's topics, and of the
 * leader and the offsets of each partition.
 */
import { ZERO_UUID, type LeaderEpoch } from '@odradek/protocol';
import type { ReplicaKey } from '@odradek/replication';
import type { SourceCluster, SourcePartition, SourceTopic } from './mirror-source.ts';

/** Identifies the log of a partition. A topic that is created again has a new id, and so a new log. */
export const logIdOf = ({ topicId, partition }: Pick<ReplicaKey, 'topicId' | 'partition'>) =>
  `${topicId}-${partition}`;

export interface SourceOffsets {
  readonly highWatermark: number;
  /** Undefined until the first fetch response. */
  readonly logStartOffset?: number;
}

export class SourceMetadata {
  #topics: ReadonlyMap<string, SourceTopic> = new Map();
  /** By the log ids of the source. */
  readonly #offsets = new Map<string, SourceOffsets>();

  update({ topics }: SourceCluster): void {
    this.#topics = new Map(topics.map((it) => [it.name, it]));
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

  /** Undefined until the source has reported them. */
  offsetsOf(mirror: ReplicaKey): SourceOffsets | undefined {
    return this.#offsets.get(logIdOf(this.keyAtSource(mirror)));
  }

  highWatermarkOf(mirror: ReplicaKey): number | undefined {
    return this.offsetsOf(mirror)?.highWatermark;
  }

  setOffsets(sourceLog: Pick<ReplicaKey, 'topicId' | 'partition'>, offsets: SourceOffsets): void {
    const { highWatermark, logStartOffset } = offsets;
    this.#offsets.set(logIdOf(sourceLog), {
      highWatermark,
      ...(logStartOffset !== undefined && { logStartOffset }),
    });
  }
}
