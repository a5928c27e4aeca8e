/** ListGroups: returns the groups that this broker coordinates. Clients can filter them by state and type. */
import { listGroupsRequest, listGroupsResponse } from '@odradek/protocol';
import { handler } from '../services.ts';
export const listGroups = handler({
  name: 'ListGroups',
  request: listGroupsRequest,
  response: listGroupsResponse,
  versions: [0, 5],
  handle: (broker, request) => broker.groups.listGroups(request),
});
