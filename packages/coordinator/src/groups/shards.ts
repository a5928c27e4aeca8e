/**
 * Manages the partitions of __consumer_offsets that this broker leads. Each of these partitions has a `Shard`, an
 * object that holds the partition's groups in memory.
 */
import { ErrorCode } from '@odradek/protocol';
import { GroupActors } from '../classic-groups/group-actors.ts';
import { partitionFor } from '../shards/partition-for.ts';
import { ShardTable, type FoundShard } from '../shards/shard-table.ts';
import type { GroupKind } from './group-kind.ts';
import { GroupKinds } from './group-kinds.ts';
import type { GroupHost } from './host.ts';
import { decodeWith } from './records/codec.ts';
import type { GroupRecord } from './records/records.ts';
import { Shard } from './shard.ts';

export class Shards extends ShardTable<Shard, GroupRecord> {
  readonly #host: GroupHost;
  readonly #kinds: GroupKinds;

  constructor(host: GroupHost) {
    const actors = new GroupActors(host.clock);
    const kinds: GroupKinds = new GroupKinds(host, (name) =>
      [...this].some(({ families }) => families.awaitedKind === name),
    );
    super({
      host,
      topic: '__consumer_offsets',
      consequence: 'Its groups have no coordinator',
      open: (partition, leaderEpoch) => new Shard(partition, leaderEpoch, host, { actors, kinds }),
      readerOf: (shard) => ({
        prepare: (key) => shard.families.prepare(key),
        decode: (key, value) => decodeWith(kinds.codecOf, key, value),
        replay: (record, { isTransactional, producerId, producerEpoch }) =>
          shard.replay(
            isTransactional && record.type === 'offsetCommit'
              ? { ...record, producer: { producerId, producerEpoch } }
              : record,
          ),
        endTransaction: (producerId, { kind }) =>
          shard.image.endTransaction(producerId, kind === 'commit'),
      }),
      checks: [
        {
          intervalMs: () => host.config.offsetsRetentionCheckIntervalMs,
          run: (shard) => shard.expireOffsets(),
        },
      ],
    });
    this.#host = host;
    this.#kinds = kinds;
  }

  /** The partition of __consumer_offsets whose leader coordinates the group. */
  partitionFor(groupId: string): number {
    return partitionFor(groupId, this.#host.config.offsetsTopicPartitions);
  }

  addKind(kind: GroupKind): void {
    this.#kinds.add(kind);
    for (const { families } of this) families.add(kind);
    if (this.isClosed) kind.close?.();
  }

  problems(): readonly string[] {
    return this.#kinds.problems();
  }

  override close(): void {
    super.close();
    this.#kinds.close();
  }

  /** Topics were created, or have more partitions. */
  topicsChanged(topics: Iterable<string>): void {
    for (const topic of topics) {
      for (const kind of this.#kinds) kind.topicChanged?.(topic);
      for (const shard of this) tellFamilies(shard, topic);
    }
  }

  /** Topics may have been paused or continued. Their groups give partitions back, or get them again. */
  topicConfigsChanged(topics: Iterable<string>): void {
    for (const topic of topics) {
      const isPaused = this.#host.isPaused?.(topic) ?? false;
      for (const shard of this) {
        tellFamilies(shard, topic);
        for (const group of shard.groups.values())
          if (group.roster.isSubscribedTo(topic) && group.reads(topic) === isPaused)
            group.rebalance();
      }
    }
  }

  topicsDeleted(topics: ReadonlySet<string>): void {
    for (const topic of topics) {
      for (const kind of this.#kinds) kind.topicDeleted?.(topic);
      for (const shard of this) tellFamilies(shard, topic);
    }
    for (const shard of this) shard.forgetTopics(topics);
  }

  /**
   * Returns the shard of the group, or the error if it is not available. As in old Kafka versions, offsets can be
   * stored under the empty group id.
   */
  of(
    groupId: string,
    emptyId: 'refuseEmptyId' | 'allowEmptyId' = 'refuseEmptyId',
  ): FoundShard<Shard> {
    if (this.isClosed) return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, shard: undefined };
    if (groupId === '' && emptyId === 'refuseEmptyId')
      return { errorCode: ErrorCode.INVALID_GROUP_ID, shard: undefined };
    const found = this.find(this.partitionFor(groupId));
    // A group that changes its type is available again when its records are committed.
    return found.shard?.familyOf(groupId)?.isEnding?.(groupId) === true
      ? { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, shard: undefined }
      : found;
  }
}

function tellFamilies({ families }: Shard, topic: string): void {
  for (const family of families.all) family.topicChanged?.(topic);
}
