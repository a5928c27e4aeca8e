/** Builds the heartbeats that a member of a share group sends (KIP-932). */
import { ErrorCode } from '@odradek/protocol';
import type { GroupCoordinator } from '../consumer/group-coordinator.ts';
import type { HeartbeatApi } from '../membership/group-member.ts';
import { shareGroupHeartbeatApi } from './queue-api.ts';

const LEAVING_EPOCH = -1;

export const shareHeartbeats = (
  coordinator: GroupCoordinator,
  subscription: readonly string[],
  rackId: string,
): HeartbeatApi => ({
  name: 'ShareGroupHeartbeat',
  leavingEpoch: LEAVING_EPOCH,
  instanceId: null,
  send: ({ memberId, memberEpoch, owned }, connectionName) =>
    coordinator.ask(
      shareGroupHeartbeatApi,
      {
        groupId: coordinator.groupId,
        memberId,
        memberEpoch,
        ...(owned !== undefined && {
          rackId: rackId === '' ? null : rackId,
          subscribedTopicNames: subscription,
        }),
      },
      { lane: connectionName },
    ),
  adviceFor(errorCode) {
    switch (errorCode) {
      case ErrorCode.UNSUPPORTED_VERSION:
        return 'the cluster has no queues: they need Kafka 4.2 or later, and the feature share.version 1';
      case ErrorCode.GROUP_ID_NOT_FOUND:
      case ErrorCode.INCONSISTENT_GROUP_PROTOCOL:
        return `${coordinator.groupId} is a consumer group: a queue needs a group id of its own`;
      case ErrorCode.GROUP_MAX_SIZE_REACHED:
        return `group ${coordinator.groupId} has as many members as the broker allows: raise group.share.max.size`;
      default:
        return null;
    }
  },
});
