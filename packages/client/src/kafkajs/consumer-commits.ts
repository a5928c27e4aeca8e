/**
 * Commits the offsets of the records that a KafkaJS-compatible consumer has processed. By default, the consumer commits
 * after each batch and when the application asks for it. Options of `consumer.run` can make it also commit after a
 * given time (`autoCommitInterval`) or a given number of records (`autoCommitThreshold`).
 */
import type { Consumer } from '../consumer/consumer.ts';
import type { OffsetToCommit } from '../consumer/group-coordinator.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { consumerEvents } from './constants.ts';
import { ConsumerOffsets } from './consumer-offsets.ts';
import { afterRetries, isRebalancing, toKafkaJS } from './error-mapping.ts';
import type { RunOptions } from './run-options.ts';
import type { TopicOffsets, TopicPartitionOffsetAndMetadata } from './types.ts';

export class ConsumerCommits<B extends Uint8Array> {
  readonly offsets = new ConsumerOffsets();
  /** Undefined until the run has created its consumer. */
  consumer: Consumer | undefined;
  readonly #options: RunOptions<B>;
  #lastCommitMs: number;

  constructor(options: RunOptions<B>) {
    this.#options = options;
    this.#lastCommitMs = options.host.clock.monotonicMs();
  }

  get isAutomatic(): boolean {
    return this.#options.handlers.autoCommit !== false;
  }

  async commit(offsets: readonly TopicPartitionOffsetAndMetadata[]): Promise<void> {
    const toCommit = offsets.map(({ topic, partition, offset, metadata }): OffsetToCommit => ({
      topic,
      partition: Number(partition),
      offset: Number(offset),
      ...(metadata != null && { metadata }),
    }));
    if (toCommit.length === 0 || this.consumer === undefined) return;
    const { emitter, groupId, host, session } = this.#options;
    try {
      await this.consumer.commit(toCommit);
    } catch (error) {
      const mapped = toKafkaJS(error);
      throw isRebalancing(mapped) ? mapped : afterRetries(error, session.plan);
    }
    this.offsets.markCommitted(toCommit);
    this.#lastCommitMs = host.clock.monotonicMs();
    emitter.emit(consumerEvents.COMMIT_OFFSETS, {
      groupId,
      memberId: this.consumer.memberId,
      groupGenerationId: this.consumer.joined?.generation ?? -1,
      topics: byTopic(offsets),
    });
  }

  get isDue(): boolean {
    const { handlers, host } = this.#options;
    const { autoCommitInterval, autoCommitThreshold } = handlers;
    if (!this.isAutomatic) return false;
    return (
      (autoCommitInterval != null &&
        host.clock.monotonicMs() >= this.#lastCommitMs + autoCommitInterval) ||
      (autoCommitThreshold != null && this.offsets.pendingCount >= autoCommitThreshold)
    );
  }

  /** A rebalance during the commit is no error, because the partition's next owner repeats what was not committed. */
  async commitResolved(partitions?: readonly TopicPartition[]): Promise<void> {
    try {
      await this.commit(flat(this.offsets.uncommitted(partitions)));
    } catch (error) {
      if (!isRebalancing(error)) throw error;
    }
  }
}

export const flat = (topics: readonly TopicOffsets[]): TopicPartitionOffsetAndMetadata[] =>
  topics.flatMap(({ topic, partitions }) => partitions.map((each) => ({ topic, ...each })));

function byTopic(offsets: readonly TopicPartitionOffsetAndMetadata[]): TopicOffsets[] {
  const topics = new Map<string, TopicOffsets>();
  for (const { topic, partition, offset } of offsets) {
    const entry = topics.get(topic) ?? { topic, partitions: [] };
    topics.set(topic, entry);
    entry.partitions.push({ partition, offset });
  }
  return [...topics.values()];
}
