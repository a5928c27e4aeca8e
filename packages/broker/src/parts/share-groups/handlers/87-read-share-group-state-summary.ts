/**
 * ReadShareGroupStateSummary: a group coordinator sends this request to the share coordinator to learn the offsets from
 * which a share group reads.
 */
import {
  readShareGroupStateSummaryRequest,
  readShareGroupStateSummaryResponse,
} from '@odradek/protocol';
import { handler } from '../services.ts';

export const readShareGroupStateSummary = handler({
  name: 'ReadShareGroupStateSummary',
  request: readShareGroupStateSummaryRequest,
  response: readShareGroupStateSummaryResponse,
  isLongPoll: true,
  versions: [0, 1],
  handle: (broker, request) => broker.shareStates.readSummary(request),
});
