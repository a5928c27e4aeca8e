/**
 * ShareGroupHeartbeat: a member sends this request to join or leave a share group, to renew its session, and to get its
 * assigned partitions (KIP-932).
 */
import {
  ErrorCode,
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '@odradek/protocol';
import { Operation, ResourceType } from '../security/acl.ts';
import { handler } from './handler.ts';
import { memberContext } from './member-context.ts';

export const shareGroupHeartbeat = handler({
  name: 'ShareGroupHeartbeat',
  request: shareGroupHeartbeatRequest,
  response: shareGroupHeartbeatResponse,
  isLongPoll: true,
  versions: [1, 1],
  handle(broker, request, context) {
    const isAllowed = (request.subscribedTopicNames ?? []).every((name) =>
      broker.access.mayDo(context, Operation.DESCRIBE, { type: ResourceType.TOPIC, name }),
    );
    return isAllowed
      ? broker.groups.shareGroups.heartbeat(request, memberContext(context))
      : {
          errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
          errorMessage: 'the client may not describe all topics to which it subscribes',
          memberEpoch: 0,
          heartbeatIntervalMs: 0,
        };
  },
});
