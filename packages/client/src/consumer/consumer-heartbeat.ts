/** Builds the heartbeats that a member of a consumer group sends with the new protocol (KIP-848). */
import { ErrorCode } from '@odradek/protocol';
import type { HeartbeatApi } from '../membership/group-member.ts';
import { consumerGroupHeartbeatApi } from './group-api.ts';
import type { GroupCoordinator } from './group-coordinator.ts';

export interface ConsumerHeartbeatOptions {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  /** The assignor on the broker; null to let the broker choose. */
  readonly serverAssignor: string | null;
  subscription(): readonly string[];
}

const LEAVING_EPOCH = -1;
/**
 * The epoch with which a static member leaves for a while. It keeps its partitions until its session ends (KIP-345).
 */
const PAUSING_EPOCH = -2;

export const consumerHeartbeats = (
  coordinator: GroupCoordinator,
  options: ConsumerHeartbeatOptions,
): HeartbeatApi => ({
  name: 'ConsumerGroupHeartbeat',
  leavingEpoch: options.instanceId === null ? LEAVING_EPOCH : PAUSING_EPOCH,
  instanceId: options.instanceId,
  send: ({ memberId, memberEpoch, owned }, connectionName) =>
    coordinator.ask(
      consumerGroupHeartbeatApi,
      {
        groupId: coordinator.groupId,
        memberId,
        memberEpoch,
        instanceId: options.instanceId,
        ...(owned !== undefined && {
          rackId: options.rackId,
          rebalanceTimeoutMs: options.rebalanceTimeoutMs,
          subscribedTopicNames: options.subscription(),
          serverAssignor: options.serverAssignor,
          topicPartitions: owned,
        }),
      },
      { lane: connectionName },
    ),
  adviceFor(errorCode) {
    switch (errorCode) {
      case ErrorCode.UNRELEASED_INSTANCE_ID:
      case ErrorCode.FENCED_INSTANCE_ID:
        return 'another consumer has the same groupInstanceId: give each its own';
      case ErrorCode.GROUP_MAX_SIZE_REACHED:
        return `group ${coordinator.groupId} has as many members as the broker allows: raise group.consumer.max.size`;
      case ErrorCode.UNSUPPORTED_VERSION:
        return "the cluster does not have the new protocol of consumer groups: use protocol: 'classic'";
      case ErrorCode.GROUP_ID_NOT_FOUND:
        return `group ${coordinator.groupId} has members that do not support the new protocol: use protocol: 'classic', or another group id`;
      default:
        return null;
    }
  },
});
