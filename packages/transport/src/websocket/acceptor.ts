/**
 * Accepts WebSocket connections on the port of an HTTP server. These connections carry a stream of bytes in
 * binary messages.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock, Connection, PeerCertificate } from '@odradek/ports';
import { createHeartbeat } from './heartbeat.ts';
import { inBursts } from './in-bursts.ts';
import {
  createHostCheck,
  createOriginCheck,
  isLoopback,
  type CheckResult,
} from './request-check.ts';
import { WebSocketServerConnection, addressOf } from './server-connection.ts';
import { loadWsServer, type WsServer } from './ws-server.ts';

export interface WebSocketAcceptorOptions {
  /** Requests for other paths are rejected. Example: '/kafka'. */
  readonly path: string;
  /** The server confirms this subprotocol if a client requests it. Default: 'kafka'. */
  readonly subprotocol?: string;
  /** Whether a client must request the subprotocol. Default: false. */
  readonly needsSubprotocol?: boolean;
  /** Replaces the checks of Host and Origin. */
  readonly checkHeaders?: (headers: IncomingHttpHeaders) => CheckResult;
  /** Returns a reason if the server cannot take a connection now. */
  readonly whyUnavailable?: () => string | undefined;
  /**
   * May delay the handshake of a valid request. It calls `proceed` at most once, with a reason if the request is to be
   * refused. `whyUnavailable` and `maxConnections` are checked after that.
   */
  readonly pace?: (
    socket: Socket,
    proceed: (refusal?: string) => void,
    request: IncomingMessage,
  ) => void;
  /** Web pages that may connect, for example 'https://app.example.com'. See createOriginCheck. */
  readonly allowedOrigins: readonly string[];
  /** Whether pages of the server's own origin must be in `allowedOrigins`, too. */
  readonly isOriginListed?: boolean;
  /**
   * The address that the HTTP server is bound to. On a loopback address, the Host header of every request is checked (see
   * createHostCheck). Elsewhere it is checked for pages that are let in only because they have the server's own origin.
   */
  readonly boundHost: string;
  readonly allowedHosts?: readonly string[];
  /** The largest accepted message. Must be at least the largest request, which a client may send in one message. */
  readonly maxPayloadBytes: number;
  /** Default: 10,000. */
  readonly maxConnections?: number;
  /** Called at the limit, with the free places (0 or fewer). Returns true if it has ended connections to free one. */
  readonly makeRoom?: (freePlaces: number) => boolean;
  readonly clock: Clock;
  /** The interval of the pings. Infinity sends none, for a protocol with a heartbeat of its own. Default: 20 seconds. */
  readonly heartbeatIntervalMs?: number;
  /** How long to wait after `close` until the other end has received everything and closes, too. Default: 5 seconds. */
  readonly closeGraceMs?: number;
  /** For clients that may have a slow link. See `ServerConnectionOptions`. Default: false. */
  readonly showsProgress?: boolean;
  /** Returns the client's verified certificate, or the reason why the request is rejected. */
  readonly certificateOf?:
    | ((socket: Socket, request: IncomingMessage) => PeerCertificate | undefined | string)
    | undefined;
  readonly onConnection: (connection: Connection, request: IncomingMessage) => void;
  /** Called for each rejected request, with the reason for the log. */
  readonly onRejected?: (remoteAddress: string, reason: string) => void;
}

export interface WebSocketAcceptor {
  /** Handles the 'upgrade' event of a node:http server. The acceptor owns the socket from then on. */
  handleUpgrade(request: IncomingMessage, socket: Socket, head: Uint8Array): void;
  readonly connectionCount: number;
  /** Rejects new connections from now on. Open connections stay open, and their heartbeat continues. */
  close(): void;
  /** Closes the connections that are open now. */
  closeConnections(): void;
}

interface Rejection {
  /** The HTTP status with its text: '403 Forbidden'. */
  readonly status: string;
  readonly reason: string;
}

