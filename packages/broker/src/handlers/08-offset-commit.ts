/**
 * OffsetCommit: stores a group's committed offsets, at which its members resume reading. Since version 10, requests
 * contain topic ids instead of topic names.
 */
import { offsetCommitRequest, offsetCommitResponse } from '@odradek/protocol';
import { handler } from './handler.ts';
import { memberContext } from './member-context.ts';

export const offsetCommit = handler({
  name: 'OffsetCommit',
  request: offsetCommitRequest,
  response: offsetCommitResponse,
  versions: [2, 10],
  handle: (broker, request, context) => broker.groups.offsetCommit(request, memberContext(context)),
});
