/** Creates the WebSocket server for acceptor.ts, using the npm package `ws`. */
import type { Socket } from 'node:net';
import type { WebSocketServer } from 'ws';

/**
 * A message may have at most this many frames, and a frame may arrive in at most this many pieces. Each of them needs
 * much more memory than its bytes.
 */
const fragmentsMax = 16 * 1024;

/**
 * Loads the package `ws` and creates its server, which has no port of its own. `onBadHandshake` is called for invalid
 * handshakes, which `ws` would otherwise reject without a log message.
 */
export async function loadWebSocketServer(
  maxPayload: number,
  subprotocol: string,
  onBadHandshake: (error: Error, socket: Socket) => void,
): Promise<WebSocketServer> {
  const { WebSocketServer: Server } = await import('ws');
  const options = {
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    skipUTF8Validation: true,
    maxPayload,
    maxFragments: fragmentsMax,
    handleProtocols: (protocols: Set<string>) => (protocols.has(subprotocol) ? subprotocol : false),
  } as const;
  const server = new Server(options);
  server.on('wsClientError', (error, socket) => onBadHandshake(error, socket as Socket));
  return server;
}
