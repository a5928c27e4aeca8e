/** Starts the HTTP server behind a WebSocket listener. It serves the paths of the listener's entrances, and no others. */
import type { TLSSocket } from 'node:tls';
import {
  ENTRANCES,
  isDevConsole,
  ruleOf,
  type Entrance,
  type EntranceOver,
} from '@odradek/broker/entrances';
import type { Listener } from '@odradek/ports';
import { isLoopback } from '@odradek/transport/websocket';
import { createHttpServer, refuseUpgrade, send, text, type HttpHandler } from '../http.ts';
import type { Readiness } from '../monitor.ts';
import { createBrokerRoutes } from '../routes.ts';
import { schemasRoute } from '../schemas/schemas-route.ts';
import { HttpGuard } from './http-guard.ts';
import { allowedHostsOf, type RequestAcceptor, type WebListener } from './web-listener.ts';
import { acceptorOf } from './web-sockets.ts';

/** For other brokers and for health checks, when pages have used up `max.connections`. */
const SPARE_CONNECTIONS = 1_000;
/** A low `max.connections` can be raised while the broker runs. */
const CONNECTIONS_MIN = 10_000;

export const listenHttp = async (
  entrances: readonly Entrance[],
  listener: WebListener,
): Promise<Listener> => {
  const { config, host, logger, tls } = listener;
  const servesPages = entrances.some(({ name }) => name === 'rooms');
  const acceptors = new Map<string, ReturnType<typeof acceptorOf>>(
    entrances
      .filter((it) => ruleOf(it).transport === 'webSocket')
      .map((it) => [
        ruleOf(it).paths[0]!,
        acceptorOf(it.name as EntranceOver<'webSocket'>, { ...listener, servesPages }),
      ]),
  );
  const requests = entrances.some((it) => ruleOf(it).transport === 'handler')
    ? requestsOf(listener)
    : undefined;
  const listenAt = (port: number): ReturnType<typeof createHttpServer> =>
    createHttpServer({
      host,
      port,
      isShared: listener.isShared,
      allowedHosts: allowedHostsOf(listener),
      // Load balancers and other brokers use names that the broker does not know.
      pathsForAllHosts: isLoopback(host)
        ? []
        : [...ENTRANCES.health.paths, ...ENTRANCES.peerTicket.paths],
      logger,
      tls,
      maxConnections: connectionsMaxOf(listener),
      routes: routesOf(entrances, listener),
      mounted: requests,
      onUpgrade: (request, socket, head) => {
        const [path = ''] = request.url?.split('?', 1) ?? [];
        // The first acceptor refuses an unknown path with an explanation.
        const acceptor = acceptors.get(path) ?? acceptors.values().next().value;
        if (acceptor === undefined) refuseUpgrade(socket);
        else acceptor.handleUpgrade(request, socket, head);
      },
    });
  const server = await listenAt(config.port).catch((error: unknown) =>
    isDevConsole(config) ? listenAt(0) : Promise.reject(error),
  );
  return {
    address: server.address,
    close() {
      for (const acceptor of acceptors.values()) acceptor.close();
      return server.close();
    },
  };
};

/** The rooms end the open requests when they stop, as they end the WebSockets. */
function requestsOf(listener: WebListener): Pick<RequestAcceptor, 'takes' | 'handle'> {
  const { takes, handle } = listener.rooms!.requestsFor(listener);
  return {
    takes,
    handle(request, response) {
      const certificate = listener.tls?.certificateOf(request.socket as TLSSocket);
      if (typeof certificate === 'string') send(response, request, text(403, certificate));
      else handle(request, response);
    },
  };
}

function connectionsMaxOf({ broker, rooms }: WebListener): number {
  const configured = broker.settings.broker['max.connections'];
  // The rooms take as many WebSockets, as many readers of streams, and as many pages with two requests.
  return (rooms ? 4 * configured : Math.max(configured, CONNECTIONS_MIN)) + SPARE_CONNECTIONS;
}

function routesOf(
  entrances: readonly Entrance[],
  listener: WebListener,
): Readonly<Record<string, HttpHandler>> {
  const { broker, rooms, tickets, monitor } = listener;
  const guard = new HttpGuard(listener);
  const { broker: config } = broker.settings;
  const registry = config['odradek.schema.registry.url'];
  const facts = (): Readonly<Record<string, unknown>> => ({
    nodeId: broker.nodeId,
    clusterId: broker.clusterId,
    state: broker.state,
  });
  const forReads = (): Readiness =>
    rooms?.isReady === false
      ? { isReady: false, problems: ['the rooms are starting or stopping'] }
      : { isReady: broker.isReady, problems: [] };
  const handlers: Readonly<Record<string, HttpHandler | undefined>> = {
    ...createBrokerRoutes({
      live: () => ({ isHealthy: broker.state !== 'failed', details: facts() }),
      async ready(request) {
        const { query } = request;
        const { isReady, problems } = query.has('reads') ? forReads() : await monitor.readiness();
        if (!query.has('verbose')) return { isHealthy: isReady, details: {} };
        // The problems name topics and servers.
        const refusal = await guard.refusalOf('metrics', request);
        const shown =
          refusal === undefined
            ? [...new Set([...broker.problems(), ...problems])]
            : [`not shown: ${String(refusal.body).trim()}`];
        return { isHealthy: isReady, details: { ...facts(), problems: shown } };
      },
      metrics: monitor.metrics,
    }),
    [ENTRANCES.schemas.paths[0]]: registry
      ? schemasRoute(registry, config['odradek.schema.registry.token'])
      : undefined,
    [ENTRANCES.peerTicket.paths[0]]: tickets && ((request) => tickets.confirm(request)),
  };
  return Object.fromEntries(
    entrances
      .filter((it) => ruleOf(it).transport === 'http')
      .flatMap((it) =>
        ruleOf(it).paths.map((path): [string, HttpHandler] => [
          path,
          async (request) => (await guard.refusalOf(it.name, request)) ?? handlers[path]!(request),
        ]),
      ),
  );
}
