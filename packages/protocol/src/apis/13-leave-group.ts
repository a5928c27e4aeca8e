/**
 * Defines the request and response of LeaveGroup (API key 13) in versions 0 to 5. Versions from 4 on are flexible.
 *
 * Changes by version:
 *
 * - 3: one request can remove several members, and can identify a member by its group instance id (KIP-345)
 * - 5: a reason in the request (KIP-800)
 */
import { array, errorCode, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { throttleTimeMs } from './common-fields.ts';

/** Leaves a group immediately instead of after the session timeout. */
export const leaveGroupRequest = /*@__PURE__*/ message(
  { key: 13, name: 'LeaveGroupRequest', versions: [0, 5], flexible: 4 },
  () => ({
    groupId: string(),
    memberId: string({ until: 2 }),
    members: array(
      {
        memberId: string(),
        groupInstanceId: string({ nullable: true, default: null }),
        reason: string({ since: 5, nullable: true, default: null }),
      },
      { since: 3 },
    ),
  }),
);
export type LeaveGroupRequest = Body<typeof leaveGroupRequest>;

/**
 * Possible errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID and NOT_COORDINATOR. Since version 3 each member has its own
 * error code.
 */
export const leaveGroupResponse = /*@__PURE__*/ message(
  { key: 13, name: 'LeaveGroupResponse', versions: [0, 5], flexible: 4 },
  () => ({
    throttleTimeMs: throttleTimeMs({ since: 1 }),
    errorCode: errorCode(),
    members: array(
      {
        memberId: string(),
        groupInstanceId: string({ nullable: true }),
        errorCode: errorCode(),
      },
      { since: 3 },
    ),
  }),
);
export type LeaveGroupResponse = Body<typeof leaveGroupResponse>;
