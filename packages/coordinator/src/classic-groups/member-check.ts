/** Checks the member id and the instance id in JoinGroup, SyncGroup, Heartbeat, LeaveGroup and OffsetCommit. */
import { ErrorCode } from '@odradek/protocol';
import type { Member } from './member.ts';
import type { Roster } from './roster.ts';

export type MemberCheck =
  | { readonly errorCode: typeof ErrorCode.NONE; readonly member: Member }
  | {
      readonly errorCode: typeof ErrorCode.UNKNOWN_MEMBER_ID | typeof ErrorCode.FENCED_INSTANCE_ID;
      readonly member: undefined;
    };

const unknownMember: MemberCheck = { errorCode: ErrorCode.UNKNOWN_MEMBER_ID, member: undefined };
const fencedInstance: MemberCheck = { errorCode: ErrorCode.FENCED_INSTANCE_ID, member: undefined };

/**
 * A static member is fenced if another member id took over its instance id (KIP-345). In that case two processes have
 * the same instance id.
 */
export function validateMember(
  roster: Roster,
  memberId: string,
  groupInstanceId: string | null,
): MemberCheck {
  if (groupInstanceId !== null) {
    const holder = roster.staticMember(groupInstanceId);
    if (holder === undefined) return unknownMember;
    if (holder.memberId !== memberId) return fencedInstance;
    return { errorCode: ErrorCode.NONE, member: holder };
  }
  const member = roster.member(memberId);
  return member === undefined ? unknownMember : { errorCode: ErrorCode.NONE, member };
}
