/** DeleteGroups: deletes empty groups and their offsets. */
import { deleteGroupsRequest, deleteGroupsResponse } from '@odradek/protocol';
import { handler } from '../services.ts';
export const deleteGroups = handler({
  name: 'DeleteGroups',
  request: deleteGroupsRequest,
  response: deleteGroupsResponse,
  versions: [0, 2],
  handle: (broker, request) => broker.groups.deleteGroups(request),
});
