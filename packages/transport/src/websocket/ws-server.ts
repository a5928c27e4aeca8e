/**
 * Loads the two parts of the npm package `ws` that the acceptor uses: the handshake, and the reader of frames. The
 * package's class `WebSocket` is not among them, because it keeps about twenty objects for each connection.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Receivers, type ReceiverClass } from './receivers.ts';

export interface WsServer {
  readonly receivers: Receivers;
  /** Answers the handshake, and calls `onOpen` if it was valid. Nobody reads the socket yet. */
  shakeHands(request: IncomingMessage, socket: Socket, onOpen: () => void): void;
}

/** `onBadHandshake` is called for invalid handshakes, which `ws` would otherwise reject without a log message. */
export async function loadWsServer(
  maxPayloadBytes: number,
  subprotocol: string,
  onBadHandshake: (error: Error, socket: Socket) => void,
): Promise<WsServer> {
  const ws = await import('ws');
  /** After the handshake, `ws` hands the socket to an instance of this class, which leaves it alone. */
  class Detached extends ws.WebSocket {
    setSocket(): void {}
  }
  const server = new ws.WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    WebSocket: Detached,
    handleProtocols: (protocols) => (protocols.has(subprotocol) ? subprotocol : false),
  });
  server.on('wsClientError', (error, socket) => onBadHandshake(error, socket as Socket));
  // The package exports this class, but its types lack it.
  const { Receiver } = ws as unknown as { readonly Receiver: ReceiverClass };
  const noHead = Buffer.alloc(0);
  return {
    receivers: new Receivers(Receiver, maxPayloadBytes),
    shakeHands: (request, socket, onOpen) => server.handleUpgrade(request, socket, noHead, onOpen),
  };
}
