/**
 * Tracks two offsets for each partition: how far the application has processed it, and how far that progress has been
 * committed. KafkaJS calls the first one the resolved offset (see `resolveOffset`). As in Kafka, each offset points
 * just past the last record that it covers.
 */
import { groupByTopic, keyOf, partitionKey } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import type { TopicOffsets } from './types.ts';

interface Progress extends TopicPartition {
  resolved: number;
  /** The committed offset. Until something is committed, the first offset that the application received. */
  committed: number;
}

export class ConsumerOffsets {
  readonly #progress = new Map<string, Progress>();

  /** Starts at the given offset, unless the partition already has progress. */
  begin({ topic, partition }: TopicPartition, offset: number): void {
    const key = partitionKey(topic, partition);
    if (!this.#progress.has(key))
      this.#progress.set(key, { topic, partition, resolved: offset, committed: offset });
  }

  resolve(partition: TopicPartition, next: number): void {
    const progress = this.#progress.get(keyOf(partition));
    if (progress !== undefined) progress.resolved = next;
  }

  resolvedOf(partition: TopicPartition): number | undefined {
    return this.#progress.get(keyOf(partition))?.resolved;
  }

  /** The number of offsets that are resolved but not committed. */
  get pendingCount(): number {
    let count = 0;
    for (const { resolved, committed } of this.#progress.values())
      count += Math.max(0, resolved - committed);
    return count;
  }

  uncommitted(only?: readonly TopicPartition[]): TopicOffsets[] {
    const wanted = only && new Set(only.map(keyOf));
    const changed = [...this.#progress].filter(
      ([key, { resolved, committed }]) =>
        resolved !== committed && (wanted === undefined || wanted.has(key)),
    );
    const byTopic = groupByTopic(changed.map(([, each]) => each));
    return [...byTopic].map(([topic, partitions]) => ({
      topic,
      partitions: partitions.map((partition) => ({
        partition,
        offset: String(this.#progress.get(partitionKey(topic, partition))!.resolved),
      })),
    }));
  }

  markCommitted(offsets: readonly (TopicPartition & { readonly offset: number })[]): void {
    for (const each of offsets) {
      const progress = this.#progress.get(keyOf(each));
      if (progress !== undefined) progress.committed = each.offset;
    }
  }

  drop(partitions: readonly TopicPartition[]): void {
    for (const each of partitions) this.#progress.delete(keyOf(each));
  }
}
