/**
 * AlterShareGroupOffsets: sets the offsets at which a share group continues to read. The group must have no members.
 */
import { alterShareGroupOffsetsRequest, alterShareGroupOffsetsResponse } from '@odradek/protocol';
import { handler } from '../services.ts';

export const alterShareGroupOffsets = handler({
  name: 'AlterShareGroupOffsets',
  request: alterShareGroupOffsetsRequest,
  response: alterShareGroupOffsetsResponse,
  isLongPoll: true,
  versions: [0, 0],
  handle: (broker, request) => broker.groups.shareGroups.alterOffsets(request),
});
