/** Describes a group of any type, with its members and their partitions. */
import { ErrorCode, MalformedFrame } from '@odradek/protocol';
import type { ConsumerGroupDescribeResponse, ShareGroupDescribeResponse } from '@odradek/protocol';
import type { Cluster } from '../cluster/cluster.ts';
import { decodeAssignment } from '../consumer/consumer-protocol.ts';
import { GroupCoordinator } from '../consumer/group-coordinator.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError, UnsupportedApi } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { consumerGroupDescribeApi, describeGroupsApi, shareGroupDescribeApi } from './admin-api.ts';

/**
 * The type of a group: 'consumer' for consumer groups with the new protocol (KIP-848), 'classic' for those with the old
 * one, and 'share' for the members of a queue (KIP-932).
 */
export type GroupType = 'classic' | 'consumer' | 'share';

/** A member of a group. */
export interface GroupMember {
  readonly memberId: string;
  /** The `groupInstanceId` of a static member. */
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /**
   * The epoch that the member has reached. During a rebalance it is lower than the epoch of the group. Undefined in
   * classic groups.
   */
  readonly epoch: number | undefined;
  /** The partitions that the member reads. Members of a queue can share a partition. */
  readonly assignment: readonly TopicPartition[];
}

/** A group with its members. */
export interface GroupDescription {
  readonly groupId: string;
  readonly type: GroupType;
  readonly state: string;
  readonly protocolType: string;
  /** The name of the assignor. */
  readonly protocol: string;
  /** The node id of the broker that coordinates the group. */
  readonly coordinator: number;
  /** The epoch of the group, which grows when members or their subscriptions change. Undefined for classic groups. */
  readonly epoch: number | undefined;
  readonly members: readonly GroupMember[];
}

type Described = Omit<GroupDescription, 'groupId' | 'coordinator'>;

const CONSUMER = 'consumer';

/** Asks for each type of group, because a coordinator describes a group only in the API of its type. */
export const describeGroup = (cluster: Cluster, groupId: string): Promise<GroupDescription> => {
  const coordinator = new GroupCoordinator(cluster, groupId);
  return withRetries(cluster.host, cluster.retry, async () => {
    const group =
      (await unlessMissing(describeClassic(coordinator))) ??
      (await unlessMissing(describeConsumer(coordinator))) ??
      (await unlessMissing(describeShare(coordinator)));
    if (group === undefined)
      throw new BrokerError(ErrorCode.GROUP_ID_NOT_FOUND, { api: `DescribeGroups of ${groupId}` });
    return { groupId, coordinator: await coordinator.find(), ...group };
  });
};

/** Undefined if there is no such group of this type, or if the broker does not know the type. */
const unlessMissing = <T>(describing: Promise<T>): Promise<T | undefined> =>
  describing.catch((error: unknown) => {
    const isMissing =
      error instanceof UnsupportedApi ||
      (error instanceof BrokerError &&
        (error.code === ErrorCode.GROUP_ID_NOT_FOUND ||
          error.code === ErrorCode.UNSUPPORTED_VERSION));
    if (isMissing) return undefined;
    throw error;
  });

async function describeClassic(coordinator: GroupCoordinator): Promise<Described> {
  const { groups } = await coordinator.ask(describeGroupsApi, {
    groups: [coordinator.groupId],
    includeAuthorizedOperations: false,
  });
  const [group] = groups;
  // In versions of DescribeGroups below 6, a missing group has the state "Dead".
  const errorCode =
    group?.errorCode === ErrorCode.NONE && group.groupState === 'Dead'
      ? ErrorCode.GROUP_ID_NOT_FOUND
      : (group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR);
  coordinator.check(errorCode, 'DescribeGroups', group?.errorMessage);
  const { groupState: state, protocolType, protocolData: protocol, members } = group!;
  return {
    type: 'classic',
    state,
    protocolType,
    protocol,
    epoch: undefined,
    members: members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      epoch: undefined,
      assignment: protocolType === CONSUMER ? assignmentOf(member.memberAssignment) : [],
    })),
  };
}

async function describeConsumer(coordinator: GroupCoordinator): Promise<Described> {
  const { groups } = await coordinator.ask(consumerGroupDescribeApi, {
    groupIds: [coordinator.groupId],
    includeAuthorizedOperations: false,
  });
  return describedBy(coordinator, 'consumer', 'ConsumerGroupDescribe', groups[0]);
}

async function describeShare(coordinator: GroupCoordinator): Promise<Described> {
  const { groups } = await coordinator.ask(shareGroupDescribeApi, {
    groupIds: [coordinator.groupId],
    includeAuthorizedOperations: false,
  });
  return describedBy(coordinator, 'share', 'ShareGroupDescribe', groups[0]);
}

function describedBy(
  coordinator: GroupCoordinator,
  type: 'consumer' | 'share',
  api: string,
  group:
    | ConsumerGroupDescribeResponse['groups'][number]
    | ShareGroupDescribeResponse['groups'][number]
    | undefined,
): Described {
  coordinator.check(
    group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    api,
    group?.errorMessage ?? null,
  );
  const { groupState: state, groupEpoch: epoch, assignorName: protocol, members } = group!;
  return {
    type,
    state,
    protocolType: type,
    protocol,
    epoch,
    members: members.map((member) => ({
      memberId: member.memberId,
      instanceId: 'instanceId' in member ? member.instanceId : null,
      clientId: member.clientId,
      clientHost: member.clientHost,
      epoch: member.memberEpoch,
      assignment: member.assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    })),
  };
}

function assignmentOf(encoded: Uint8Array): readonly TopicPartition[] {
  try {
    return decodeAssignment(encoded);
  } catch (error) {
    if (error instanceof MalformedFrame) return [];
    throw error;
  }
}
