/** Creates the responses to JoinGroup and SyncGroup, and sends them to waiting members. */
import { ErrorCode } from '@odradek/protocol';
import type { JoinGroupReply, RequestContext, SyncGroupReply } from '../groups/messages.ts';
import { NO_ASSIGNMENT } from './member.ts';
import type { Member } from './member.ts';
import type { Roster } from './roster.ts';

export const NO_MEMBER_ID = '';
export const NO_GENERATION = -1;

export function joinRefusal(memberId: string, errorCode: ErrorCode): JoinGroupReply {
  return {
    errorCode,
    generationId: NO_GENERATION,
    protocolType: null,
    protocolName: null,
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  };
}

/** The response for a member of the current generation. Only the leader receives the list of members. */
export function joinReply(roster: Roster, member: Member): JoinGroupReply {
  return {
    errorCode: ErrorCode.NONE,
    generationId: roster.generation,
    protocolType: roster.protocolType,
    protocolName: roster.protocolName,
    leader: roster.leaderId ?? '',
    skipAssignment: false,
    memberId: member.memberId,
    members: member.memberId === roster.leaderId ? memberList(roster) : [],
  };
}

function memberList(roster: Roster): JoinGroupReply['members'] {
  return [...roster.members.values()].map((member) => ({
    memberId: member.memberId,
    groupInstanceId: member.groupInstanceId,
    metadata: roster.subscription(member),
  }));
}

export function syncRefusal(errorCode: ErrorCode): SyncGroupReply {
  return { errorCode, protocolType: null, protocolName: null, assignment: NO_ASSIGNMENT };
}

export function syncReply(roster: Roster, member: Member): SyncGroupReply {
  return {
    errorCode: ErrorCode.NONE,
    protocolType: roster.protocolType,
    protocolName: roster.protocolName,
    assignment: member.assignment,
  };
}

/** From this JoinGroup version on, the response can make a returning leader skip the assignment (KIP-814). */
const SKIP_ASSIGNMENT_SINCE = 9;

/**
 * Response to a static member that returned without a rebalance. If it is the leader, it must not compute an
 * assignment, because the group would ignore it. Before version 9 the response therefore names the former member id as
 * the leader.
 */
export function returnReply(
  roster: Roster,
  member: Member,
  formerLeaderId: string | null,
  context: RequestContext,
): JoinGroupReply {
  const reply = joinReply(roster, member);
  if (context.apiVersion >= SKIP_ASSIGNMENT_SINCE)
    return { ...reply, skipAssignment: member.memberId === roster.leaderId };
  return { ...reply, leader: formerLeaderId ?? '', members: [] };
}

/** Answers the pending JoinGroup of the member, if there is one. */
export function answerJoin(member: Member, reply: JoinGroupReply): void {
  const { join } = member;
  member.join = undefined;
  join?.(reply);
}

export function answerSync(member: Member, reply: SyncGroupReply): void {
  const { sync } = member;
  member.sync = undefined;
  sync?.(reply);
}

/**
 * Answers the pending requests of a removed member. After UNKNOWN_MEMBER_ID a running client joins again as a new
 * member.
 */
export function dismiss(member: Member, errorCode: ErrorCode): void {
  const memberId = errorCode === ErrorCode.UNKNOWN_MEMBER_ID ? NO_MEMBER_ID : member.memberId;
  answerJoin(member, joinRefusal(memberId, errorCode));
  answerSync(member, syncRefusal(errorCode));
}
