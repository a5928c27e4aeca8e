/**
 * Manages one group that uses the classic protocol (JoinGroup and SyncGroup). `Group` validates each request, updates
 * the list of members, and sends an event to the group's state machine (group.machine.ts). The machine's actions then
 * send the responses and write the group's metadata to __consumer_offsets.
 */
import { ErrorCode } from '@odradek/protocol';
import { readClassicAssignment, withoutTopics } from './consumer-protocol.ts';
import type { Committer } from '../offsets/committer.ts';
import type { GroupActor } from './group-actors.ts';
import { GroupMachineEffects } from './group-effects.ts';
import { GroupJoins } from './group-joins.ts';
import { GroupState } from './group-state.ts';
import type { GroupEnvironment } from './group-state.ts';
import type { GroupPhase } from './group.machine.ts';
import { validateMember } from './member-check.ts';
import type {
  HeartbeatRequest,
  JoinGroupReply,
  JoinGroupRequest,
  LeaveGroupRequest,
  RequestContext,
  SyncGroupReply,
  SyncGroupRequest,
} from '../groups/messages.ts';
import { NO_MEMBER_ID, syncRefusal, syncReply } from './replies.ts';
import type { Answer } from './member.ts';
import type { Roster } from './roster.ts';
import type { Expired } from './sessions.ts';
import { CONSUMER_PROTOCOL_TYPE } from './subscription.ts';

export interface GroupServices extends GroupEnvironment {
  /** The group is idle. It can be closed, unless its last generation could not be written to the log. */
  onIdle(group: Group): void;
  /** An invariant of this group was violated. */
  onBroken(group: Group, error: unknown): void;
}

export type LeavingMember = LeaveGroupRequest['members'][number];

export interface LeftMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly errorCode: ErrorCode;
}

/**
 * New members and the next generation are only in memory at first. They are written to the log together with the
 * assignments. The group uses assignments and the new ids of static members only after they are committed. OffsetsImage
 * contains what is committed.
 */
export class Group {
  readonly #state: GroupState;
  readonly #joins: GroupJoins;
  readonly #effects: GroupMachineEffects;

