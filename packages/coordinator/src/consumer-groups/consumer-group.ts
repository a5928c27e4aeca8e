/**
 * Manages one consumer group (KIP-848): its state and the timeouts of its members. When a request changes the group,
 * the change takes effect in memory at once and is appended to __consumer_offsets. The response is sent only after the
 * appended records have been committed, that is, replicated.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Settled } from '../shards/append-queue.ts';
import { Deadlines } from '../groups/deadlines.ts';
import { PendingChanges } from '../groups/pending-changes.ts';
import type { GroupMetadataRecord } from '../groups/records/records.ts';
import { groupErrorOf } from '../shards/append-errors.ts';
import { assignmentDelayMs, decideAssignment } from './assignment-decision.ts';
import type { ConsumerGroupActor } from './consumer-group-actors.ts';
import type { ConsumerGroupEvent } from './consumer-group.machine.ts';
import { Draft } from './draft.ts';
import type { ConsumerGroupRecord } from './group-records.ts';
import type { ConsumerGroupPhase, ConsumerGroupState } from './group-state.ts';
import { removeMembers } from './heartbeat-decision.ts';
import type { HeartbeatOptions } from './heartbeat-decision.ts';
import type { ConsumerGroupServices } from './services.ts';

/**
 * A group with patterns looks at all topics again after this time, as in Kafka. Otherwise it would not notice that a user
 * may see more topics.
 */
const PATTERN_REFRESH_MS = 10 * 60 * 1000;

/** If the log has refused a target, the group waits at least this long before it tries again. */
const RETRY_MS = 1_000;

export interface ConsumerGroupListener {
  /** The group has no members, and nothing is pending. */
  onIdle(): void;
}

export class ConsumerGroup {
  readonly state: ConsumerGroupState;
  readonly actor: ConsumerGroupActor;
  readonly #services: ConsumerGroupServices;
  readonly #changes: PendingChanges<ConsumerGroupRecord | GroupMetadataRecord>;
  readonly #sessions: Deadlines;
  /**
   * The members that must take the next step of a rebalance. Each step must be done within the member's rebalance
   * timeout. A step is to give up partitions. With the classic protocol, there are two more steps: to join again, and
   * to request the partitions.
   */
  readonly #steps: Deadlines;
  /** The phase and the epoch that the actor knows. */
  #reported = '';
  /** The topics of the group may have changed since its last epoch. */
  #isRefreshDue = true;
  #refreshAtMs = 0;
  #isClosed = false;

