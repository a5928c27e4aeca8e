/**
 * Handles CloseTreeSession, an API of Odradek's coordination tree. The tree works like ZooKeeper
 * (docs/coordination.md). The request closes an application's session and deletes the session's ephemeral nodes.
 */
import { closeTreeSessionRequest, closeTreeSessionResponse } from '@odradek/protocol';
import { handler } from './handler.ts';

export const closeTreeSession = handler({
  name: 'CloseTreeSession',
  request: closeTreeSessionRequest,
  response: closeTreeSessionResponse,
  versions: [0, 0],
  notes:
    'Closes a session and deletes its ephemeral nodes. Every broker forwards the request to the quorum leader.',
  handle: (broker, request, context) => broker.coordination.closeSession(request, context),
});