export function createWebSocketAcceptor(options: WebSocketAcceptorOptions): WebSocketAcceptor {
  const { clock, maxPayloadBytes } = options;
  if (!(maxPayloadBytes > 0 && maxPayloadBytes < 2 ** 31))
    throw new RangeError(`maxPayloadBytes is ${maxPayloadBytes}, but must be from 1 to 2147483647`);
  const checkRequest = createRequestCheck(options);
  const connectionsMax = options.maxConnections ?? connectionsMaxDefault;
  const heartbeat = createHeartbeat(
    clock,
    options.heartbeatIntervalMs ?? heartbeatIntervalMsDefault,
  );
  const ofConnections = { ...options, onClosed: heartbeat.remove };
  let server: WsServer | undefined;
  let loading: Promise<WsServer> | undefined;
  const later = inBursts();
  let isClosed = false;
  let upgrading = 0;

  const reject = (socket: Socket, rejection: Rejection): void => {
    const remoteAddress = addressOf(socket);
    respond(socket, rejection);
    options.onRejected?.(remoteAddress, rejection.reason);
  };

  const checkCapacity = (refusal: string | undefined): Rejection | undefined => {
    const status = '503 Service Unavailable';
    if (isClosed) return { status, reason: 'the broker is stopping' };
    const reason = options.whyUnavailable?.() ?? refusal;
    if (reason !== undefined) return { status, reason };
    const freePlaces = connectionsMax - heartbeat.connections.size - upgrading;
    if (freePlaces > 0 || options.makeRoom?.(freePlaces)) return undefined;
    return { status, reason: `${connectionsMax} connections are open, which is the limit` };
  };

  const open = (
    { shakeHands, receivers }: WsServer,
    request: IncomingMessage,
    socket: Socket,
    certificate: PeerCertificate | undefined,
  ): void =>
    shakeHands(request, socket, () => {
      const connection = new WebSocketServerConnection(
        socket,
        certificate,
        receivers,
        ofConnections,
      );
      heartbeat.add(connection);
      options.onConnection(connection, request);
    });

  const receive = (request: IncomingMessage, socket: Socket, head: Uint8Array): void => {
    if (socket.destroyed) return;
    const rejection = checkRequest(request);
    if (rejection !== undefined) return reject(socket, rejection);
    if (head.length > 0 && socket.readable) socket.unshift(head);
    if (options.pace === undefined) upgrade(request, socket);
    else options.pace(socket, (refusal) => upgrade(request, socket, refusal), request);
  };

  const upgrade = (request: IncomingMessage, socket: Socket, refusal?: string): void => {
    if (socket.destroyed) return;
    const rejection = checkCapacity(refusal);
    if (rejection !== undefined) return reject(socket, rejection);
    const certificate = options.certificateOf?.(socket, request);
    if (typeof certificate === 'string')
      return reject(socket, { status: '403 Forbidden', reason: certificate });
    // A protocol with a heartbeat of its own notices a dead connection sooner than the kernel.
    if (options.heartbeatIntervalMs !== Infinity) socket.setKeepAlive(true, keepAliveAfterMs);
    if (server !== undefined) return open(server, request, socket, certificate);
    upgrading++;
    // The `ws` package is loaded only when the first client connects, so that the server starts 10 ms sooner.
    loading ??= loadWsServer(maxPayloadBytes, options.subprotocol ?? 'kafka', (error, badSocket) =>
      reject(badSocket, { status: '400 Bad Request', reason: error.message }),
    );
    void loading.then(
      (loaded) => {
        upgrading--;
        server = loaded;
        open(loaded, request, socket, certificate);
      },
      (cause: unknown) => {
        upgrading--;
        // The next request tries again, because the cause may have been temporary, such as too many open files.
        loading = undefined;
        const reason = `WebSocket support cannot be loaded: ${String(cause)}`;
        reject(socket, { status: '500 Internal Server Error', reason });
      },
    );
  };

  return {
    handleUpgrade(request, socket, head) {
      // From here on nothing else handles errors of the socket.
      socket.on('error', destroyThis);
      later(() => receive(request, socket, head));
    },
    get connectionCount() {
      return heartbeat.connections.size;
    },
    close() {
      isClosed = true;
    },
    closeConnections() {
      for (const connection of heartbeat.connections) connection.close();
    },
  };
}

/** A closure would keep the request in memory for as long as the socket. */
function destroyThis(this: Socket): void {
  this.destroy();
}

const connectionsMaxDefault = 10_000;

/** Load balancers commonly close a silent connection after 60 s. This is a third of that. */
export const heartbeatIntervalMsDefault = 20_000;

/** The kernel sends keep-alive probes after this time without data. */
const keepAliveAfterMs = 60_000;

/** Checks the path and the headers Host and Origin. Returns undefined if the request is allowed. */
function createRequestCheck({
  path,
  allowedOrigins,
  isOriginListed = false,
  boundHost,
  allowedHosts,
  checkHeaders,
  subprotocol,
  needsSubprotocol = false,
}: WebSocketAcceptorOptions): (request: IncomingMessage) => Rejection | undefined {
  const checkOrigin = createOriginCheck(allowedOrigins, { mustBeListed: isOriginListed });
  const checkHost = createHostCheck(boundHost, allowedHosts);
  const checkListed = createOriginCheck(allowedOrigins, { mustBeListed: true });
  const isLocal = isLoopback(boundHost);
  return ({ headers, url = '' }) => {
    const { host, origin } = headers;
    if (url.split('?', 1)[0] !== path)
      return {
        status: '404 Not Found',
        reason: `there is no WebSocket at this path; ${subprotocol ?? "Kafka's protocol"} is at ${path}`,
      };
    const requested = headers['sec-websocket-protocol']?.split(',').map((it) => it.trim()) ?? [];
    if (needsSubprotocol && !requested.includes(subprotocol!))
      return { status: '400 Bad Request', reason: `${path} needs the subprotocol ${subprotocol}` };
    const results = [checkHeaders?.(headers) ?? checkOrigin(origin, host)];
    if (checkHeaders === undefined && (isLocal || !checkListed(origin, host).allowed))
      results.unshift(checkHost(host));
    const failed = results.find(
      (result): result is CheckResult & { allowed: false } => !result.allowed,
    );
    return failed && { status: '403 Forbidden', reason: failed.reason };
  };
}

function respond(socket: Socket, { status, reason }: Rejection): void {
  const body = `${reason}\n`;
  socket.end(
    `HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
  socket.destroySoon();
}
