/**
 * DeleteShareGroupState: deletes the state that a share group has for the given partitions. Group coordinators send
 * this request.
 */
import { deleteShareGroupStateRequest, deleteShareGroupStateResponse } from '@odradek/protocol';
import { handler } from '../services.ts';

export const deleteShareGroupState = handler({
  name: 'DeleteShareGroupState',
  request: deleteShareGroupStateRequest,
  response: deleteShareGroupStateResponse,
  isLongPoll: true,
  versions: [0, 0],
  handle: (broker, request) => broker.shareStates.delete(request),
});
