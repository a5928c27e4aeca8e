/** Answers ConsumerGroupDescribe. */
import { ErrorCode } from '@odradek/protocol';
import type { ConsumerGroupState, ConsumerMember } from './group-state.ts';
import type { DescribedGroup } from './messages.ts';
import { ownedTopicPartitions, topicPartitions } from '../groups/partitions.ts';
import type { TopicPartitions } from '../groups/partitions.ts';

const CLASSIC_MEMBER = 0;
const CONSUMER_MEMBER = 1;

type TopicName = (topicId: TopicPartitions['topicId']) => string | undefined;
type DescribedAssignment = DescribedGroup['members'][number]['assignment'];

export function describeConsumerGroup(
  state: ConsumerGroupState,
  defaultAssignor: string,
  topicName: TopicName,
): DescribedGroup {
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    groupId: state.groupId,
    groupState: state.phase,
    groupEpoch: state.epoch,
    assignmentEpoch: state.targetEpoch,
    assignorName: state.preferredAssignor ?? defaultAssignor,
    members: [...state.members.values()].map((member) => describeMember(member, state, topicName)),
  };
}

function describeMember(
  { memberId, subscription, assignment }: ConsumerMember,
  state: ConsumerGroupState,
  topicName: TopicName,
): DescribedGroup['members'][number] {
  const { instanceId, rackId, clientId, clientHost, topics, pattern, classic } = subscription;
  // The member is responsible for its partitions until it has given them up.
  const owned = [
    ...ownedTopicPartitions(assignment.assigned),
    ...ownedTopicPartitions(assignment.revoking),
  ];
  return {
    memberId,
    instanceId,
    rackId,
    memberEpoch: assignment.epoch,
    clientId,
    clientHost,
    subscribedTopicNames: topics,
    subscribedTopicRegex: pattern,
    assignment: withNames(owned, topicName),
    targetAssignment: withNames(topicPartitions(state.targetOf(memberId)), topicName),
    memberType: classic === null ? CONSUMER_MEMBER : CLASSIC_MEMBER,
  };
}

/** Deleted topics are left out. Each topic occurs once. */
function withNames(topics: readonly TopicPartitions[], topicName: TopicName): DescribedAssignment {
  const described = new Map<
    string,
    { topicId: TopicPartitions['topicId']; partitions: number[] }
  >();
  for (const { topicId, partitions } of topics) {
    const name = topicName(topicId);
    if (name === undefined) continue;
    const known = described.get(name);
    if (known === undefined) described.set(name, { topicId, partitions: [...partitions] });
    else known.partitions.push(...partitions);
  }
  return {
    topicPartitions: [...described].map(([name, { topicId, partitions }]) => ({
      topicId,
      topicName: name,
      partitions: partitions.sort((a, b) => a - b),
    })),
  };
}

export const refuseConsumerGroup = (
  groupId: string,
  errorCode: ErrorCode,
  errorMessage: string | null,
): DescribedGroup => ({
  errorCode,
  errorMessage,
  groupId,
  groupState: '',
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: '',
  members: [],
});
