/** DescribeGroups: returns the state, the protocol, the members and the assignments of groups. */
import { ErrorCode, describeGroupsRequest, describeGroupsResponse } from '@odradek/protocol';
import { GROUP_OPERATIONS } from '../../../security/authorized-operations.ts';
import { memberContext } from './member-context.ts';
import { handler } from '../services.ts';

export const describeGroups = handler({
  name: 'DescribeGroups',
  request: describeGroupsRequest,
  response: describeGroupsResponse,
  versions: [0, 6],
  handle(broker, request, context) {
    const described = broker.groups.describeGroups(request, memberContext(context));
    if (!request.includeAuthorizedOperations) return described;
    return {
      ...described,
      groups: described.groups.map((it) =>
        it.errorCode === ErrorCode.NONE ? { ...it, authorizedOperations: GROUP_OPERATIONS } : it,
      ),
    };
  },
});
