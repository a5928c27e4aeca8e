/** Accepts the WebSockets of each entrance, and finds out who the client is. */
import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { ENTRANCES, isDevConsole, type EntranceOver } from '@odradek/broker/entrances';
import {
  createWebSocketAcceptor,
  type WebSocketAcceptor,
  type WebSocketAcceptorOptions,
} from '@odradek/transport/websocket';
import { acceptsTokensOfPages } from '../peer-listener.ts';
import { allowedHostsOf, type WebListener } from './web-listener.ts';

const FRAME_LENGTH_BYTES = 4;
/** The largest message that `ws` supports. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;
/** Proxies name the client with these. No broker sends one. */
const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'x-real-ip'];

type Options = Omit<WebSocketAcceptorOptions, 'path' | 'boundHost' | 'clock'>;

export const acceptorOf = (
  name: EntranceOver<'webSocket'>,
  listener: WebListener,
): WebSocketAcceptor =>
  createWebSocketAcceptor({
    path: ENTRANCES[name].paths[0],
    boundHost: listener.host,
    allowedHosts: allowedHostsOf(listener),
    clock: listener.clock,
    ...OPTIONS[name](listener),
  });

const OPTIONS: Readonly<Record<EntranceOver<'webSocket'>, (listener: WebListener) => Options>> = {
  kafkaOverWebSocket: (listener) => ({
    ...forClients(listener),
    showsProgress: true,
    onConnection: (connection) => listener.broker.accept(connection, listener.config.name),
  }),
  rooms: (listener) => listener.rooms!.optionsFor(listener),
  amqpOverWebSocket: (listener) => ({
    ...forClients(listener),
    subprotocol: 'amqp',
    onConnection: (connection) => listener.amqp!.accept(connection, listener.config.name),
  }),
  peer(listener) {
    const { broker, config, tls, certificateOfBroker, checkMember, logger } = listener;
    const settings = broker.settings.ofListener(config.name);
    const acceptsPages = acceptsTokensOfPages(config, settings['sasl.enabled.mechanisms']);
    return {
      ...forBrokers({ logger }),
      allowedOrigins: settings['odradek.peer.allowed.origins'],
      ...(checkMember && {
        pace(socket, proceed, { headers }) {
          // `certificateOf` refuses it, and has the better explanation.
          if (comesLikePage(listener, headers)) proceed();
          else void checkMember(socket.remoteAddress ?? '', headers).then(proceed);
        },
      }),
      certificateOf(socket, { headers }) {
        if (comesLikePage(listener, headers)) return THROUGH_PROXY;
        const certificate = certificateOfBroker(socket);
        // Pages always send an Origin. It was checked before, but other programs could send the same one, so it does
        // not replace the token.
        const isPage = acceptsPages && headers.origin !== undefined;
        return typeof certificate === 'string' && isPage ? undefined : certificate;
      },
      onConnection(connection) {
        const needsToken = tls !== undefined && connection.peerCertificate === undefined;
        broker.acceptPeer(connection, needsToken ? config.name : undefined);
      },
    };
  },
  peerClient: ({ peerClients, config, certificateOfBroker, logger }) => ({
    ...forBrokers({ logger }),
    // Pages have neither an AMQP server nor a room server.
    allowedOrigins: [],
    certificateOf: certificateOfBroker,
    onConnection: (connection, { url }) => void peerClients!.accept(connection, url!, config.name),
  }),
};

const THROUGH_PROXY =
  "it comes through a proxy to the listener of the app's pages, which cannot tell a broker from a user without TLS. Let the proxy pass on only /bus, and give brokers a WSS listener or one of their own";

/** An operator who lists the origins of brokers in pages has opened this path on purpose. */
const comesLikePage = (
  { broker, config, tls, servesPages }: WebListener,
  headers: IncomingMessage['headers'],
): boolean =>
  tls === undefined &&
  servesPages === true &&
  broker.settings.ofListener(config.name)['odradek.peer.allowed.origins'].length === 0 &&
  PROXY_HEADERS.some((name) => name in headers);

function forClients({ broker, config, tls, logger }: WebListener): Omit<Options, 'onConnection'> {
  const settings = broker.settings.broker;
  return {
    allowedOrigins: isDevConsole(config) ? [] : settings['odradek.websocket.allowed.origins'],
    maxPayloadBytes: Math.min(
      settings['socket.request.max.bytes'] + FRAME_LENGTH_BYTES,
      MESSAGE_BYTES_MAX,
    ),
    maxConnections: settings['max.connections'] + 1,
    certificateOf: tls && ((socket) => tls.certificateOf(socket as TLSSocket)),
    onRejected: (remoteAddress, reason) =>
      logger.warn(`WebSocket refused: ${reason}`, { remoteAddress }),
  };
}

const forBrokers = ({
  logger,
}: Pick<WebListener, 'logger'>): Omit<Options, 'onConnection' | 'allowedOrigins'> => ({
  isOriginListed: true,
  maxPayloadBytes: MESSAGE_BYTES_MAX,
  onRejected: (remoteAddress, reason) =>
    logger.warn(
      `a client cannot join the cluster: ${reason} (see odradek.peer.allowed.origins for web pages)`,
      { remoteAddress },
    ),
});
