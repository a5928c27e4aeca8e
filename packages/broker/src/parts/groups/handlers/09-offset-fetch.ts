/**
 * OffsetFetch: returns the committed offsets of groups. Before version 8, a request contains only one group. Since
 * version 10, requests contain topic ids instead of topic names.
 */
import { offsetFetchRequest, offsetFetchResponse } from '@odradek/protocol';
import { memberContext } from './member-context.ts';
import { handler } from '../services.ts';

export const offsetFetch = handler({
  name: 'OffsetFetch',
  request: offsetFetchRequest,
  response: offsetFetchResponse,
  versions: [1, 10],
  handle: (broker, request, context) => broker.groups.offsetFetch(request, memberContext(context)),
});
