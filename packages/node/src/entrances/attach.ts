/**
 * Opens the entrance for rooms in an HTTP server that belongs to the app.
 *
 * Every listener of the event 'upgrade' gets every request, and many end the sockets that they do not know: those of
 * Next.js, Socket.IO and `ws`. So this module wraps the server's `emit`, and the others never see a page's request. It
 * also wraps `close`, which waits for all WebSockets and has no event for its beginning, and `shouldUpgradeCallback`,
 * which decides whether a request is an upgrade.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type * as Http2 from 'node:http2';
import { createRequire } from 'node:module';
import { Server as NetServer, type Socket } from 'node:net';
import type { Clock, Connection } from '@odradek/ports';
import { createWebSocketAcceptor } from '@odradek/transport/websocket';
import { declineHttp2, isOrdinary, refuseUpgrade } from '../http.ts';
import type { PageAcceptorOptions, RequestAcceptor } from './web-listener.ts';

const PATH = /^\/[\w.~/%@:-]*$/;

/** The paths that are attached to each server. */
const attached = new WeakMap<Server, Set<string>>();

export function checkPath(path: string): void {
  if (!PATH.test(path)) throw new RangeError(`${JSON.stringify(path)} is not a path such as /bus`);
}

/** Returns a function that undoes it. `sendAway` tells pages when to return, before their connections are closed. */
export function attachTo(
  candidate: unknown,
  path: string,
  options: PageAcceptorOptions,
  requests: RequestAcceptor,
  clock: Clock,
  sendAway: (isLeaving: (connection: Connection) => boolean) => void,
): () => void {
  if (!(candidate instanceof NetServer))
    throw new TypeError(
      "attach needs a server of Node: pass what Express' listen() or Hono's serve() returns, Fastify's `server`, or Vite's `httpServer`",
    );
  const server = candidate as Server;
  const paths = attached.get(server) ?? new Set<string>();
  checkPath(path);
  if (paths.has(path)) throw new RangeError(`rooms are already attached to ${path} of this server`);
  attached.set(server, paths.add(path));
  if (paths.size === 1) server.on('upgrade', onForeignUpgrade);
  let phase: 'open' | 'closed' | 'detached' = 'open';
  const connections = new WeakSet<Connection>();
  const acceptor = createWebSocketAcceptor({
    ...options,
    path,
    clock,
    boundHost: '',
    whyUnavailable: () => (phase === 'open' ? options.whyUnavailable?.() : 'the server is closing'),
    onConnection(connection: Connection, request) {
      if (phase !== 'open') return connection.destroy();
      connections.add(connection);
      options.onConnection(connection, request);
    },
  });
  const disconnect = (): void => {
    sendAway((connection) => connections.has(connection));
    acceptor.closeConnections();
    requests.closeRequests();
  };
  const reopen = (): void => void (phase = 'open');
  server.on('listening', reopen);
  const restoreEmit = wrap(server, 'emit', (event, request, ...rest) => {
    if (phase === 'detached') return undefined;
    // An HTTP/2 server turns its streams into requests only if somebody listens for those.
    if (event === 'stream' && server.listenerCount('request') === 0) {
      const [headers, , rawHeaders] = rest as [Http2.IncomingHttpHeaders, number, string[]];
      if (!requests.takes(headers[':path'] ?? '')) return undefined;
      emitRequest(server, request as Http2.ServerHttp2Stream, headers, rawHeaders);
      return true;
    }
    const message = request as IncomingMessage;
    if (event === 'request' || event === 'checkContinue') {
      if (!requests.takes(message.url ?? '')) return undefined;
      const response = rest[0] as ServerResponse;
      if (event === 'checkContinue') response.writeContinue();
      requests.handle(message, response, phase === 'closed');
      return true;
    }
    if (event !== 'upgrade') return undefined;
    const [socket, head] = rest as [Socket, Buffer];
    if (requests.takes(message.url ?? ''))
      return declineHttp2(server, message, socket, head) || undefined;
    if (message.url?.split('?', 1)[0] !== path) return undefined;
    acceptor.handleUpgrade(message, socket, head);
    return true;
  });
  const restoreUpgrading = wrap(server, 'shouldUpgradeCallback', (request) => {
    const message = request as IncomingMessage;
    if (phase === 'detached' || !isOrdinary(message)) return undefined;
    const target = message.url ?? '';
    const isOurs = target.split('?', 1)[0] === path || requests.takes(target);
    return isOurs || server.listenerCount('upgrade') === 1 ? false : undefined;
  });
  const restoreClose = wrap(server, 'close', () => {
    if (phase === 'open') phase = 'closed';
    disconnect();
    return undefined;
  });
  return () => {
    if (phase === 'detached') return;
    phase = 'detached';
    restoreEmit();
    restoreUpgrading();
    restoreClose();
    server.off('listening', reopen);
    paths.delete(path);
    if (paths.size === 0) server.off('upgrade', onForeignUpgrade);
    disconnect();
  };
}

function emitRequest(
  server: NetServer,
  stream: Http2.ServerHttp2Stream,
  headers: Http2.IncomingHttpHeaders,
  rawHeaders: readonly string[],
): void {
  // An import would make every other server load this module, too.
  const http2 = createRequire(import.meta.url)('node:http2') as typeof Http2;
  server.emit(
    headers.expect === '100-continue' ? 'checkContinue' : 'request',
    new http2.Http2ServerRequest(stream, headers, {}, rawHeaders),
    new http2.Http2ServerResponse(stream),
  );
}

/** The method runs unless `before` returns a result. Restoring does nothing if somebody has wrapped it again. */
function wrap(
  server: Server,
  name: 'emit' | 'close' | 'shouldUpgradeCallback',
  before: (...args: unknown[]) => boolean | undefined,
): () => void {
  const original: ((...args: unknown[]) => unknown) | undefined = Reflect.get(server, name);
  if (original === undefined) return () => {};
  const wrapper = (...args: unknown[]): unknown =>
    before(...args) ?? Reflect.apply(original, server, args);
  Reflect.set(server, name, wrapper);
  return () => void (Reflect.get(server, name) === wrapper && Reflect.set(server, name, original));
}

/** Node emits 'upgrade' only if there is a listener, and otherwise handles the request as an ordinary one. */
function onForeignUpgrade(
  this: Server,
  request: IncomingMessage,
  socket: Socket,
  head: Buffer,
): void {
  if (this.listenerCount('upgrade') > 1) return;
  if (!declineHttp2(this, request, socket, head)) refuseUpgrade(socket);
}
