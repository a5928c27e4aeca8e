/**
 * ConsumerGroupDescribe: returns the state, the epochs, the members and the assignments of consumer groups. This API is
 * for groups that use the protocol of KIP-848, in which the broker assigns the partitions.
 */
import {
  ErrorCode,
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse,
} from '@odradek/protocol';
import { GROUP_OPERATIONS } from '../../../security/authorized-operations.ts';
import { handler } from '../services.ts';

export const consumerGroupDescribe = handler({
  name: 'ConsumerGroupDescribe',
  request: consumerGroupDescribeRequest,
  response: consumerGroupDescribeResponse,
  versions: [0, 1],
  handle(broker, request) {
    const { groups } = broker.groups.consumerGroupDescribe(request);
    if (!request.includeAuthorizedOperations) return { groups };
    return {
      groups: groups.map((it) =>
        it.errorCode === ErrorCode.NONE ? { ...it, authorizedOperations: GROUP_OPERATIONS } : it,
      ),
    };
  },
});
