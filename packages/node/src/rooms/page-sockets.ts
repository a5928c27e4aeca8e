/** Decides which WebSockets and requests reach the room server. The same rules apply on a listener and in the app's own server. */
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { BrokerConfig } from '@odradek/broker';
import { whenKnown } from '@odradek/client/maybe-promise';
import {
  createHttpHandler,
  createRefusalLog,
  entranceOf,
  identifyBy,
  identifyPacked,
  packRequest,
  servedBelow,
  verifierOf,
} from '@odradek/http';
import type { HttpHandler } from '@odradek/http';
import type { Clock, Connection, Logger } from '@odradek/ports';
import type { App } from '@odradek/rooms/app';
import type { Identify, RoomServer } from '@odradek/rooms/server';
import { SUBPROTOCOL } from '@odradek/rooms/wire';
import { createAppOriginCheck, messageBytesMax } from '@odradek/transport/websocket';
import type { PageAcceptorOptions, RequestAcceptor } from '../entrances/web-listener.ts';
import { createNodeRandom } from '../host.ts';
import { readKeyFile } from '../token-verifier.ts';
import { NodeExchange, headOf } from './node-exchange.ts';
import { Strangers } from './strangers.ts';

const BUFFER_BYTES = 256 * 1024 * 1024;

export interface PageSocketsOptions {
  readonly app: App;
  readonly config: BrokerConfig;
  /** The name of the listener whose settings `config` has. It is empty for `attach` and `fetch`. */
  readonly entrance: string;
  /** The names under which pages without TLS count as the server's own. */
  readonly allowedHosts: readonly string[];
  /** Undefined while the server starts or stops. */
  readonly server: () => RoomServer | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export function acceptingPages(options: PageSocketsOptions): PageAcceptorOptions {
  const { app, config, entrance, server, clock, logger } = options;
  const strangers = new Strangers(clock);
  const logRefusal = createRefusalLog(logger, clock);
  const identification = {
    app,
    verify: verifierOf(config, logger, { readFile: readKeyFile }),
    onInvalidToken: (reason: string) => logRefusal(`a page's token is invalid: ${reason}`),
  };
  let turn: Promise<void> | undefined;
  const endOfTurn = (): Promise<void> => (turn ??= nextTurn().then(() => (turn = undefined)));
  const socketsOfStrangers = new WeakMap<Connection, Socket>();
  const identify: Identify = (token, request, connection) =>
    whenKnown(identifyPacked(request, token, identification), (identity) => {
      const socket = socketsOfStrangers.get(connection);
      if (identity !== undefined && socketsOfStrangers.delete(connection))
        strangers.remove(socket!);
      return identity;
    });
  return {
    subprotocol: SUBPROTOCOL,
    needsSubprotocol: true,
    allowedOrigins: app.origins,
    checkHeaders: createAppOriginCheck(app.origins, options.allowedHosts),
    pace: (socket, proceed) => strangers.pace(socket, proceed),
    whyUnavailable: () =>
      server() === undefined ? 'the rooms are starting or stopping' : undefined,
    // Clients divide larger frames.
    maxPayloadBytes: messageBytesMax,
    maxConnections: config['max.connections'],
    makeRoom: (freePlaces) => strangers.makeRoom(freePlaces),
    heartbeatIntervalMs: Infinity,
    showsProgress: true,
    onConnection(connection, request) {
      const running = server();
      if (running === undefined) return connection.destroy();
      strangers.add(request.socket);
      socketsOfStrangers.set(connection, request.socket);
      running.accept(connection, identify, packRequest(headOf(request), entrance), endOfTurn);
    },
    onRejected: (remoteAddress, reason) =>
      logRefusal(`a page's WebSocket was refused: ${reason}`, { remoteAddress }),
  };
}

/**
 * For the pages that other servers relay. It verifies a token with the keys of the entrance through which its page has come,
 * or of the first if this server lacks that one.
 */
export function identifyingRelayed(
  entrances: readonly PageSocketsOptions[],
): (request: string) => Identify {
  const { app, clock, logger } = entrances[0]!;
  const logRefusal = createRefusalLog(logger, clock);
  const onInvalidToken = (reason: string): void =>
    logRefusal(`a relayed page's token is invalid: ${reason}`);
  const all = entrances.map(({ config, entrance }) => ({
    ...{ app, entrance, onInvalidToken },
    verify: verifierOf(config, logger, { readFile: readKeyFile }),
  }));
  return (request) => {
    const name = entranceOf(request);
    return identifyBy(request, all.find(({ entrance }) => entrance === name) ?? all[0]!);
  };
}

export const httpHandlerAt = (
  path: string,
  server: RoomServer,
  { config, entrance, allowedHosts, clock, logger }: PageSocketsOptions,
): HttpHandler =>
  createHttpHandler({
    server,
    path,
    verify: verifierOf(config, logger, { readFile: readKeyFile }),
    entrance,
    allowedHosts,
    bufferBytes: BUFFER_BYTES,
    maxConnections: config['max.connections'],
    clock,
    random: createNodeRandom(),
    logger,
  });

/** `handlers` has the handlers that are open. Each is created for its first request. */
export function acceptingRequests(
  path: string,
  options: PageSocketsOptions,
  handlers: Set<HttpHandler>,
): RequestAcceptor {
  let handler: HttpHandler | undefined;
  return {
    takes: servedBelow(path, options.app.hasFiles),
    handle(request, response, isClosing = false) {
      const server = options.server();
      if (server === undefined || isClosing) {
        response.shouldKeepAlive = false;
        response.writeHead(503, { 'content-type': 'text/plain', 'retry-after': '1' });
        return void response.end('the rooms are starting or stopping\n');
      }
      if (handler === undefined) handlers.add((handler = httpHandlerAt(path, server, options)));
      handler.serve(new NodeExchange(request, response));
    },
    closeRequests() {
      if (handler !== undefined) handlers.delete(handler);
      handler?.close();
      handler = undefined;
    },
  };
}
