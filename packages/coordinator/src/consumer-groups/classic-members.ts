/**
 * A consumer group (KIP-848) can have members that still use the classic protocol. This module answers their requests.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type {
  HeartbeatRequest,
  JoinGroupReply,
  JoinGroupRequest,
  LeaveGroupRequest,
  RequestContext,
  SyncGroupReply,
  SyncGroupRequest,
} from '../groups/messages.ts';
import { joinRefusal, NO_MEMBER_ID, syncRefusal } from '../classic-groups/replies.ts';
import {
  classicAssignmentOf,
  decideClassicJoin,
  findClassicMember,
  mustRejoin,
} from './classic-decisions.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { findMember } from './heartbeat-check.ts';
import { removeMembers } from './heartbeat-decision.ts';

const PROTOCOL_TYPE = 'consumer';
/** From this version on, a new dynamic member must request its id first. */
const MEMBER_ID_REQUIRED_SINCE = 4;

type LeavingMember = LeaveGroupRequest['members'][number];

interface LeftMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly errorCode: ErrorCode;
}

export interface ClassicMembersOptions {
  readonly newMemberId: (prefix: string) => string;
  readonly topicName: (topicId: Uuid) => string | undefined;
}

export class ClassicMembers {
  readonly #group: ConsumerGroup;
  readonly #options: ClassicMembersOptions;

  constructor(group: ConsumerGroup, options: ClassicMembersOptions) {
    this.#group = group;
    this.#options = options;
  }

  join(
    request: JoinGroupRequest,
    { apiVersion, clientId, clientHost }: RequestContext,
    answer: (reply: JoinGroupReply) => void,
  ): void {
    const { sessionTimeoutMs, groupInstanceId: instanceId } = request;
    const isNew = request.memberId === NO_MEMBER_ID;
    const memberId = isNew ? this.#options.newMemberId(instanceId ?? clientId) : request.memberId;
    // Copied, because the bytes of a request are a view of a shared buffer.
    const protocols = request.protocols.map((it) => ({ ...it, metadata: it.metadata.slice() }));
    const join = {
      memberId,
      instanceId,
      isNew,
      needsId: isNew && instanceId === null && apiVersion >= MEMBER_ID_REQUIRED_SINCE,
      protocolType: request.protocolType,
      protocols,
      sessionTimeoutMs,
      // Version 0 has only one timeout.
      rebalanceTimeoutMs: apiVersion === 0 ? sessionTimeoutMs : request.rebalanceTimeoutMs,
      clientId,
      clientHost,
    };
    this.#group.change(
      (draft, options) => {
        // The rights of this client say nothing about the topics that a pattern may select.
        const isRefreshDue = options.isRefreshDue && this.#group.state.patterns.size === 0;
        const errorCode = decideClassicJoin(draft, join, { ...options, isRefreshDue });
        if (errorCode === ErrorCode.NONE && isRefreshDue) this.#group.topicsRefreshed();
        return errorCode;
      },
      (errorCode, epoch) => {
        if (errorCode === ErrorCode.MEMBER_ID_REQUIRED)
          return answer(joinRefusal(memberId, errorCode));
        if (errorCode !== ErrorCode.NONE) return answer(joinRefusal(request.memberId, errorCode));
        // The group has become a classic one, where the member has to join again.
        if (!this.#group.state.members.has(memberId))
          return answer(joinRefusal(memberId, ErrorCode.REBALANCE_IN_PROGRESS));
        // The member gets its partitions with the next SyncGroup, which must come in time.
        this.#group.stepDone(memberId);
        this.#group.awaitNextStep(memberId);
        answer({
          ...joinRefusal(memberId, errorCode),
          generationId: epoch,
          protocolType: PROTOCOL_TYPE,
          protocolName: protocols[0]!.name,
        });
      },
      memberId,
    );
  }

  sync(request: SyncGroupRequest, answer: (reply: SyncGroupReply) => void): void {
    const { protocolType, protocolName } = request;
    const found = findClassicMember(this.#group.state, request);
    if ('errorCode' in found) return answer(syncRefusal(found.errorCode));
    const { member } = found;
    const { protocols } = member.subscription.classic!;
    const isSame =
      (protocolType ?? PROTOCOL_TYPE) === PROTOCOL_TYPE &&
      (protocolName ?? protocols[0]!.name) === protocols[0]!.name;
    if (!isSame) return answer(syncRefusal(ErrorCode.INCONSISTENT_GROUP_PROTOCOL));
    const { epoch, state } = member.assignment;
    // A member that is giving up partitions has already joined for the new target.
    if (this.#group.state.targetEpoch > epoch && state !== 'unrevoked') {
      this.#group.awaitNextStep(member.memberId);
      return answer(syncRefusal(ErrorCode.REBALANCE_IN_PROGRESS));
    }
    this.#group.whenStored((errorCode) => {
      if (errorCode !== ErrorCode.NONE) return answer(syncRefusal(errorCode));
      this.#group.stepDone(member.memberId);
      this.#group.renew(member.memberId);
      const assignment = classicAssignmentOf(member, this.#options.topicName);
      answer({ errorCode, protocolType, protocolName, assignment });
    });
  }

  heartbeat(request: HeartbeatRequest): ErrorCode {
    const found = findClassicMember(this.#group.state, request);
    if ('errorCode' in found) return found.errorCode;
    const { member } = found;
    this.#group.renew(member.memberId);
    if (!mustRejoin(this.#group.state, member)) return ErrorCode.NONE;
    this.#group.awaitNextStep(member.memberId);
    return ErrorCode.REBALANCE_IN_PROGRESS;
  }

  /** Returns the outcome for each member. */
  leave(leaving: readonly LeavingMember[]): readonly LeftMember[] {
    const { state } = this.#group;
    const found = leaving.map(({ memberId, groupInstanceId }) => {
      // An admin tool may name a static member without its member id.
      const holder = memberId === NO_MEMBER_ID ? state.staticMember(groupInstanceId) : undefined;
      return findMember(state, holder?.memberId ?? memberId, groupInstanceId);
    });
    const memberIds = found.flatMap((it) => ('member' in it ? [it.member.memberId] : []));
    if (memberIds.length > 0)
      this.#group.change(
        (draft, { topics }) => {
          removeMembers(draft, [...new Set(memberIds)], topics);
          return ErrorCode.NONE;
        },
        () => {},
      );
    return leaving.map(({ memberId, groupInstanceId }, index) => {
      const it = found[index]!;
      const errorCode = 'refused' in it ? it.refused.errorCode : ErrorCode.NONE;
      return { memberId, groupInstanceId, errorCode };
    });
  }
}
