/**
 * Watches the metadata of a consumer's topics. It detects new partitions, and looks up the leader of any partition
 * whose leader is unknown.
 */
import { ErrorCode } from '@odradek/protocol/core';
import { BrokerError, isRetriable } from '../errors/errors.ts';
import { LeaderSearch } from '../cluster/leader-search.ts';
import type { TopicMetadata } from '../cluster/leaders-seen.ts';
import type { ConsumerState } from './consumer-state.ts';
import type { TopicPartition } from './topic-partition.ts';

export class TopicWatch {
  readonly #consumerState: ConsumerState;
  /** The number of partitions of each loaded topic. */
  readonly counts = new Map<string, number>();
  /** The number of partitions that each topic had when it was loaded for the first time. */
  readonly #firstCounts = new Map<string, number>();
  readonly #search: LeaderSearch;

  constructor(consumerState: ConsumerState) {
    this.#consumerState = consumerState;
    this.#search = new LeaderSearch(consumerState.cluster, false);
  }

  /** The number of partitions of a loaded topic; 0 for other topics. */
  countOf(topic: string): number {
    return this.counts.get(topic) ?? 0;
  }

  /** Whether the partition was added after the topic was loaded for the first time. */
  isNew({ topic, partition }: TopicPartition): boolean {
    return partition >= (this.#firstCounts.get(topic) ?? Infinity);
  }

  /** Loads topics. With `isFresh`, it asks again for topics that are known already. */
  async load(topics: readonly string[], isFresh = true): Promise<void> {
    const { cluster, settings } = this.#consumerState;
    for (const topic of topics) {
      if (!isFresh && this.countOf(topic)) continue;
      // If this topic is missing now, `findGrownTopic` looks for it again.
      this.counts.set(topic, this.countOf(topic));
      const { partitions } = await cluster.topic(topic, { mayCreate: settings.mayCreateTopics });
      this.counts.set(topic, partitions.length);
      if (!this.#firstCounts.has(topic)) this.#firstCounts.set(topic, partitions.length);
    }
  }

  /** Looks for leaders in the background. Partitions whose leaders were found continue. */
  findLeaders(topics: readonly string[]): void {
    const { pump } = this.#consumerState;
    void this.#search.find(
      topics,
      (found) => this.#isMissing(topics, found),
      pump,
      (error) => {
        if (!isRetriable(error)) this.#consumerState.fail(error);
      },
    );
  }

  /**
   * Whether some leaders are still missing. Elections and the creation of topics take some time, but not for ever:
   * after `retry.timeoutMs` the consumer fails. If only some partitions of a topic have no leader, it does not fail,
   * because that can last.
   */
  #isMissing(topics: readonly string[], found: readonly TopicMetadata[] | undefined): boolean {
    const { cluster, states } = this.#consumerState;
    const missing = states.filter(
      ({ topic, partition }) => topics.includes(topic) && !cluster.leader(topic, partition),
    );
    if (found !== undefined) {
      const isLed = found.every(({ partitions }) => partitions.some((each) => each.leaderId >= 0));
      const nowMs = cluster.host.clock.monotonicMs();
      const errorCode = found.find((each) => each.errorCode)?.errorCode;
      for (const state of missing) {
        if (isLed) state.failingSinceMs = undefined;
        else if (nowMs - (state.failingSinceMs ??= nowMs) > cluster.retry.timeoutMs)
          this.#consumerState.fail(
            new BrokerError(errorCode ?? ErrorCode.LEADER_NOT_AVAILABLE, { topic: state.topic }),
          );
      }
    }
    return missing.length > 0 && !this.#consumerState.isOver;
  }
}
