/**
 * DeleteShareGroupOffsets: deletes the offsets of a share group for the requested topics. The group must have no
 * members.
 */
import { deleteShareGroupOffsetsRequest, deleteShareGroupOffsetsResponse } from '@odradek/protocol';
import { handler } from '../services.ts';

export const deleteShareGroupOffsets = handler({
  name: 'DeleteShareGroupOffsets',
  request: deleteShareGroupOffsetsRequest,
  response: deleteShareGroupOffsetsResponse,
  isLongPoll: true,
  versions: [0, 0],
  handle: (broker, request) => broker.groups.shareGroups.deleteOffsets(request),
});
