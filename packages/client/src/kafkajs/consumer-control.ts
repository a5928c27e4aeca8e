/**
 * Implements `seek`, `pause` and `resume` for the consumer of the KafkaJS-compatible API.
 */
import type { Consumer } from '../consumer/consumer.ts';
import type { StartingAt } from '../consumer/partition-state.ts';
import { groupByTopic, keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { ConsumerPauses } from './consumer-pauses.ts';
import type { TopicSelection } from './consumer-pauses.ts';
import type { TopicPartitions } from './types.ts';

type SeekTarget = number | StartingAt;

export class ConsumerControl {
  /** Undefined until the run has created its consumer. */
  consumer: Consumer | undefined;
  readonly #onSeek: (partition: TopicPartition, to: SeekTarget) => void;
  readonly #pauses = new ConsumerPauses();
  readonly #pendingSeeks = new Map<string, TopicPartition & { readonly to: SeekTarget }>();
  /** Partitions of which a worker processes a batch. */
  readonly #busy = new Set<string>();

  constructor(onSeek: (partition: TopicPartition, to: SeekTarget) => void) {
    this.#onSeek = onSeek;
  }

  /**
   * The seek is deferred if the partition is not yet assigned to this consumer, or if the application is still
   * processing one of its batches. It takes effect once the partition is assigned and the batch is done.
   */
  seek(partition: TopicPartition, to: SeekTarget): void {
    this.#pendingSeeks.set(keyOf(partition), { ...partition, to });
    if (!this.#busy.has(keyOf(partition))) this.applySeek(partition);
  }

  pause(selections: readonly TopicSelection[]): void {
    this.#pauses.pause(selections);
    this.#applyPauses();
  }

  resume(selections: readonly TopicSelection[]): void {
    this.#pauses.resume(selections);
    this.#applyPauses();
  }

  paused(): TopicPartitions[] {
    const paused = (this.consumer?.assignment ?? []).filter((each) => this.isPaused(each));
    return [...groupByTopic(paused)].map(([topic, partitions]) => ({ topic, partitions }));
  }

  isPaused(partition: TopicPartition): boolean {
    return this.#pauses.has(partition);
  }

  hasPendingSeek(partition: TopicPartition): boolean {
    return this.#pendingSeeks.has(keyOf(partition));
  }

  /** Marks a partition as in use by a worker. Seeks wait until `release`. */
  occupy(partition: TopicPartition): void {
    this.#busy.add(keyOf(partition));
  }

  release(partition: TopicPartition): void {
    this.#busy.delete(keyOf(partition));
  }

  /** Applies all pauses and pending seeks to a new assignment. */
  applyAll(): void {
    this.#applyPauses();
    for (const each of [...this.#pendingSeeks.values()]) this.applySeek(each);
  }

  applySeek(partition: TopicPartition): void {
    const { consumer } = this;
    const key = keyOf(partition);
    const seek = this.#pendingSeeks.get(key);
    if (seek === undefined || consumer === undefined || !consumer.isAssigned(partition)) return;
    this.#pendingSeeks.delete(key);
    const { to } = seek;
    const target = { topic: seek.topic, partition: seek.partition };
    // A seek to a number comes first, because only that forgets which records are being processed.
    consumer.seek(target, typeof to === 'number' ? to : 0);
    if (typeof to !== 'number') consumer.seek(target, to);
    this.#onSeek(target, to);
  }

  #applyPauses(): void {
    const { consumer } = this;
    if (consumer === undefined) return;
    const { assignment } = consumer;
    consumer.pause(assignment.filter((each) => this.isPaused(each)));
    consumer.resume(
      assignment.filter((each) => !this.isPaused(each) && !this.#busy.has(keyOf(each))),
    );
  }
}
