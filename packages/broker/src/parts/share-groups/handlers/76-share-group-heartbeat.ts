/**
 * ShareGroupHeartbeat: a member sends this request to join or leave a share group, to renew its session, and to get its
 * assigned partitions (KIP-932).
 */
import { shareGroupHeartbeatRequest, shareGroupHeartbeatResponse } from '@odradek/protocol';
import { memberContext } from '../../groups/handlers/member-context.ts';
import { handler } from '../services.ts';

export const shareGroupHeartbeat = handler({
  name: 'ShareGroupHeartbeat',
  request: shareGroupHeartbeatRequest,
  response: shareGroupHeartbeatResponse,
  isLongPoll: true,
  versions: [1, 1],
  handle: (broker, request, context) =>
    broker.groups.shareGroups.heartbeat(request, memberContext(context)),
});
