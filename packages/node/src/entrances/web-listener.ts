/** What the entrances of one WebSocket listener share. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { hostname } from 'node:os';
import type { ListenerConfig } from '@odradek/broker';
import { isDevConsole } from '@odradek/broker/entrances';
import type { Clock, Connection, Logger, PeerCertificate } from '@odradek/ports';
import type { ServerTls } from '@odradek/transport/tls';
import { isLoopback, type WebSocketAcceptorOptions } from '@odradek/transport/websocket';
import type { Monitored } from '../monitor.ts';
import type { MemberCheck } from '../own-cluster/member-check.ts';
import type { PeerClients } from '../own-cluster/peer-clients.ts';
import type { Tickets } from '../own-cluster/tickets.ts';
import type { ServedBroker } from '../served-broker.ts';

export interface AmqpAcceptor {
  accept(connection: Connection, listenerName: string): void;
}

export type PageAcceptorOptions = Omit<WebSocketAcceptorOptions, 'path' | 'boundHost' | 'clock'>;

/** Serves the HTTP requests below the path of the pages' WebSocket. */
export interface RequestAcceptor {
  takes(target: string): boolean;
  handle(request: IncomingMessage, response: ServerResponse, isClosing?: boolean): void;
  /** Ends the requests that are open now. */
  closeRequests(): void;
}

export interface RoomsAcceptor {
  /** Whether the room server has read the app's topics. */
  readonly isReady: boolean;
  optionsFor(listener: WebListener): PageAcceptorOptions;
  requestsFor(listener: WebListener): RequestAcceptor;
}

/** The servers that stand on a broker or a gateway. */
export interface OtherServers {
  readonly amqp?: AmqpAcceptor | undefined;
  readonly rooms?: RoomsAcceptor | undefined;
  /** Takes the connections of these servers in other brokers. */
  readonly peerClients?: PeerClients | undefined;
  readonly tickets?: Tickets | undefined;
  readonly checkMember?: MemberCheck | undefined;
}

export interface WebListener extends OtherServers {
  readonly config: ListenerConfig;
  readonly host: string;
  /** As for `listenTcp`. */
  readonly isShared?: boolean | undefined;
  /** Whether the app's pages connect to it. */
  readonly servesPages?: boolean;
  readonly broker: ServedBroker;
  readonly monitor: Monitored;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tls: ServerTls | undefined;
  /** Returns the certificate of another broker, or the reason why a client must not join the cluster. */
  readonly certificateOfBroker: (socket: Socket) => PeerCertificate | string | undefined;
}

/** The names that the header Host may have. With TLS, a browser already refuses a name that the certificate lacks. */
export function allowedHostsOf({ broker, config: own, host, tls }: WebListener): readonly string[] {
  if (isDevConsole(own)) return [];
  if (tls !== undefined && !isLoopback(host)) return ['*'];
  const { listeners, broker: config } = broker.settings;
  return [
    hostname(),
    ...listeners.flatMap(({ advertised }) => advertised?.host ?? []),
    ...config['odradek.http.allowed.hosts'],
  ];
}
