/** Decides which WebSockets reach the room server. The same rules apply on a listener and in the app's own server. */
import type { Socket } from 'node:net';
import type { BrokerConfig } from '@odradek/broker';
import type { Clock, LogFields, Logger } from '@odradek/ports';
import type { App } from '@odradek/rooms/app';
import type { Identify, RoomServer } from '@odradek/rooms/server';
import { SUBPROTOCOL } from '@odradek/rooms/wire';
import { createAppOriginCheck, messageBytesMax } from '@odradek/transport/websocket';
import type { PageAcceptorOptions } from '../entrances/web-listener.ts';
import { identifyBy, packRequest, verifierOf } from './identify.ts';
import { Strangers } from './strangers.ts';

const REFUSALS_LOGGED_MAX = 20;
const REFUSALS_WINDOW_MS = 60_000;

export interface PageSocketsOptions {
  readonly app: App;
  readonly config: BrokerConfig;
  /** The names under which pages without TLS count as the server's own. */
  readonly allowedHosts: readonly string[];
  /** Undefined while the server starts or stops. */
  readonly server: () => RoomServer | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export function acceptingPages(options: PageSocketsOptions): PageAcceptorOptions {
  const { app, config, server, clock, logger } = options;
  const strangers = new Strangers(clock);
  const logRefusal = limited(logger, clock);
  const identification = {
    app,
    verify: verifierOf(config, logger),
    onInvalidToken: (reason: string) => logRefusal(`a page's token is invalid: ${reason}`),
  };
  const admitting =
    (socket: Socket, identify: Identify): Identify =>
    async (token) => {
      const identity = await identify(token);
      if (identity !== undefined) strangers.remove(socket);
      return identity;
    };
  return {
    subprotocol: SUBPROTOCOL,
    needsSubprotocol: true,
    allowedOrigins: app.origins,
    checkHeaders: createAppOriginCheck(app.origins, options.allowedHosts),
    whyUnavailable() {
      if (server() === undefined) return 'the rooms are starting or stopping';
      return strangers.makeRoom() ? undefined : 'too many pages are signing in';
    },
    // Clients divide larger frames.
    maxPayloadBytes: messageBytesMax,
    maxConnections: config['max.connections'],
    heartbeatIntervalMs: Infinity,
    showsProgress: true,
    onConnection(connection, request) {
      const running = server();
      if (running === undefined) return connection.destroy();
      strangers.add(request.socket);
      const identify = identifyBy(packRequest(request), identification);
      running.accept(connection, admitting(request.socket, identify));
    },
    onRejected: (remoteAddress, reason) =>
      logRefusal(`a page's WebSocket was refused: ${reason}`, { remoteAddress }),
  };
}

/** Strangers must not be able to fill the log. */
function limited(logger: Logger, clock: Clock): (message: string, fields?: LogFields) => void {
  let [sinceMs, count] = [-Infinity, 0];
  return (message, fields) => {
    const nowMs = clock.monotonicMs();
    if (nowMs - sinceMs >= REFUSALS_WINDOW_MS) [sinceMs, count] = [nowMs, 0];
    if (++count <= REFUSALS_LOGGED_MAX) logger.warn(message, fields);
    if (count === REFUSALS_LOGGED_MAX)
      logger.warn('further refusals of pages in this minute are not logged');
  };
}
