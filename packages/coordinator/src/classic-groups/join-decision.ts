/** Decides the result of a JoinGroup request. The code in this file has no side effects. */
import { ErrorCode } from '@odradek/protocol';
import type { GroupConfig } from '../groups/config.ts';
import type { GroupPhase } from './group.machine.ts';
import { validateMember } from './member-check.ts';
import type { JoinGroupReply, JoinGroupRequest, RequestContext } from '../groups/messages.ts';
import { joinRefusal, joinReply, NO_MEMBER_ID } from './replies.ts';
import type { Member, NewMember, Protocol } from './member.ts';
import type { Roster } from './roster.ts';

export type JoinDecision =
  | { readonly type: 'answer'; readonly reply: JoinGroupReply }
  /** The group is full. The sender is refused, and removed if it was a member. */
  | { readonly type: 'refuseFull' }
  /** KIP-394: the client must join again with this id. So a lost response leaves no unused member behind. */
  | { readonly type: 'assignMemberId'; readonly memberId: string }
  | { readonly type: 'admit'; readonly joining: NewMember; readonly protocolType: string }
  | { readonly type: 'update'; readonly member: Member; readonly protocols: readonly Protocol[] }
  /**
   * A static member returns with a new id. If `keepsGeneration` is true, the generation continues and only the log
   * needs the new id.
   */
  | {
      readonly type: 'replace';
      readonly old: Member;
      readonly joining: NewMember;
      readonly keepsGeneration: boolean;
    };

export interface JoinInput {
  readonly roster: Roster;
  readonly phase: GroupPhase;
  readonly config: GroupConfig;
  readonly request: JoinGroupRequest;
  readonly context: RequestContext;
  readonly newMemberId: (prefix: string) => string;
}

/** From this JoinGroup version on, a new dynamic member must request its id first. */
const MEMBER_ID_REQUIRED_SINCE = 4;

export function decideJoin(input: JoinInput): JoinDecision {
  const { roster, phase, request } = input;
  const { memberId } = request;
  if (phase === 'Dead') return refuse(memberId, ErrorCode.COORDINATOR_NOT_AVAILABLE);
  if (!hasRoomFor(input)) return { type: 'refuseFull' };
  const protocols = distinctProtocols(request);
  if (!roster.supports(request.protocolType, protocols, phase === 'Empty'))
    return refuse(memberId, ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
  return memberId === NO_MEMBER_ID ? decideNew(input, protocols) : decideKnown(input, protocols);
}

function decideNew(input: JoinInput, protocols: readonly Protocol[]): JoinDecision {
  const { roster, phase, config, request, context, newMemberId } = input;
  const { groupInstanceId, protocolType } = request;
  if (groupInstanceId === null && context.apiVersion >= MEMBER_ID_REQUIRED_SINCE) {
    if (roster.pending.size >= config.limits.pendingJoinsMax) return { type: 'refuseFull' };
    return { type: 'assignMemberId', memberId: newMemberId(context.clientId) };
  }
  const joining = newMember(input, newMemberId(groupInstanceId ?? context.clientId), protocols);
  const old = groupInstanceId === null ? undefined : roster.staticMember(groupInstanceId);
  if (old === undefined) return { type: 'admit', joining, protocolType };
  const keepsGeneration =
    phase === 'Stable' && roster.protocolWith(old, protocols) === roster.protocolName;
  return { type: 'replace', old, joining, keepsGeneration };
}

function decideKnown(input: JoinInput, protocols: readonly Protocol[]): JoinDecision {
  const { roster, phase, request } = input;
  const { memberId, groupInstanceId, protocolType } = request;
  // Assigned but unused ids never belong to static members.
  if (roster.pending.has(memberId)) {
    if (groupInstanceId !== null) return refuse(memberId, ErrorCode.UNKNOWN_MEMBER_ID);
    return { type: 'admit', joining: newMember(input, memberId, protocols), protocolType };
  }
  const checked = validateMember(roster, memberId, groupInstanceId);
  if (checked.errorCode !== ErrorCode.NONE) return refuse(memberId, checked.errorCode);
  const { member } = checked;
  switch (phase) {
    case 'CompletingRebalance':
      // The response to the first JoinGroup was lost, so it is sent again.
      if (sameProtocols(member.protocols, protocols))
        return { type: 'answer', reply: joinReply(roster, member) };
      break;
    case 'Stable':
      // The leader may have seen a change that is not in its metadata, such as new partitions. A follower without
      // changes only missed a response and will send a SyncGroup.
      if (member.memberId !== roster.leaderId && sameProtocols(member.protocols, protocols))
        return { type: 'answer', reply: joinReply(roster, member) };
      break;
    case 'PreparingRebalance':
      break;
    default:
      return refuse(memberId, ErrorCode.UNKNOWN_MEMBER_ID);
  }
  return { type: 'update', member, protocols: owned(protocols) };
}

/**
 * Enforces group.max.size. The limit may have been lowered below the size of the group. So during a rebalance the
 * members that rejoin first stay.
 */
function hasRoomFor({ roster, phase, config, request }: JoinInput): boolean {
  const member = roster.member(request.memberId);
  switch (phase) {
    case 'PreparingRebalance':
      return member?.join !== undefined || roster.awaitingJoinCount() < config.groupMaxSize;
    case 'CompletingRebalance':
    case 'Stable': {
      const isReplacement =
        request.memberId === NO_MEMBER_ID &&
        request.groupInstanceId !== null &&
        roster.staticMember(request.groupInstanceId) !== undefined;
      return member !== undefined || isReplacement || roster.members.size < config.groupMaxSize;
    }
    default:
      return true;
  }
}

function newMember(
  { request, context }: JoinInput,
  memberId: string,
  protocols: readonly Protocol[],
): NewMember {
  return {
    memberId,
    groupInstanceId: request.groupInstanceId,
    clientId: context.clientId,
    clientHost: context.clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs(request, context),
    sessionTimeoutMs: request.sessionTimeoutMs,
    protocols: owned(protocols),
  };
}

/** Version 0 has only one timeout. */
export function rebalanceTimeoutMs(request: JoinGroupRequest, context: RequestContext): number {
  return context.apiVersion === 0
    ? request.sessionTimeoutMs
    : Math.max(request.rebalanceTimeoutMs, 0);
}

function distinctProtocols({ protocols }: JoinGroupRequest): readonly Protocol[] {
  const seen = new Set<string>();
  return protocols.filter(({ name }) => !seen.has(name) && seen.add(name));
}

/** Copies the metadata, because the bytes of a request are a view of a shared buffer. */
function owned(protocols: readonly Protocol[]): readonly Protocol[] {
  return protocols.map(({ name, metadata }) => ({ name, metadata: metadata.slice() }));
}

function sameProtocols(ours: readonly Protocol[], theirs: readonly Protocol[]): boolean {
  return (
    ours.length === theirs.length &&
    ours.every(
      ({ name, metadata }, index) =>
        name === theirs[index]!.name && sameBytes(metadata, theirs[index]!.metadata),
    )
  );
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, index) => byte === b[index]);
}

function refuse(memberId: string, errorCode: ErrorCode): JoinDecision {
  return { type: 'answer', reply: joinRefusal(memberId, errorCode) };
}
