/**
 * ConsumerGroupDescribe: returns the state, the epochs, the members and the assignments of consumer groups. This API is
 * for groups that use the protocol of KIP-848, in which the broker assigns the partitions.
 */
import {
  ErrorCode,
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse,
  type Input,
} from '@odradek/protocol';
import { groupOperations } from '../authorized-operations.ts';
import { Operation, ResourceType } from '../security/acl.ts';
import { handler, type RequestContext } from './handler.ts';
import type { BrokerServices } from '../services.ts';

type Described = Input<typeof consumerGroupDescribeResponse>['groups'][number];

export const consumerGroupDescribe = handler({
  name: 'ConsumerGroupDescribe',
  request: consumerGroupDescribeRequest,
  response: consumerGroupDescribeResponse,
  versions: [0, 1],
  handle(broker, request, context) {
    const { groups } = broker.groups.consumerGroupDescribe(request);
    return {
      groups: groups.map((it) => {
        if (it.errorCode !== ErrorCode.NONE) return it;
        if (!maySeeTopicsOf(broker, context, it)) return withHiddenTopics(it.groupId);
        return request.includeAuthorizedOperations
          ? { ...it, authorizedOperations: groupOperations(broker, context, it.groupId) }
          : it;
      }),
    };
  },
});

/**
 * Whether the client may see all topics of the group. Otherwise the description of the group would reveal which topics
 * exist.
 */
const maySeeTopicsOf = (
  broker: BrokerServices,
  context: RequestContext,
  { members }: Described,
): boolean => {
  const topics = new Set<string>();
  for (const { assignment, targetAssignment } of members)
    for (const { topicPartitions } of [assignment, targetAssignment])
      for (const { topicName } of topicPartitions) topics.add(topicName);
  return [...topics].every((name) =>
    broker.access.mayDo(context, Operation.DESCRIBE, { type: ResourceType.TOPIC, name }),
  );
};

const withHiddenTopics = (groupId: string): Described => ({
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  errorMessage: 'the group has topics that you may not describe',
  groupId,
  groupState: '',
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: '',
  members: [],
});