  constructor(groupId: string, services: GroupServices) {
    this.#state = new GroupState(groupId, services, {
      onIdle: () => services.onIdle(this),
      onBroken: (error) => services.onBroken(this, error),
      onExpired: (expired) => this.#removeExpired(expired),
    });
    this.#joins = new GroupJoins(this.#state);
    this.#effects = new GroupMachineEffects(this.#state, this.#joins);
    this.#state.start(this.#effects);
  }

  get groupId(): string {
    return this.#state.groupId;
  }

  get roster(): Roster {
    return this.#state.roster;
  }

  /** The state machine, for inspection. */
  get actor(): GroupActor {
    return this.#state.actor;
  }

  get phase(): GroupPhase {
    return this.#state.phase;
  }

  /** When the group entered its current state (wall time). */
  get stateTimestampMs(): number {
    return this.#state.stateTimestampMs;
  }

  /** The group has no members, no unused member ids and no pending writes. */
  get isIdle(): boolean {
    return this.#state.isIdle;
  }

  join(request: JoinGroupRequest, context: RequestContext, answer: Answer<JoinGroupReply>): void {
    this.#joins.join(request, context, answer);
  }

  sync(request: SyncGroupRequest, answer: Answer<SyncGroupReply>): void {
    const { roster, phase } = this.#state;
    if (phase === 'Dead') return answer(syncRefusal(ErrorCode.COORDINATOR_NOT_AVAILABLE));
    const { errorCode, member } = validateMember(roster, request.memberId, request.groupInstanceId);
    if (member === undefined) return answer(syncRefusal(errorCode));
    if (request.generationId !== roster.generation)
      return answer(syncRefusal(ErrorCode.ILLEGAL_GENERATION));
    if (
      differs(request.protocolType, roster.protocolType) ||
      differs(request.protocolName, roster.protocolName)
    ) {
      return answer(syncRefusal(ErrorCode.INCONSISTENT_GROUP_PROTOCOL));
    }
    if (phase === 'PreparingRebalance') return answer(syncRefusal(ErrorCode.REBALANCE_IN_PROGRESS));
    member.isSyncPending = false;
    if (phase === 'Stable') return answer(syncReply(roster, member));
    // A second SyncGroup replaces the first one, because the client no longer waits for the first response.
    member.sync?.(syncRefusal(ErrorCode.REBALANCE_IN_PROGRESS));
    member.sync = answer;
    if (member.memberId !== roster.leaderId) return;
    this.#state.assignments = new Map(
      request.assignments.map(({ memberId, assignment }) => [
        memberId,
        this.#withoutPaused(assignment).slice(),
      ]),
    );
    this.#state.send({ type: 'assignment.received' });
  }

  heartbeat(request: HeartbeatRequest): ErrorCode {
    const { phase } = this.#state;
    if (phase === 'Dead') return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    const { errorCode, member } = validateMember(
      this.#state.roster,
      request.memberId,
      request.groupInstanceId,
    );
    if (member === undefined) return errorCode;
    if (request.generationId !== this.#state.roster.generation) return ErrorCode.ILLEGAL_GENERATION;
    this.#state.sessions.renew(member);
    return phase === 'PreparingRebalance' ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE;
  }

  /** Checks with Kafka's rules whether the sender may commit offsets. A commit of a member counts as a heartbeat. */
  acceptCommit({ memberId, groupInstanceId, generation, isTransactional }: Committer): ErrorCode {
    const { phase } = this.#state;
    if (phase === 'Dead') return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    // Admin tools and consumers with manual assignment may commit while the group has no members.
    if (generation < 0 && phase === 'Empty') return ErrorCode.NONE;
    // Producers older than KIP-447 do not name the member for which they commit. Outdated ones are fenced by their
    // producer epoch.
    if (generation < 0 && memberId === NO_MEMBER_ID && groupInstanceId === null)
      return isTransactional ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID;
    const { errorCode, member } = validateMember(this.#state.roster, memberId, groupInstanceId);
    if (member === undefined) return errorCode;
    if (generation !== this.#state.roster.generation) return ErrorCode.ILLEGAL_GENERATION;
    // The member already has the new generation, but not yet its assignment.
    if (phase === 'CompletingRebalance' && !isTransactional) return ErrorCode.REBALANCE_IN_PROGRESS;
    this.#state.sessions.renew(member);
    return ErrorCode.NONE;
  }

  leave(leaving: readonly LeavingMember[]): readonly LeftMember[] {
    let hasLeft = false;
    let hasPendingLeft = false;
    const left = leaving.map(({ memberId, groupInstanceId, reason }): LeftMember => {
      if (this.#state.roster.pending.delete(memberId)) {
        hasPendingLeft = true;
        return { memberId, groupInstanceId, errorCode: ErrorCode.NONE };
      }
      const { errorCode, member } = this.#leavingMember(memberId, groupInstanceId);
      if (member !== undefined) {
        hasLeft = true;
        this.#state.log('member left', { memberId: member.memberId, groupInstanceId, reason });
        this.#state.remove(member, ErrorCode.UNKNOWN_MEMBER_ID);
      }
      return { memberId, groupInstanceId, errorCode };
    });
    if (hasLeft) this.#state.notify('member.left');
    else if (hasPendingLeft) this.#state.notify('pending.changed');
    this.#state.reportIfIdle();
    return left;
  }

  /** Whether a member has partitions of the topic. True if the assignments cannot be read. */
  reads(topic: string): boolean {
    return [...this.#state.roster.members.values()].some(
      ({ assignment }) =>
        readClassicAssignment(assignment)?.some((each) => each.topic === topic) ?? true,
    );
  }

  /** Makes all members join again. Members above group.max.size are removed. */
  rebalance(): void {
    this.#state.notify('rebalance.requested');
  }

  /** Call this when the log no longer contains the group. Resets the state of the group, unless it has new members. */
  forget(): void {
    if (this.#state.phase !== 'Empty') return;
    this.#state.roster.generation = 0;
    this.#state.roster.protocolType = null;
    this.#state.reportIfIdle();
  }

  /** Answers all waiting members. The group does nothing afterwards. */
  close(errorCode: ErrorCode): void {
    this.#state.send({ type: 'group.closed', errorCode });
  }

  /** Writes the empty state again after a failed write. */
  storeEmptyGroup(): void {
    this.#effects.storeEmptyGroup(this.#state.stateTimestampMs);
  }

  /** Answers all waiting members after a violated invariant. The state machine no longer runs. */
  dismissEveryone(errorCode: ErrorCode): void {
    this.#effects.dismissEveryone(errorCode);
  }

  /** The leader of the group does not know which topics are paused. */
  #withoutPaused(assignment: Uint8Array): Uint8Array {
    const { roster, environment } = this.#state;
    return roster.protocolType === CONSUMER_PROTOCOL_TYPE
      ? withoutTopics(assignment, (topic) => environment.isPaused(topic))
      : assignment;
  }

  /** An admin tool may name a static member without its member id. */
  #leavingMember(
    memberId: string,
    groupInstanceId: string | null,
  ): ReturnType<typeof validateMember> {
    const holder =
      memberId === NO_MEMBER_ID && groupInstanceId !== null
        ? this.#state.roster.staticMember(groupInstanceId)
        : undefined;
    return validateMember(this.#state.roster, holder?.memberId ?? memberId, groupInstanceId);
  }

  #removeExpired({ members, pending }: Expired): void {
    for (const member of members) {
      this.#state.log('member expired', {
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
      });
      this.#state.remove(member, ErrorCode.UNKNOWN_MEMBER_ID);
    }
    if (members.length > 0) this.#state.notify('member.left');
    else if (pending.length > 0) this.#state.notify('pending.changed');
    this.#state.reportIfIdle();
  }
}

/** SyncGroup versions before 5 and some clients send null. */
function differs(asked: string | null, actual: string | null): boolean {
  return asked !== null && actual !== null && asked !== actual;
}
