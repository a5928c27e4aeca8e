/**
 * OffsetCommit: stores a group's committed offsets. The members of the group resume reading at these offsets. Since
 * version 10, requests contain topic ids instead of topic names.
 */
import { offsetCommitRequest, offsetCommitResponse } from '@odradek/protocol';
import { memberContext } from './member-context.ts';
import { handler } from '../services.ts';

export const offsetCommit = handler({
  name: 'OffsetCommit',
  request: offsetCommitRequest,
  response: offsetCommitResponse,
  versions: [2, 10],
  handle: (broker, request, context) => broker.groups.offsetCommit(request, memberContext(context)),
});
