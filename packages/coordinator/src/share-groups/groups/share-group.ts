/**
 * Manages one share group (KIP-932): its state, the sessions of its members, and its uncommitted changes. A change
 * takes effect in memory immediately and is then written to __consumer_offsets. The request that caused it is answered
 * once that write is committed, that is, fully replicated.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Settled } from '../../shards/append-queue.ts';
import { NO_PARTITIONS, samePartitions, topicPartitions } from '../../groups/partitions.ts';
import { Deadlines } from '../../groups/deadlines.ts';
import type { RequestContext } from '../../groups/messages.ts';
import { PendingChanges } from '../../groups/pending-changes.ts';
import type { Change } from '../../groups/pending-changes.ts';
import { groupErrorOf } from '../../shards/append-errors.ts';
import type { ShareAssignment, ShareGroupRecord } from './group-records.ts';
import { InitializationWaits, initializeMissing } from './initialization.ts';
import type { InitializedGroup } from './initialization.ts';
import { decideDeparture, decideHeartbeat, JOINING, waitForTargetMs } from './member-decisions.ts';
import type { MemberContext } from './member-decisions.ts';
import type { HeartbeatReply, HeartbeatRequest } from './messages.ts';
import type { ShareGroupServices } from './services.ts';
import type { ShareGroupActor } from './share-group-actors.ts';
import { ShareGroupState } from './share-group-state.ts';
import type { ShareGroupEvent, ShareGroupPhase } from './share-group.machine.ts';
import { areInitialized } from './stored-partitions.ts';
import { TaskOrder } from './task-order.ts';

/** A member that waits for partitions sends its next heartbeat after this time, if its interval is longer. */
const EARLY_HEARTBEAT_MS = 1_000;
/** After this number of missed heartbeats, other members also get the partitions of a silent member. */
const MISSED_HEARTBEATS = 2;

type Answer = (reply: HeartbeatReply) => void;

export class ShareGroup implements InitializedGroup {
  readonly state: ShareGroupState;
  /** Creates and deletes the states of partitions. */
  readonly tasks = new TaskOrder();
  readonly #services: ShareGroupServices;
  readonly #changes: PendingChanges<ShareGroupRecord>;
  readonly #sessions: Deadlines;
  /** When the members that have sent a heartbeat become silent. */
  readonly #silences: Deadlines;
  /** Members whose sessions go on, but which have probably crashed. */
  readonly #silent = new Set<string>();
  readonly #waits: InitializationWaits;
  /** Created for the first member, because most groups in the log may be empty. */
  #actor: ShareGroupActor | undefined;
  /** The error for all requests, or NONE. */
  #closedWith: ErrorCode = ErrorCode.NONE;

