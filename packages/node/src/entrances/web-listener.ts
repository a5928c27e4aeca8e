/** What the entrances of one WebSocket listener share. */
import type { Socket } from 'node:net';
import { hostname } from 'node:os';
import type { ListenerConfig } from '@odradek/broker';
import type { Clock, Connection, Logger, PeerCertificate } from '@odradek/ports';
import type { ServerTls } from '@odradek/transport/tls';
import { isLoopback } from '@odradek/transport/websocket';
import type { HttpHandler } from '../http.ts';
import type { ServedBroker } from '../served-broker.ts';

export interface AmqpAcceptor {
  accept(connection: Connection, listenerName: string): void;
  /** Takes the connection of another broker's AMQP server. */
  acceptPeerClient(connection: Connection, url: string, listenerName: string): void;
  /** Tells another broker for which user this broker's AMQP server has issued a ticket. */
  readonly redeemTicket: HttpHandler;
}

export interface WebListener {
  readonly config: ListenerConfig;
  readonly host: string;
  readonly broker: ServedBroker;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tls: ServerTls | undefined;
  /** Returns the certificate of another broker, or the reason why a client must not join the cluster. */
  readonly certificateOfBroker: (socket: Socket) => PeerCertificate | string | undefined;
  readonly amqp?: AmqpAcceptor | undefined;
}

/** The names that the header Host may have. With TLS, a browser already refuses a name that the certificate lacks. */
export function allowedHostsOf({ broker, host, tls }: WebListener): readonly string[] {
  if (tls !== undefined && !isLoopback(host)) return ['*'];
  const { listeners, broker: config } = broker.settings;
  return [
    hostname(),
    ...listeners.flatMap(({ advertised }) => advertised?.host ?? []),
    ...config['odradek.http.allowed.hosts'],
  ];
}
