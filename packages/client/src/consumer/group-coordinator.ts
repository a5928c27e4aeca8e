/**
 * Commits and fetches the offsets of a consumer group. The requests go to the group's coordinator, the broker that
 * stores these offsets. This module finds that broker, and looks it up again for the next request if the coordinator
 * has moved.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Api } from '../cluster/api.ts';
import type { AskOptions, Cluster } from '../cluster/cluster.ts';
import { BrokerError, ClientError, CommitFailed, check } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { findCoordinatorApi, offsetCommitApi, offsetFetchApi } from './group-api.ts';
import { groupByTopic, partitionKey } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

const GROUP_KEY = 0;

/** An offset to commit for a partition. */
export interface OffsetToCommit extends TopicPartition {
  /** The offset of the next record to read. */
  readonly offset: number;
  /** The leader epoch of the last record that was read. */
  readonly leaderEpoch?: number;
  /** Any text, stored with the offset. */
  readonly metadata?: string;
}

/** The offset that a group has committed for a partition. */
export interface CommittedOffset extends TopicPartition {
  /** The offset of the next record to read. */
  readonly offset: number;
  /** -1 when none was committed. */
  readonly leaderEpoch: number;
  readonly metadata: string | null;
}

/**
 * The member that commits. Outside of a membership, the generation is -1 and the id is empty. In a group with the new
 * protocol, the generation is the member epoch, and may grow while a commit is repeated.
 */
export interface MemberIdentity {
  readonly generation: number;
  readonly memberId: string;
  readonly instanceId: string | null;
}

export const NO_MEMBER: MemberIdentity = { generation: -1, memberId: '', instanceId: null };

const STALE: ReadonlySet<number> = new Set([
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
]);
/** After these errors the partitions may belong to other members, and a commit could overwrite their offsets. */
const OUTDATED: ReadonlySet<number> = new Set([
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_INSTANCE_ID,
]);

/** Sends requests to the coordinator of one group, and commits and reads the group's offsets. */
export class GroupCoordinator {
  readonly groupId: string;
  readonly #cluster: Cluster;
  #nodeId: number | undefined;
  #finding: Promise<number> | undefined;

  constructor(cluster: Cluster, groupId: string) {
    this.#cluster = cluster;
    this.groupId = groupId;
  }

  /** Looks up the coordinator's node id, once and without retries. */
  find(): Promise<number> {
    if (this.#nodeId !== undefined) return Promise.resolve(this.#nodeId);
    this.#finding ??= this.#find().finally(() => {
      this.#finding = undefined;
    });
    return this.#finding;
  }

  /** The next request looks up the coordinator again. */
  forget(): void {
    this.#nodeId = undefined;
  }

  /** Sends a request to the coordinator, once and without retries. Pass error codes of the response to `check`. */
  async ask<In, Out>(api: Api<In, Out>, body: NoInfer<In>, options: AskOptions = {}): Promise<Out> {
    const nodeId = await this.find();
    try {
      return await this.#cluster.ask(nodeId, api, body, options);
    } catch (error) {
      if (error instanceof ClientError) this.forget();
      throw error;
    }
  }

  /**
   * Throws `BrokerError` unless `errorCode` is 0. If the code means that the coordinator has moved, the next request
   * looks up the coordinator again.
   */
  check(errorCode: number, api: string, detail?: string | null): void {
    if (STALE.has(errorCode)) this.forget();
    check(errorCode, { api: `${api} of group ${this.groupId}`, ...(detail != null && { detail }) });
  }

  /**
   * Commits offsets, with retries.
   *
   * @param isStillOurs - whether the member has owned the partitions all the time. Then a commit with an old member
   * epoch is repeated with the current one.
   * @throws CommitFailed when the group has given a partition to another member
   */
  async commit(
    offsets: readonly OffsetToCommit[],
    member: MemberIdentity = NO_MEMBER,
    isStillOurs: () => boolean = () => false,
  ): Promise<void> {
    if (offsets.length === 0) return;
    const { host, retry } = this.#cluster;
    await withRetries(host, retry, async () => {
      const { topics } = await this.ask(offsetCommitApi, {
        groupId: this.groupId,
        generationIdOrMemberEpoch: member.generation,
        memberId: member.memberId,
        groupInstanceId: member.instanceId,
        topics: [
          ...groupByTopic(offsets, ({ partition, offset, leaderEpoch, metadata }) => ({
            partitionIndex: partition,
            committedOffset: offset,
            committedLeaderEpoch: leaderEpoch ?? -1,
            committedMetadata: metadata ?? '',
          })),
        ].map(([name, partitions]) => ({ name, partitions })),
      });
      for (const { name, partitions } of topics)
        for (const { partitionIndex, errorCode } of partitions) {
          if (STALE.has(errorCode)) this.forget();
          const topicPartition = { topic: name, partition: partitionIndex };
          const isStale = errorCode === ErrorCode.STALE_MEMBER_EPOCH;
          // The next heartbeat returns the current epoch.
          if (isStale && isStillOurs())
            throw new BrokerError(errorCode, { ...topicPartition, retriable: true });
          const isForgotten = errorCode === ErrorCode.GROUP_ID_NOT_FOUND && member !== NO_MEMBER;
          if (isStale || isForgotten || OUTDATED.has(errorCode)) {
            const reason =
              member === NO_MEMBER
                ? 'has members: stop them first'
                : 'has given the partition to another member';
            throw new CommitFailed(`${name}-${partitionIndex}: group ${this.groupId} ${reason}`, {
              cause: new BrokerError(errorCode, topicPartition),
            });
          }
          check(errorCode, topicPartition);
        }
    });
  }

  /**
   * The committed offsets by "topic/partition", with retries. Partitions without one are left out. Null asks for all
   * partitions of the group.
   *
   * @param requireStable - whether to wait for open transactions that may commit other offsets (KIP-447)
   */
  committed(
    partitions: readonly TopicPartition[] | null,
    requireStable = true,
  ): Promise<ReadonlyMap<string, CommittedOffset>> {
    const { host, retry } = this.#cluster;
    const { groupId } = this;
    const asked =
      partitions === null
        ? null
        : [...groupByTopic(partitions)].map(([name, partitionIndexes]) => ({
            name,
            partitionIndexes,
          }));
    return withRetries(host, retry, async () => {
      const answer = await this.ask(offsetFetchApi, {
        groupId,
        topics: asked,
        groups: [{ groupId, topics: asked }],
        requireStable,
      });
      const { topics, errorCode } = answer.groups[0] ?? answer;
      this.check(errorCode, 'OffsetFetch');
      const found = new Map<string, CommittedOffset>();
      for (const { name, partitions: answered } of topics) {
        for (const each of answered) {
          const { partitionIndex: partition, committedOffset: offset } = each;
          check(each.errorCode, { topic: name, partition });
          const { committedLeaderEpoch: leaderEpoch, metadata } = each;
          if (offset >= 0)
            found.set(partitionKey(name, partition), {
              topic: name,
              partition,
              offset,
              leaderEpoch,
              metadata,
            });
        }
      }
      return found;
    });
  }

  async #find(): Promise<number> {
    const { groupId } = this;
    const answer = await this.#cluster.askAny(findCoordinatorApi, {
      key: groupId,
      keyType: GROUP_KEY,
      coordinatorKeys: [groupId],
    });
    const found = answer.coordinators[0] ?? answer;
    this.check(found.errorCode, 'FindCoordinator', found.errorMessage);
    this.#cluster.learnBroker(found.nodeId, { host: found.host, port: found.port });
    this.#nodeId = found.nodeId;
    return found.nodeId;
  }
}
