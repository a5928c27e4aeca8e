/**
 * Opens a TCP listener for AMQP clients. This module is used both by brokers and by the AMQP gateway, which is an AMQP
 * server in front of a separate Kafka cluster.
 */
import type { Connection, Listener, Logger } from '@odradek/ports';
import { listenTcp } from '@odradek/transport/tcp';
import type { ServerTls } from '@odradek/transport/tls';

export const listenAmqp = (options: {
  /** Empty for all network interfaces. */
  readonly host: string;
  readonly port: number;
  readonly tls: ServerTls | undefined;
  readonly maxConnections: number;
  /** The setting that the user has to change if the port is in use. */
  readonly portOption: string;
  readonly logger: Logger;
  readonly onConnection: (connection: Connection) => void;
}): Promise<Listener> =>
  listenTcp({
    ...options,
    host: options.host || '0.0.0.0',
    onError: (error) => options.logger.error('a connection could not be accepted', { error }),
    onRejected: (remoteAddress, reason) =>
      options.logger.warn(`connection refused: ${reason}`, { remoteAddress }),
  });
