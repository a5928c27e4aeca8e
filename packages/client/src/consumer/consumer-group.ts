/**
 * The part of a consumer that deals with its consumer group: it joins the group, commits offsets, starts reading
 * assigned partitions and gives up revoked ones. A separate state machine decides when to take on or give up a
 * partition. That machine's interface is in group-membership.ts.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import { BrokerError, ClientError, CommitFailed, isRetriable } from '../errors/errors.ts';
import { GroupMember } from '../membership/group-member.ts';
import { assignorOf } from './assignors/by-name.ts';
import { GroupCoordinator, NO_MEMBER } from './group-coordinator.ts';
import type { MemberIdentity, OffsetToCommit } from './group-coordinator.ts';
import { consumerHeartbeats } from './consumer-heartbeat.ts';
import type { ConsumerState } from './consumer-state.ts';
import type { GroupMembership } from './group-membership.ts';
import { chooseProtocol, isDeclined } from './group-protocol.ts';
import { GroupWaits } from './group-waits.ts';
import { findGrownTopic } from './grown-topic.ts';
import { throwUnlessMissing } from './membership-failure.ts';
import { Membership } from './membership.ts';
import type { PartitionOwner } from './membership.ts';
import type { PartitionState } from './partition-state.ts';
import { toTopicPartition } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';
import type { TopicWatch } from './topic-watch.ts';

const ASSIGNORS_DEFAULT = ['cooperative-sticky'] as const;
const SESSION_TIMEOUT_MS = 45_000;
const HEARTBEAT_INTERVAL_MS = 3000;

export class ConsumerGroup {
  readonly coordinator: GroupCoordinator;
  /** Undefined until `subscribe` has chosen the protocol. */
  membership: GroupMembership | undefined;
  readonly #consumerState: ConsumerState;
  readonly #topics: TopicWatch;
  readonly #waits: GroupWaits;
  #subscription: readonly string[] = [];
  #joining: Promise<void> | undefined;
  #isLeaving = false;
  #committing: Promise<unknown> = Promise.resolve();

  constructor(consumerState: ConsumerState, topics: TopicWatch, groupId: string) {
    this.#consumerState = consumerState;
    this.#topics = topics;
    this.#waits = new GroupWaits(consumerState);
    this.coordinator = new GroupCoordinator(consumerState.cluster, groupId);
  }

  /** Joins the group, or changes the subscription. Resolves when the consumer begins to join. */
  async subscribe(topics: readonly string[]): Promise<void> {
    this.#subscription = topics;
    if (this.membership !== undefined)
      this.membership.send({ type: 'rejoin.requested', reason: 'the subscription changed' });
    else
      await (this.#joining ??= this.#join().finally(() => {
        this.#joining = undefined;
      }));
  }

  async #join(): Promise<void> {
    const { cluster, settings } = this.#consumerState;
    const protocol = await chooseProtocol(cluster, settings);
    this.#consumerState.throwIfOver();
    this.#begin(protocol === 'classic' ? this.#classicMembership() : this.#newMembership());
    this.#waits.every(settings.metadataMaxAgeMs, () => this.#watchTopics());
    let watching: Promise<unknown> | undefined;
    this.#consumerState.onTopicReplaced = () =>
      void (watching ??= this.#watchTopics().finally(() => (watching = undefined)));
    this.commitAtIntervals();
  }

  #begin(membership: GroupMembership): void {
    this.membership = membership;
    membership.actor.subscribe((snapshot) => {
      if (!snapshot.hasTag('failed') || membership !== this.membership) return;
      const { error } = snapshot.context;
      const { protocol } = this.#consumerState.settings;
      const isNew = membership instanceof GroupMember && membership.joined === undefined;
      if (!isNew || protocol !== undefined || !isDeclined(error)) this.#consumerState.fail(error);
      else {
        this.#begin(this.#classicMembership());
        void membership.leave();
      }
    });
    membership.send({ type: 'group.joined' });
  }

  /** Starts to commit at intervals, if `autoCommit` is set. */
  commitAtIntervals(): void {
    const { autoCommit, autoCommitIntervalMs } = this.#consumerState.settings;
    if (autoCommit) this.#waits.every(autoCommitIntervalMs, () => this.#autoCommit());
  }

  /** The offset after the processed records of each partition, unless it is committed already. */
  finishedOffsets(
    states: Iterable<PartitionState> = this.#consumerState.states,
  ): readonly OffsetToCommit[] {
    const offsets: OffsetToCommit[] = [];
    for (const { topic, partition, tracker, position, positionEpoch, committedOffset } of states) {
      const offset = tracker.committable;
      if (position === undefined || offset === committedOffset) continue;
      offsets.push({ topic, partition, offset, leaderEpoch: positionEpoch });
    }
    return offsets;
  }

  /**
   * Adds the epoch of the last record that was read. A consumer that continues there then ignores leaders of older
   * epochs (KIP-320).
   */
  readonly #withEpoch = (each: OffsetToCommit): OffsetToCommit => {
    const { position = -1, positionEpoch = -1 } = this.#consumerState.find(each) ?? {};
    return each.leaderEpoch === undefined && each.offset <= position
      ? { ...each, leaderEpoch: positionEpoch }
      : each;
  };

  /**
   * Sends one commit at a time. Otherwise an earlier commit that is repeated could arrive after a later commit, and
   * overwrite it.
   */
  commit(offsets: readonly OffsetToCommit[]): Promise<void> {
    // Use the identity at the time of the call. While the commit waits, the partitions may be lost, belong to other
    // members, and come back.
    const member = this.membership?.identity ?? NO_MEMBER;
    const states = offsets.map((each) => this.#consumerState.find(each));
    const isStillOurs = (): boolean =>
      member === this.membership?.identity && states.every((state) => state?.isAssigned);
    const committing = this.#committing.then(() => this.#commit(offsets, member, isStillOurs));
    this.#committing = committing.catch(() => {});
    return committing;
  }

  async #commit(
    offsets: readonly OffsetToCommit[],
    member: MemberIdentity,
    isStillOurs: () => boolean,
  ): Promise<void> {
    // The member may have lost a partition and got it again. The group would then accept an old offset, although other
    // members may have committed later ones.
    const given = this.membership && offsets.find((each) => this.#consumerState.wasGivenAway(each));
    if (given !== undefined)
      throw new CommitFailed(
        `${given.topic}-${given.partition}: the consumer has given the partition to another member of group ${this.coordinator.groupId}, which reads the records again`,
      );
    try {
      await this.coordinator.commit(offsets.map(this.#withEpoch), member, isStillOurs);
    } catch (error) {
      // An error of an earlier generation does not concern the current one.
      if (isExpelled(error) && member.generation === this.membership?.identity.generation)
        this.membership.send({ type: 'generation.lost' });
      throw error;
    }
    for (const each of offsets) {
      const state = this.#consumerState.find(each);
      if (state !== undefined) state.committedOffset = each.offset;
    }
  }

  /** Leaves the group. Without a membership, only commits the processed records, if `autoCommit` is set. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    const { settings, failure, assignment } = this.#consumerState;
    if (this.membership !== undefined) await this.membership.leave();
    else if (settings.autoCommit && failure === undefined)
      await this.#revoke(assignment).catch(() => {});
  }

  /** A member of a group with the new protocol (KIP-848). */
  #newMembership(): GroupMembership {
    const { cluster, settings } = this.#consumerState;
    const { serverAssignor = null, rebalanceTimeoutMs } = settings;
    const heartbeats = consumerHeartbeats(this.coordinator, {
      ...this.#nameAndRack(),
      serverAssignor,
      rebalanceTimeoutMs,
      subscription: () => this.#subscription,
    });
    return new GroupMember(cluster, this.coordinator, this.#owner, heartbeats);
  }

  #classicMembership(): GroupMembership {
    const { cluster, settings } = this.#consumerState;
    const { assignors = ASSIGNORS_DEFAULT, rebalanceTimeoutMs } = settings;
    const { sessionTimeoutMs = SESSION_TIMEOUT_MS } = settings;
    const { heartbeatIntervalMs = HEARTBEAT_INTERVAL_MS } = settings;
    return new Membership(cluster, this.coordinator, this.#owner, {
      ...this.#nameAndRack(),
      assignors: assignors.map(assignorOf),
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      heartbeatIntervalMs: Math.min(heartbeatIntervalMs, Math.floor(sessionTimeoutMs / 3)),
    });
  }

  #nameAndRack(): { readonly instanceId: string | null; readonly rackId: string | null } {
    const { groupInstanceId: instanceId = null, rackId } = this.#consumerState.settings;
    return { instanceId, rackId: rackId === '' ? null : rackId };
  }

  readonly #owner: PartitionOwner = {
    subscription: () => this.#subscription,
    owned: () => this.#consumerState.assignment,
    revoke: (partitions) => this.#revoke(partitions),
    assign: (partitions, signal) => this.#assign(partitions, signal),
    lose: (partitions) => this.#lose(partitions),
    partitionCounts: (topics) => this.#partitionCounts(topics),
  };

  async #partitionCounts(topics: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const { heartbeatIntervalMs = HEARTBEAT_INTERVAL_MS } = this.#consumerState.settings;
    for (const topic of topics)
      await this.#topics.load([topic], false).catch((error: unknown) => {
        throwUnlessMissing(error);
        // The broker that was asked may not know a new topic yet, so look again soon.
        this.#waits.after(heartbeatIntervalMs, () => void this.#watchTopics());
      });
    return new Map(topics.map((topic) => [topic, this.#topics.countOf(topic)]));
  }

  /**
   * Gives partitions back after the work on them is finished. First the consumer stops returning records of these
   * partitions to the program. Then it waits until the program has processed the earlier records, at most for the
   * rebalance timeout. With `autoCommit`, it then commits the offsets. If a partition was lost in the meantime, nothing
   * is committed for it.
   */
  async #revoke(partitions: readonly TopicPartition[]): Promise<void> {
    if (partitions.length === 0) return;
    const { settings } = this.#consumerState;
    const states = partitions.flatMap((each) => this.#consumerState.find(each) ?? []);
    for (const state of states) state.isSuspended = true;
    await this.#waits.settled(states, settings.rebalanceTimeoutMs);
    const stillOurs = states.filter(({ isAssigned }) => isAssigned);
    if (stillOurs.length === 0) return;
    try {
      await settings.onRevoked?.(stillOurs.map(toTopicPartition));
    } catch (error) {
      if (!this.#isUnheard) throw error;
      this.#consumerState.cluster.report(error);
      // The function may have failed to store what was processed, so nothing is committed.
      for (const state of stillOurs) this.#consumerState.drop(state);
      return;
    }
    if (settings.autoCommit && this.#consumerState.failure === undefined) {
      await this.commit(this.finishedOffsets(stillOurs)).catch((error: unknown) => {
        // The next owners of the partitions read the uncommitted records again.
        if (!(error instanceof CommitFailed || isRetriable(error))) throw error;
      });
    }
    // A commit that is repeated must not arrive after those of the next owner.
    await this.#committing;
    for (const state of stillOurs) this.#consumerState.drop(state);
  }

  /**
   * Adds the partitions before it calls `onAssigned`. So if they are lost during that call, `onLost` is called, too.
   */
  async #assign(partitions: readonly TopicPartition[], signal: AbortSignalLike): Promise<void> {
    const states = partitions.map((each) => {
      const state = this.#consumerState.add(each);
      state.isSuspended = true;
      return state;
    });
    try {
      if (partitions.length > 0) await this.#consumerState.settings.onAssigned?.(partitions);
    } catch (error) {
      // The assignment is repeated, but only for partitions that the consumer does not have. So remove them.
      for (const state of states) this.#consumerState.drop(state);
      if (this.#isUnheard || signal.aborted) this.#consumerState.cluster.report(error);
      throw error;
    }
    if (signal.aborted) return;
    for (const state of states) state.isSuspended = false;
    this.#consumerState.pump();
  }

  #lose(partitions: readonly TopicPartition[]): void {
    if (partitions.length === 0) return;
    for (const each of partitions) {
      const state = this.#consumerState.find(each);
      if (state !== undefined) this.#consumerState.drop(state);
    }
    this.#consumerState.notifyIdle();
    void this.#reportLoss(partitions);
  }

  async #reportLoss(partitions: readonly TopicPartition[]): Promise<void> {
    try {
      await this.#consumerState.settings.onLost?.(partitions);
    } catch (error) {
      if (this.#isUnheard) this.#consumerState.cluster.report(error);
      this.#consumerState.fail(error);
    }
  }

  /** Whether no `poll` would throw a further error. */
  get #isUnheard(): boolean {
    return this.#isLeaving || this.#consumerState.isOver;
  }

  async #autoCommit(): Promise<void> {
    const held = this.#consumerState.states.filter(({ isSuspended }) => !isSuspended);
    // Offsets that cannot be committed now are committed at the next interval, or when the partitions are revoked.
    await this.commit(this.finishedOffsets(held)).catch((error: unknown) => {
      if (!(error instanceof ClientError)) this.#consumerState.fail(error);
    });
  }

  /** Requests a rebalance if a topic has new partitions. */
  async #watchTopics(): Promise<void> {
    const grown = await findGrownTopic(this.#consumerState.cluster, this.#topics);
    if (grown !== undefined)
      this.membership?.send({
        type: 'rejoin.requested',
        reason: `${grown} now has ${this.#topics.countOf(grown)} partitions`,
      });
  }
}

/** Whether a commit has failed because the group has removed the member, and not only taken a partition from it. */
const isExpelled = (error: unknown): boolean =>
  error instanceof CommitFailed &&
  error.cause instanceof BrokerError &&
  error.cause.code !== ErrorCode.STALE_MEMBER_EPOCH;
