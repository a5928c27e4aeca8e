/**
 * ReadShareGroupState: the leader of a partition sends this request to the share coordinator. From the response, the
 * leader learns which of the partition's records a share group has finished processing.
 */
import { readShareGroupStateRequest, readShareGroupStateResponse } from '@odradek/protocol';
import { handler } from '../services.ts';

export const readShareGroupState = handler({
  name: 'ReadShareGroupState',
  request: readShareGroupStateRequest,
  response: readShareGroupStateResponse,
  isLongPoll: true,
  versions: [0, 0],
  handle: (broker, request) => broker.shareStates.read(request),
});
