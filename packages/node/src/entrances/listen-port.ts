/** Opens the TCP port of an entrance: for Kafka's protocol, AMQP, ZooKeeper or an app's servers. */
import type { Entrance } from '@odradek/broker/entrances';
import type { Listener, Logger } from '@odradek/ports';
import { listenTcp, type ListenTcpOptions } from '@odradek/transport/tcp';
import type { ListenerCertificates } from '../tls/listener-certificates.ts';

export const EVERY_INTERFACE = '0.0.0.0';

export interface ListenPortOptions extends Pick<
  ListenTcpOptions,
  'maxConnections' | 'onConnection' | 'onSent' | 'portOption' | 'isShared'
> {
  readonly certificates: ListenerCertificates | undefined;
  readonly logger: Logger;
}

export const listenPort = (
  { listener, port }: Entrance,
  { certificates, logger, ...options }: ListenPortOptions,
): Promise<Listener> =>
  listenTcp({
    ...options,
    host: listener.host || EVERY_INTERFACE,
    port,
    tls: certificates?.of(listener.name),
    onError: (error) =>
      logger.error('a connection could not be accepted', { listener: listener.name, error }),
    onRejected: (remoteAddress, reason) =>
      logger.warn(`connection refused: ${reason}`, { remoteAddress }),
  });
