/**
 * CloseTreeSession, an API of Odradek: closes the session of an application in the coordination tree, and deletes the
 * session's ephemeral nodes. The coordination tree works like ZooKeeper (docs/coordination.md).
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
