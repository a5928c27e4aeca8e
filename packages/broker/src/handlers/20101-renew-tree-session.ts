/**
 * RenewTreeSession, an API specific to Odradek: keeps an application's session alive by restarting its timeout. The
 * session belongs to the coordination tree, Odradek's ZooKeeper-like service (docs/coordination.md).
 */
import { renewTreeSessionRequest, renewTreeSessionResponse } from '@odradek/protocol';
import { handler } from './handler.ts';

export const renewTreeSession = handler({
  name: 'RenewTreeSession',
  request: renewTreeSessionRequest,
  response: renewTreeSessionResponse,
  versions: [0, 0],
  notes:
    'Restarts the timeout of a session. Every broker forwards the request to the quorum leader.',
  handle: (broker, request, context) => broker.coordination.renewSession(request, context),
});
