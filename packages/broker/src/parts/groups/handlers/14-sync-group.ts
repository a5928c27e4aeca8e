/**
 * SyncGroup: the leader of the group sends the assignments of all members, and each member receives its own assignment.
 */
import { syncGroupRequest, syncGroupResponse } from '@odradek/protocol';
import { memberContext } from './member-context.ts';
import { handler } from '../services.ts';
export const syncGroup = handler({
  name: 'SyncGroup',
  request: syncGroupRequest,
  response: syncGroupResponse,
  isLongPoll: true,
  versions: [0, 5],
  handle: (broker, request, context) => broker.groups.syncGroup(request, memberContext(context)),
});
