/**
 * LeaveGroup: removes members from their group at once. Without this request, the members would stay in the group until
 * their sessions expire.
 */
import { leaveGroupRequest, leaveGroupResponse } from '@odradek/protocol';
import { memberContext } from './member-context.ts';
import { handler } from '../services.ts';
export const leaveGroup = handler({
  name: 'LeaveGroup',
  request: leaveGroupRequest,
  response: leaveGroupResponse,
  versions: [0, 5],
  notes: 'Several members in one request since version 3.',
  handle: (broker, request, context) => broker.groups.leaveGroup(request, memberContext(context)),
});
