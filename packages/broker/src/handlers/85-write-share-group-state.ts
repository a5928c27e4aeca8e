/**
 * WriteShareGroupState: a partition leader asks the share coordinator to store the delivery states of records for one
 * share group, for example whether each record is available or acknowledged.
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