  constructor(groupId: string, services: ShareGroupServices) {
    this.state = new ShareGroupState(groupId);
    this.#services = services;
    this.#waits = new InitializationWaits(services.clock);
    this.#sessions = new Deadlines(services.clock, (memberIds) => this.#expire(memberIds));
    this.#silences = new Deadlines(services.clock, (memberIds) => {
      for (const memberId of memberIds) this.#silent.add(memberId);
      this.#requestAssignment();
    });
    this.#changes = new PendingChanges({
      append: (records, settled, concluded) => services.append(records, settled, concluded),
      undo: (record) => this.state.replay(record),
      onUndone: () => this.resume(),
      onIdle: () => services.onIdle(this),
    });
  }

  /** Undefined if the group has had no members since the log was read. */
  get actor(): ShareGroupActor | undefined {
    return this.#actor;
  }

  get phase(): ShareGroupPhase {
    if (this.#closedWith !== ErrorCode.NONE) return 'Dead';
    return this.state.members.size === 0 ? 'Empty' : 'Stable';
  }

  /** Starts the sessions of members that have none: after the log was read, and after changes were undone. */
  resume(): void {
    const { groupId, members } = this.state;
    const { sessionTimeoutMs, heartbeatIntervalMs } = this.#services.config(groupId);
    for (const memberId of members.keys()) {
      if (!this.#sessions.has(memberId)) this.#sessions.set(memberId, sessionTimeoutMs);
      // Such a member may have been silent when the target was computed. Then its next heartbeat computes a new one.
      if (this.#isBehindTarget(memberId)) this.#silent.add(memberId);
      else if (!this.#silences.has(memberId))
        this.#silences.set(memberId, MISSED_HEARTBEATS * heartbeatIntervalMs);
    }
    this.#reportMembers();
  }

  heartbeat(request: HeartbeatRequest, from: RequestContext, answer: Answer): void {
    const isJoining = request.memberEpoch === JOINING;
    this.#heartbeat(request, from, (reply) => {
      // The first response has the partitions, if their states can be created soon.
      if (!isJoining || reply.errorCode !== ErrorCode.NONE || !this.#isWaitingForStates())
        return answer(reply);
      this.#waits.add(() =>
        this.#heartbeat({ ...request, memberEpoch: reply.memberEpoch }, from, answer),
      );
    });
  }

  leave({ memberId, memberEpoch }: HeartbeatRequest, answer: Answer): void {
    if (!this.state.members.has(memberId))
      return answer(
        refusalOf(ErrorCode.UNKNOWN_MEMBER_ID, `${memberId} is not a member of the share group`),
      );
    this.#services.logger.debug('member left', { groupId: this.state.groupId, memberId });
    this.#remove([memberId], (errorCode) =>
      answer(
        errorCode === ErrorCode.NONE
          ? { errorCode, errorMessage: null, memberId, memberEpoch, heartbeatIntervalMs: 0 }
          : refusalOf(errorCode),
      ),
    );
  }

  /** Applies the records, and resolves when they are committed or undone. */
  write(records: readonly ShareGroupRecord[]): Promise<ErrorCode> {
    return new Promise((resolve) => this.#commit(this.#apply(records), resolve));
  }

  /** Whether no change waits for its commit, and nothing else is in progress. */
  get isIdle(): boolean {
    return this.#changes.isIdle && this.tasks.isIdle;
  }

  /** The group does nothing afterwards. */
  close(errorCode: ErrorCode): void {
    if (this.#closedWith !== ErrorCode.NONE) return;
    this.#closedWith = errorCode;
    this.#sessions.clear();
    this.#silences.clear();
    this.#waits.end();
    this.#send({ type: 'group.closed' });
  }

  #heartbeat(request: HeartbeatRequest, from: RequestContext, answer: Answer): void {
    const { clock, topics, logger } = this.#services;
    const { memberId, groupId } = request;
    if (this.#closedWith !== ErrorCode.NONE) return answer(refusalOf(this.#closedWith));
    if (this.#changes.isOverdue) return answer(refusalOf(ErrorCode.COORDINATOR_NOT_AVAILABLE));
    const config = this.#services.config(groupId);
    // Written out, because copying all properties takes longer than the rest of a heartbeat.
    const context: MemberContext = {
      clientId: from.clientId,
      clientHost: from.clientHost,
      nowMs: clock.wallTimeMs(),
      assignmentIntervalMs: config.assignmentIntervalMs,
      membersMax: config.membersMax,
      silent: this.#silent,
      topics,
    };
    if (this.#silent.delete(memberId)) this.#requestAssignment();
    this.#silences.set(memberId, MISSED_HEARTBEATS * config.heartbeatIntervalMs);
    const before = this.state.assignments.get(memberId);
    const decision = decideHeartbeat(this.state, request, context);
    if (decision.type === 'refuse') return answer(refusalOf(decision.errorCode, decision.message));
    if (before === undefined) logger.debug('member joined', { groupId, memberId });
    const change = this.#apply(decision.records);
    this.#sessions.set(memberId, config.sessionTimeoutMs);
    if (this.#isWaitingForStates()) this.#send({ type: 'partitions.missing' });
    const reply = replyOf(request, before, this.state.assignments.get(memberId)!);
    const heartbeatIntervalMs = Math.min(config.heartbeatIntervalMs, this.#patienceMs(context));
    this.#commit(change, (errorCode) =>
      answer(
        errorCode === ErrorCode.NONE ? { ...reply, heartbeatIntervalMs } : refusalOf(errorCode),
      ),
    );
  }

  /** How long a member may wait until it asks for further partitions. */
  #patienceMs(context: MemberContext): number {
    if (this.#isWaitingForStates()) return EARLY_HEARTBEAT_MS;
    return this.state.targetEpoch < this.state.epoch
      ? waitForTargetMs(this.state, context) + 1
      : Infinity;
  }

  #isBehindTarget(memberId: string): boolean {
    const { assignments, targetEpoch } = this.state;
    return (assignments.get(memberId)?.epoch ?? 0) < targetEpoch;
  }

  #isWaitingForStates(): boolean {
    const { stored, topics } = this.state;
    return !areInitialized(stored, topics, this.#services.topics);
  }

  async #initialize(): Promise<void> {
    const isDone = await this.tasks.run(() => initializeMissing(this, this.#services));
    this.#send({ type: isDone ? 'initialization.succeeded' : 'initialization.failed' });
    this.#waits.end();
    if (this.isIdle) this.#services.onIdle(this);
  }

  #expire(memberIds: readonly string[]): void {
    const known = memberIds.filter((it) => this.state.members.has(it));
    if (known.length === 0) return;
    const { groupId } = this.state;
    this.#services.logger.info('members expired', { groupId, memberIds: known });
    this.#remove(known, () => {});
  }

  /** The next heartbeat of a member computes a new target. */
  #requestAssignment(): void {
    const { groupId, members, epoch } = this.state;
    if (members.size === 0) return;
    const value = { epoch: epoch + 1, metadataHash: 0 };
    this.#commit(this.#apply([{ type: 'shareGroupEpoch', groupId, value }]), () => {});
  }

  #remove(memberIds: readonly string[], answer: Settled): void {
    for (const memberId of memberIds) {
      this.#sessions.delete(memberId);
      this.#silences.delete(memberId);
      this.#silent.delete(memberId);
    }
    this.#commit(this.#apply(decideDeparture(this.state, memberIds)), answer);
  }

  #apply(records: readonly ShareGroupRecord[]): Change<ShareGroupRecord> {
    const undoing = records.map((record) => this.state.replay(record));
    if (records.length > 0) this.#reportMembers();
    return { records, undoing };
  }

  #commit(change: Change<ShareGroupRecord>, answer: Settled): void {
    this.#changes.add(change, (errorCode) => answer(groupErrorOf(errorCode)));
  }

  #reportMembers(): void {
    if (this.state.members.size === 0) return this.#send({ type: 'members.gone' });
    this.#actor ??= this.#services.actors.create({
      initializePartitions: () => void this.#initialize(),
    });
    this.#send({ type: 'members.present' });
  }

  #send(event: ShareGroupEvent): void {
    if (this.#actor?.getSnapshot().status === 'active') this.#actor.send(event);
  }
}

export const refusalOf = (
  errorCode: ErrorCode,
  errorMessage: string | null = null,
): HeartbeatReply => ({
  errorCode,
  errorMessage,
  memberId: null,
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
});

/** A member gets its partitions when it joins, when it sends all its fields, and when they have changed. */
function replyOf(
  { memberId, memberEpoch, subscribedTopicNames }: HeartbeatRequest,
  before: ShareAssignment | undefined,
  { epoch, assigned }: ShareAssignment,
): HeartbeatReply {
  const isFull = memberEpoch === JOINING || subscribedTopicNames !== null;
  const isUnchanged = samePartitions(before?.assigned ?? NO_PARTITIONS, assigned);
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: 0,
    assignment: !isFull && isUnchanged ? null : { topicPartitions: topicPartitions(assigned) },
  };
}
