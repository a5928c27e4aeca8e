/**
 * InitializeShareGroupState: a group coordinator sends this request to the share coordinator. The share coordinator
 * then creates the state of a share group for the requested partitions.
 */
import {
  initializeShareGroupStateRequest,
  initializeShareGroupStateResponse,
} from '@odradek/protocol';
import { handler } from '../services.ts';

export const initializeShareGroupState = handler({
  name: 'InitializeShareGroupState',
  request: initializeShareGroupStateRequest,
  response: initializeShareGroupStateResponse,
  isLongPoll: true,
  versions: [0, 0],
  handle: (broker, request) => broker.shareStates.initialize(request),
});
