/**
 * Opens the entrance for rooms in an HTTP server that belongs to the app.
 *
 * Every listener of the event 'upgrade' gets every request, and many end the sockets that they do not know: those of
 * Next.js, Socket.IO and `ws`. So this module wraps the server's `emit`, and the others never see a page's request. It
 * also wraps `close`, which waits for all WebSockets and has no event for its beginning.
 */
import type { IncomingMessage, Server } from 'node:http';
import { Server as NetServer, type Socket } from 'node:net';
import type { Clock, Connection } from '@odradek/ports';
import { createWebSocketAcceptor, type WebSocketAcceptor } from '@odradek/transport/websocket';
import { refuseUpgrade } from '../http.ts';
import type { PageAcceptorOptions } from './web-listener.ts';

const PATH = /^\/[\w.~/%@:-]*$/;

/** The paths that are attached to each server. */
const attached = new WeakMap<Server, Set<string>>();

/** Returns a function that undoes it. */
export function attachTo(
  candidate: unknown,
  path: string,
  options: PageAcceptorOptions,
  clock: Clock,
): () => void {
  if (!(candidate instanceof NetServer))
    throw new TypeError(
      "attach needs a server of Node: pass what Express' listen() or Hono's serve() returns, Fastify's `server`, or Vite's `httpServer`",
    );
  const server = candidate as Server;
  const paths = attached.get(server) ?? new Set<string>();
  if (!PATH.test(path)) throw new RangeError(`${JSON.stringify(path)} is not a path such as /bus`);
  if (paths.has(path)) throw new RangeError(`rooms are already attached to ${path} of this server`);
  attached.set(server, paths.add(path));
  if (paths.size === 1) server.on('upgrade', onForeignUpgrade);
  let phase: 'open' | 'closed' | 'detached' = 'open';
  const acceptor = createWebSocketAcceptor({
    ...options,
    path,
    clock,
    boundHost: '',
    whyUnavailable: () => (phase === 'open' ? options.whyUnavailable?.() : 'the server is closing'),
    onConnection: (connection: Connection, request) =>
      phase === 'open' ? options.onConnection(connection, request) : connection.destroy(),
  });
  const reopen = (): void => void (phase = 'open');
  server.on('listening', reopen);
  const restoreEmit = wrap(server, 'emit', (event, request, ...rest) => {
    if (phase === 'detached' || event !== 'upgrade') return undefined;
    if ((request as IncomingMessage).url?.split('?', 1)[0] !== path) return undefined;
    acceptor.handleUpgrade(
      ...([request, ...rest] as Parameters<WebSocketAcceptor['handleUpgrade']>),
    );
    return true;
  });
  const restoreClose = wrap(server, 'close', () => {
    if (phase === 'open') phase = 'closed';
    acceptor.closeConnections();
    return undefined;
  });
  return () => {
    if (phase === 'detached') return;
    phase = 'detached';
    restoreEmit();
    restoreClose();
    server.off('listening', reopen);
    paths.delete(path);
    if (paths.size === 0) server.off('upgrade', onForeignUpgrade);
    acceptor.closeConnections();
  };
}

/** The method runs unless `before` returns a result. Restoring does nothing if somebody has wrapped it again. */
function wrap(
  server: Server,
  name: 'emit' | 'close',
  before: (...args: unknown[]) => true | undefined,
): () => void {
  const original = server[name];
  const wrapper = (...args: unknown[]): unknown =>
    before(...args) ?? Reflect.apply(original, server, args);
  Reflect.set(server, name, wrapper);
  return () => void (Object.is(server[name], wrapper) && Reflect.set(server, name, original));
}

/**
 * Node emits 'upgrade' only if there is a listener, and otherwise handles the request as an ordinary one. Some clients,
 * such as Java's, offer HTTP/2 in this way with every request. So the server gets those again without the offer.
 */
function onForeignUpgrade(
  this: Server,
  request: IncomingMessage,
  socket: Socket,
  head: Buffer,
): void {
  if (this.listenerCount('upgrade') > 1) return;
  const { method, url, httpVersion, headers, rawHeaders } = request;
  if (headers.upgrade !== 'h2c' || 'encrypted' in socket) return refuseUpgrade(socket);
  const lines = rawHeaders.flatMap((name, at) =>
    at % 2 === 1 || name.toLowerCase() === 'upgrade' ? [] : `${name}: ${rawHeaders[at + 1]}\r\n`,
  );
  const text = `${method} ${url} HTTP/${httpVersion}\r\n${lines.join('')}\r\n`;
  socket.unshift(Buffer.concat([Buffer.from(text, 'latin1'), head]));
  this.emit('connection', socket);
}
