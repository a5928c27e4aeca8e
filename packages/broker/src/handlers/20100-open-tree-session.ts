/**
 * OpenTreeSession, an API that Kafka does not have. Odradek offers applications a ZooKeeper-like tree of nodes, called
 * the coordination tree (docs/coordination.md). This request opens a session on that tree. As in ZooKeeper, ephemeral
 * nodes exist until their session ends.
 */
import { openTreeSessionRequest, openTreeSessionResponse } from '@odradek/protocol';
import { handler } from './handler.ts';

export const openTreeSession = handler({
  name: 'OpenTreeSession',
  request: openTreeSessionRequest,
  response: openTreeSessionResponse,
  versions: [0, 0],
  notes:
    'Opens a session for ephemeral nodes. Every broker forwards the request to the quorum leader.',
  handle: (broker, request, context) => broker.coordination.openSession(request, context),
});
