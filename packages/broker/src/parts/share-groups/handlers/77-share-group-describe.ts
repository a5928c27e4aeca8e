/** ShareGroupDescribe: returns the state, the members and the assignments of share groups (KIP-932). */
import {
  ErrorCode,
  shareGroupDescribeRequest,
  shareGroupDescribeResponse,
} from '@odradek/protocol';
import { GROUP_OPERATIONS } from '../../../security/authorized-operations.ts';
import { handler } from '../services.ts';

export const shareGroupDescribe = handler({
  name: 'ShareGroupDescribe',
  request: shareGroupDescribeRequest,
  response: shareGroupDescribeResponse,
  versions: [1, 1],
  handle(broker, request) {
    const { groups } = broker.groups.shareGroups.describe(request);
    if (!request.includeAuthorizedOperations) return { groups };
    return {
      groups: groups.map((it) =>
        it.errorCode === ErrorCode.NONE ? { ...it, authorizedOperations: GROUP_OPERATIONS } : it,
      ),
    };
  },
});
