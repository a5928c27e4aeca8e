/** OffsetDelete: deletes a group's committed offsets, but only for topics to which the group is not subscribed. */
import { offsetDeleteRequest, offsetDeleteResponse } from '@odradek/protocol';
import { handler } from '../services.ts';
export const offsetDelete = handler({
  name: 'OffsetDelete',
  request: offsetDeleteRequest,
  response: offsetDeleteResponse,
  versions: [0, 0],
  handle: (broker, request) => broker.groups.offsetDelete(request),
});
