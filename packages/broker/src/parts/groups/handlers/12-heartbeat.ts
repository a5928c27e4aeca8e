/** Heartbeat: renews the session of a group member. The response shows whether the member has to rejoin. */
import { heartbeatRequest, heartbeatResponse } from '@odradek/protocol';
import { handler } from '../services.ts';
export const heartbeat = handler({
  name: 'Heartbeat',
  request: heartbeatRequest,
  response: heartbeatResponse,
  versions: [0, 4],
  handle: (broker, request) => broker.groups.heartbeat(request),
});
