/**
 * WriteShareGroupState: the leader of a partition sends this request to the share coordinator. The request contains the
 * delivery states of the partition's records for one share group. For example, a record can be available or
 * acknowledged. The coordinator stores these states.
 */
import { writeShareGroupStateRequest, writeShareGroupStateResponse } from '@odradek/protocol';
import { handler } from './handler.ts';

export const writeShareGroupState = handler({
  name: 'WriteShareGroupState',
  request: writeShareGroupStateRequest,
  response: writeShareGroupStateResponse,
  isLongPoll: true,
  versions: [0, 1],
  handle: (broker, request) => broker.shareStates.write(request),
});
