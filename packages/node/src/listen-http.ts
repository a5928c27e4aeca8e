/**
 * Starts the HTTP server behind a broker's WebSocket listener. It accepts Kafka's protocol over WebSocket at /kafka,
 * and also serves health checks, metrics and the web console.
 */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { ListenerConfig } from '@odradek/broker';
import type { Clock, Connection, Listener, Logger, PeerCertificate } from '@odradek/ports';
import type { ServerTls } from '@odradek/transport/tls';
import {
  createWebSocketAcceptor,
  type WebSocketAcceptor,
  type WebSocketAcceptorOptions,
} from '@odradek/transport/websocket';
import { createHttpServer } from './http.ts';
import { createBrokerRoutes } from './routes.ts';
import type { ServedBroker } from './served-broker.ts';

export const KAFKA_PATH = '/kafka';
/** The path at which members of a cluster connect to each other. */
export const PEER_PATH = '/peer';

const AMQP_PATH = '/amqp';
/** The path at which the AMQP server of another broker connects on behalf of its users. */
export const PEER_CLIENT_PATH = '/peer/client';

export interface AmqpAcceptor {
  accept(connection: Connection, listenerName: string): void;
  acceptPeerClient(connection: Connection, url: string, listenerName: string): void;
}

interface ListenHttpOptions {
  readonly config: ListenerConfig;
  readonly host: string;
  readonly broker: ServedBroker;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tls: ServerTls | undefined;
  /** Whether other brokers may connect to this listener. */
  readonly servesPeers: boolean;
  /** Returns the certificate of another broker, or the reason why a client must not join the cluster. */
  readonly certificateOfBroker: (socket: Socket) => PeerCertificate | string | undefined;
  /** Whether brokers in pages may connect without a certificate. They have to send a token then. */
  readonly acceptsTokensOfPages: boolean;
  readonly amqp?: AmqpAcceptor | undefined;
}

const allowedHostsOf = ({ advertised }: ListenerConfig): readonly string[] =>
  advertised === undefined ? [] : [advertised.host];

/** Returns what the listener serves over WebSocket, by path. */
const acceptorsOf = (options: ListenHttpOptions): ReadonlyMap<string, WebSocketAcceptor> => {
  const { config, host, broker, clock, logger, tls, servesPeers, amqp } = options;
  const settings = broker.settings.broker;
  const shared = {
    boundHost: host,
    allowedHosts: allowedHostsOf(config),
    clock,
    onRejected: (remoteAddress: string, reason: string) =>
      logger.warn(`WebSocket refused: ${reason}`, { remoteAddress }),
  };
  const forClients: WebSocketAcceptorOptions = {
    ...shared,
    path: KAFKA_PATH,
    allowedOrigins: settings['odradek.websocket.allowed.origins'],
    maxPayloadBytes: Math.min(
      settings['socket.request.max.bytes'] + FRAME_LENGTH_BYTES,
      MESSAGE_BYTES_MAX,
    ),
    maxConnections: settings['max.connections'] + 1,
    showsProgress: true,
    certificateOf: tls && ((socket) => tls.certificateOf(socket as TLSSocket)),
    onConnection: (connection) => broker.accept(connection, config.name),
  };
  const forPeers: WebSocketAcceptorOptions = {
    ...shared,
    path: PEER_PATH,
    allowedOrigins: settings['odradek.peer.allowed.origins'],
    isOriginListed: true,
    onRejected: (remoteAddress, reason) =>
      logger.warn(
        `a client cannot join the cluster: ${reason} (see odradek.peer.allowed.origins for web pages)`,
        { remoteAddress },
      ),
    maxPayloadBytes: MESSAGE_BYTES_MAX,
    certificateOf: (socket, { headers }) => {
      const certificate = options.certificateOfBroker(socket);
      // Pages always send an Origin. It was checked before, but other programs could send the same one, so it does not
      // replace the token.
      const isPage = options.acceptsTokensOfPages && headers.origin !== undefined;
      return typeof certificate === 'string' && isPage ? undefined : certificate;
    },
    onConnection: (connection) => {
      const needsToken = tls !== undefined && connection.peerCertificate === undefined;
      broker.acceptPeer(connection, needsToken ? config.name : undefined);
    },
  };
  const all = servesPeers ? [forClients, forPeers] : [forClients];
  if (amqp !== undefined)
    all.push({
      ...forClients,
      path: AMQP_PATH,
      subprotocol: 'amqp',
      showsProgress: false,
      onConnection: (connection) => amqp.accept(connection, config.name),
    });
  if (amqp !== undefined && servesPeers)
    all.push({
      ...forPeers,
      path: PEER_CLIENT_PATH,
      // Pages cannot have an AMQP server, so every connection needs the certificate of a broker if the cluster has TLS.
      allowedOrigins: [],
      certificateOf: options.certificateOfBroker,
      onConnection: (connection, { url }) => amqp.acceptPeerClient(connection, url!, config.name),
    });
  return new Map(all.map((it) => [it.path, createWebSocketAcceptor(it)]));
};

export const listenHttp = async (options: ListenHttpOptions): Promise<Listener> => {
  const { config, host, broker, logger, tls } = options;
  const acceptors = acceptorsOf(options);
  const server = await createHttpServer({
    host,
    port: config.port,
    allowedHosts: allowedHostsOf(config),
    logger,
    tls,
    routes: createBrokerRoutes({
      live: () => ({ isHealthy: broker.state !== 'failed', details: describeBroker(broker) }),
      ready: () => ({
        isHealthy: broker.isReady,
        details: { ...describeBroker(broker), problems: broker.problems() },
      }),
      metrics: () => broker.metrics(),
    }),
    onUpgrade: (request, socket, head) => {
      const [path = ''] = request.url?.split('?', 1) ?? [];
      // The acceptor for Kafka's protocol refuses an unknown path with an explanation.
      (acceptors.get(path) ?? acceptors.get(KAFKA_PATH)!).handleUpgrade(request, socket, head);
    },
  });
  return {
    address: server.address,
    close() {
      for (const acceptor of acceptors.values()) acceptor.close();
      return server.close();
    },
  };
};

const describeBroker = (broker: ServedBroker): Readonly<Record<string, unknown>> => ({
  nodeId: broker.nodeId,
  clusterId: broker.clusterId,
  state: broker.state,
});

const FRAME_LENGTH_BYTES = 4;
/** The largest message that `ws` supports. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;