  constructor(
    state: ConsumerGroupState,
    services: ConsumerGroupServices,
    listener: ConsumerGroupListener,
  ) {
    this.state = state;
    this.#services = services;
    this.#sessions = new Deadlines(services.clock, (memberIds) =>
      this.#expire(memberIds, 'its session has expired'),
    );
    this.#steps = new Deadlines(services.clock, (memberIds) =>
      this.#expire(memberIds, 'it has not taken its part in the rebalance in time'),
    );
    this.#changes = new PendingChanges({
      append: (records, settled, concluded) => services.append(records, settled, concluded),
      undo: (record) => {
        if (record.type !== 'groupMetadata') state.replay(record);
      },
      onUndone: () => this.resume(RETRY_MS),
      onIdle: () => {
        if (state.phase === 'Empty') listener.onIdle();
      },
    });
    this.actor = services.actors.create({ computeTarget: () => this.#computeTarget() });
  }

  get phase(): ConsumerGroupPhase {
    return this.#isClosed ? 'Dead' : this.state.phase;
  }

  get isIdle(): boolean {
    return this.state.phase === 'Empty' && this.#changes.isIdle;
  }

  /** Starts the deadlines of members that have none: after the log was read, and after changes were undone. */
  resume(delayMs = 0): void {
    for (const memberId of this.state.members.keys()) {
      if (!this.#sessions.has(memberId)) this.renew(memberId);
      this.#followAssignment(memberId);
    }
    this.#report(delayMs);
  }

  /** A topic of the group was created or deleted, or has more partitions. The next heartbeat takes this into account. */
  refreshTopics(): void {
    this.#isRefreshDue = true;
  }

  /** A heartbeat has taken the topics into account. */
  topicsRefreshed(): void {
    this.#isRefreshDue = false;
    this.#refreshAtMs = this.#services.clock.monotonicMs() + PATTERN_REFRESH_MS;
  }

  /**
   * Decides a request and stores its effect. `decide` returns NONE or the reason for a refusal, which changes nothing.
   * `settled` gets the outcome, and the epoch of the member after this change. A heartbeat that is accepted but changes
   * nothing is answered as soon as all earlier changes are committed.
   */
  change(
    decide: (draft: Draft, options: HeartbeatOptions) => ErrorCode,
    settled: (errorCode: ErrorCode, memberEpoch: number) => void,
    memberId = '',
  ): void {
    if (this.#isClosed) return settled(ErrorCode.NOT_COORDINATOR, 0);
    if (this.#changes.isOverdue) {
      // The log does not respond, so the request is refused. The member's session continues, because the member has
      // done nothing wrong.
      if (this.#sessions.has(memberId)) this.renew(memberId);
      return settled(ErrorCode.COORDINATOR_NOT_AVAILABLE, 0);
    }
    const draft = new Draft(this.state);
    const options = this.#options();
    const errorCode = this.#decide(() => decide(draft, options));
    if (errorCode !== ErrorCode.NONE) {
      draft.undo();
      return settled(errorCode, 0);
    }
    const { members, classicMembers } = this.state;
    if (members.size > 0 && classicMembers === members.size) this.#services.onlyClassicLeft(draft);
    this.#follow(draft);
    if (this.state.members.has(memberId)) this.renew(memberId);
    const epoch = this.state.members.get(memberId)?.assignment.epoch ?? 0;
    this.#changes.add(draft, (appendError) => settled(groupErrorOf(appendError), epoch));
  }

  /** Applies records that do not come from a member. Resolves when they are committed or undone. */
  write(records: readonly ConsumerGroupRecord[]): Promise<ErrorCode> {
    return new Promise((resolve) =>
      this.change((draft) => {
        draft.apply(records);
        return ErrorCode.NONE;
      }, resolve),
    );
  }

  /** Settles when all earlier changes are committed. */
  whenStored(settled: Settled): void {
    this.#changes.add({ records: [], undoing: [] }, (errorCode) =>
      settled(groupErrorOf(errorCode)),
    );
  }

  /** The member has sent a request. */
  renew(memberId: string): void {
    const classic = this.state.members.get(memberId)?.subscription.classic;
    const { sessionTimeoutMs } = this.#services.config(this.state.groupId);
    this.#sessions.set(memberId, classic?.sessionTimeoutMs ?? sessionTimeoutMs);
  }

  /** The member must take the next step of the rebalance in time. */
  awaitNextStep(memberId: string): void {
    const member = this.state.members.get(memberId);
    if (member !== undefined && !this.#steps.has(memberId))
      this.#steps.set(memberId, member.subscription.rebalanceTimeoutMs);
  }

  stepDone(memberId: string): void {
    this.#steps.delete(memberId);
  }

  /** The group does nothing afterwards. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#sessions.clear();
    this.#steps.clear();
    this.actor.send({ type: 'group.closed' });
  }

  log(message: string, memberId: string, reason?: string): void {
    const { groupId, epoch } = this.state;
    this.#services.logger.info(message, { groupId, epoch, memberId, ...(reason && { reason }) });
  }

  #decide(decide: () => ErrorCode): ErrorCode {
    try {
      return decide();
    } catch (error) {
      const { groupId } = this.state;
      this.#services.logger.error('a request of a group could not be decided', { groupId, error });
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    }
  }

  #options(): HeartbeatOptions {
    const { clock, topics, patterns, config } = this.#services;
    const settings = config(this.state.groupId);
    const arePatternsOld = this.state.patterns.size > 0 && clock.monotonicMs() >= this.#refreshAtMs;
    return {
      topics,
      patterns,
      membersMax: settings.membersMax,
      heartbeatIntervalMs: settings.heartbeatIntervalMs,
      intervalMs: settings.assignmentIntervalMs,
      defaultAssignor: settings.assignors[0]!,
      nowMs: clock.wallTimeMs(),
      isRefreshDue: this.#isRefreshDue || arePatternsOld,
    };
  }

  /** Updates the deadlines and the state machine after a change. */
  #follow({ records }: Draft): void {
    if (records.length === 0) return;
    for (const record of records) {
      if (record.type === 'consumerGroupAssignment') this.#followAssignment(record.memberId);
      if (record.type !== 'consumerGroupMember') continue;
      if (!this.state.members.has(record.memberId)) this.#sessions.delete(record.memberId);
      else if (!this.#sessions.has(record.memberId)) this.renew(record.memberId);
    }
    this.#report();
  }

  #followAssignment(memberId: string): void {
    const member = this.state.members.get(memberId);
    if (member === undefined || member.assignment.state !== 'unrevoked') this.stepDone(memberId);
    // A member with the classic protocol has a time limit for each of its requests.
    else if (member.subscription.classic === null)
      this.#steps.set(memberId, member.subscription.rebalanceTimeoutMs);
  }

  #report(delayMs = 0): void {
    const { phase, epoch } = this.state;
    const next = phase === 'Assigning' ? `${phase} ${epoch}` : phase;
    if (next === this.#reported || this.#isClosed) return;
    this.#reported = next;
    this.actor.send(this.#eventFor(phase, delayMs));
  }

  #eventFor(phase: ConsumerGroupState['phase'], delayMs: number): ConsumerGroupEvent {
    switch (phase) {
      case 'Empty':
        return { type: 'group.emptied' };
      case 'Assigning':
        return {
          type: 'target.outdated',
          delayMs: Math.max(assignmentDelayMs(this.state, this.#options()), delayMs),
        };
      case 'Reconciling':
        return { type: 'target.computed' };
      case 'Stable':
        return { type: 'members.reconciled' };
    }
  }

  /**
   * Called by the state machine after the assignment interval, if no heartbeat has computed the target before. The
   * interval is over, so `intervalMs` is 0.
   */
  #computeTarget(): void {
    this.change(
      (draft, options) => {
        draft.apply(decideAssignment(this.state, { ...options, intervalMs: 0 }));
        return ErrorCode.NONE;
      },
      () => {},
    );
  }

  #expire(memberIds: readonly string[], reason: string): void {
    const known = memberIds.filter((it) => this.state.members.has(it));
    if (known.length === 0) return;
    if (this.#changes.isOverdue) {
      // The log does not respond, so the requests of these members are refused. Their sessions continue.
      for (const memberId of known) this.renew(memberId);
      return;
    }
    for (const memberId of known) this.log('member removed', memberId, reason);
    this.change(
      (draft, { topics }) => {
        removeMembers(draft, known, topics);
        return ErrorCode.NONE;
      },
      () => {},
    );
  }
}
