/**
 * JoinGroup: adds a member to a classic consumer group, or lets a member join again. The response is sent when the join
 * phase of the rebalance has ended.
 */
import { joinGroupRequest, joinGroupResponse } from '@odradek/protocol';
import { memberContext } from './member-context.ts';
import { handler } from '../services.ts';
export const joinGroup = handler({
  name: 'JoinGroup',
  request: joinGroupRequest,
  response: joinGroupResponse,
  isLongPoll: true,
  versions: [0, 9],
  notes: 'Supports dynamic and static members, MEMBER_ID_REQUIRED and skipAssignment.',
  handle: (broker, request, context) => broker.groups.joinGroup(request, memberContext(context)),
});
