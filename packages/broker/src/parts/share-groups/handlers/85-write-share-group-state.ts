/**
 * WriteShareGroupState: stores how far a share group has progressed through a partition, for example which records are
 * acknowledged and which are still available. The partition's leader sends this request to the share coordinator.
 */
import { writeShareGroupStateRequest, writeShareGroupStateResponse } from '@odradek/protocol';
import { handler } from '../services.ts';

export const writeShareGroupState = handler({
  name: 'WriteShareGroupState',
  request: writeShareGroupStateRequest,
  response: writeShareGroupStateResponse,
  isLongPoll: true,
  versions: [0, 1],
  handle: (broker, request) => broker.shareStates.write(request),
});
