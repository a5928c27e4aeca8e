/**
 * Manages the partitions of __consumer_offsets that this broker leads. Each of these partitions has a `Shard`, an
 * object that holds the partition's groups in memory.
 */
import { ErrorCode } from '@odradek/protocol';
import { TIMER_DELAY_MS_MAX } from './config.ts';
import { CoordinatorLoadError } from '../shards/coordinator-load-error.ts';
import { GroupActors } from '../classic-groups/group-actors.ts';
import { FamilyFactory } from './group-families.ts';
import type { CoordinatorHost } from './host.ts';
import { replayLog } from '../shards/load.ts';
import { partitionFor } from '../shards/partition-for.ts';
import { decodeRecord } from './records/records.ts';
import { Shard } from './shard.ts';
import type { TopicPatterns } from '../consumer-groups/topic-patterns/topic-patterns.ts';

export class Shards {
  readonly #host: CoordinatorHost;
  readonly #actors: GroupActors;
  readonly #families: FamilyFactory;
  readonly #shards = new Map<number, Shard>();
  #expiryTimer: ReturnType<CoordinatorHost['clock']['setTimeout']> | undefined;
  #isClosed = false;

  constructor(host: CoordinatorHost) {
    this.#host = host;
    this.#actors = new GroupActors(host.clock);
    this.#families = new FamilyFactory(host, {
      isUsed: (pattern) => [...this].some((it) => it.families.consumer.hasPattern(pattern)),
      onChanged: (pattern) => {
        for (const { families } of this) families.consumer.patternChanged(pattern);
      },
    });
  }

  get patterns(): TopicPatterns {
    return this.#families.patterns;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The partition of __consumer_offsets whose leader coordinates the group. */
  partitionFor(groupId: string): number {
    return partitionFor(groupId, this.#host.config.offsetsTopicPartitions);
  }

  async load(
    partition: number,
    leaderEpoch: number,
    batches: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const current = this.#shards.get(partition);
    if (this.#isClosed || (current !== undefined && current.leaderEpoch >= leaderEpoch)) return;
    current?.close(ErrorCode.NOT_COORDINATOR);
    const shared = { actors: this.#actors, families: this.#families };
    const shard = new Shard(partition, leaderEpoch, this.#host, shared);
    this.#shards.set(partition, shard);
    this.#keepExpiring();
    try {
      const isRead = await replayLog(batches, {
        compression: this.#host.compression,
        logger: shard.logger,
        decode: decodeRecord,
        replay: (record, { isTransactional, producerId, producerEpoch }) =>
          shard.replay(
            isTransactional && record.type === 'offsetCommit'
              ? { ...record, producer: { producerId, producerEpoch } }
              : record,
          ),
        endTransaction: (producerId, { kind }) =>
          shard.image.endTransaction(producerId, kind === 'commit'),
        isWanted: () => this.#shards.get(partition) === shard,
      });
      if (isRead) shard.activate();
    } catch (cause) {
      if (this.#shards.get(partition) === shard) this.unload(partition);
      throw new CoordinatorLoadError(
        `__consumer_offsets-${partition} could not be read. Its groups have no coordinator until the partition is loaded again`,
        { cause },
      );
    }
  }

  unload(partition: number): void {
    this.#shards.get(partition)?.close(ErrorCode.NOT_COORDINATOR);
    this.#shards.delete(partition);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#expiryTimer !== undefined) this.#host.clock.clearTimeout(this.#expiryTimer);
    for (const partition of [...this.#shards.keys()]) this.unload(partition);
    this.patterns.close();
  }

  /** Topics were created, or have more partitions. */
  topicsChanged(topics: Iterable<string>): void {
    for (const topic of topics) {
      this.patterns.topicChanged(topic);
      for (const { families } of this.#shards.values()) families.consumer.topicChanged(topic);
    }
  }

  /** Topics may have been paused or continued. Their groups give partitions back, or get them again. */
  topicConfigsChanged(topics: Iterable<string>): void {
    for (const topic of topics) {
      const isPaused = this.#host.isPaused?.(topic) ?? false;
      for (const { families, groups } of this.#shards.values()) {
        families.consumer.topicChanged(topic);
        for (const group of groups.values())
          if (group.roster.isSubscribedTo(topic) && group.reads(topic) === isPaused)
            group.rebalance();
      }
    }
  }

  topicsDeleted(topics: ReadonlySet<string>): void {
    for (const topic of topics) {
      this.patterns.topicDeleted(topic);
      for (const { families } of this.#shards.values()) families.consumer.topicChanged(topic);
    }
    for (const shard of this.#shards.values()) shard.forgetTopics(topics);
  }

  get(partition: number): Shard | undefined {
    return this.#shards.get(partition);
  }

  [Symbol.iterator](): IterableIterator<Shard> {
    return this.#shards.values();
  }

  /**
   * Returns the shard of the group, or the error if it is not available. As in old Kafka versions, offsets can be
   * stored under the empty group id.
   */
  of(
    groupId: string,
    emptyId: 'refuseEmptyId' | 'allowEmptyId' = 'refuseEmptyId',
  ): { readonly errorCode: ErrorCode; readonly shard: Shard | undefined } {
    if (this.#isClosed) return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, shard: undefined };
    if (groupId === '' && emptyId === 'refuseEmptyId')
      return { errorCode: ErrorCode.INVALID_GROUP_ID, shard: undefined };
    const shard = this.#shards.get(this.partitionFor(groupId));
    // A group that changes its type is available again when its records are committed.
    const errorCode = shard?.families.consumer.isEnding(groupId)
      ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
      : (shard?.errorCode ?? ErrorCode.NOT_COORDINATOR);
    return { errorCode, shard: errorCode === ErrorCode.NONE ? shard : undefined };
  }

  count(sizeOf: (shard: Shard) => number): number {
    let count = 0;
    for (const shard of this.#shards.values()) count += sizeOf(shard);
    return count;
  }

  #keepExpiring(): void {
    if (this.#expiryTimer !== undefined) return;
    const { clock, config } = this.#host;
    this.#expiryTimer = clock.setTimeout(
      () => {
        this.#expiryTimer = undefined;
        for (const shard of this.#shards.values()) shard.expireOffsets();
        if (this.#shards.size > 0) this.#keepExpiring();
      },
      Math.min(config.offsetsRetentionCheckIntervalMs, TIMER_DELAY_MS_MAX),
    );
  }
}
