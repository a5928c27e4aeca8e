/** Lets Kafka's clients reach a broker that sleeps. A connection wakes it, and keeps it awake: its state is not saved. */
import { ANONYMOUS, type Broker } from '@odradek/broker';
import { connect, type Bus, type ConnectOptions } from '@odradek/client';
import { connectOptions } from '@odradek/client/bus';
import type { Connection } from '@odradek/ports';
import { rejectBadOptions } from '@odradek/ports/options';
import { createOriginCheck } from '@odradek/transport/request-check';
import { connectionOf, slowLinkMessageBytes } from '@odradek/transport/websocket-client';
import { localEnds } from './running-broker.ts';
import { addressOf, isUpgrade, refusal, upgrade } from './runtime.ts';
import type { Settings } from './settings.ts';
import type { Sleeper, Wakeful } from './sleeper.ts';

/** Kafka's protocol at the edge. The object does not sleep while such a client is connected. */
export interface KafkaEntrance {
  /**
   * Answers a request that opens a WebSocket for Kafka's protocol. The application decides which requests it passes on.
   */
  accept(request: Request): Response;
  /** Connects a client to this broker. It needs no login, and then has the rights of `User:ANONYMOUS`. */
  connect(options?: Partial<ConnectOptions>): Promise<Bus>;
}

const ORIGINS = 'odradek.websocket.allowed.origins';
/** The runtime cannot stop reading from a WebSocket, so this much is kept while the broker does not read. */
const HELD_BYTES_MAX = 16 * 1024 * 1024;

export function kafkaEntranceOf(
  { parsed, listener, host, logger }: Settings,
  sleeper: Pick<Sleeper<Wakeful & { readonly broker: Broker }>, 'use'>,
): KafkaEntrance {
  const checkOrigin = createOriginCheck(
    parsed.layers.given.has(ORIGINS) ? parsed.config[ORIGINS] : ['*'],
  );
  const serve = (connection: Connection, logsIn: boolean): void => {
    const untilClosed = ({ broker }: { readonly broker: Broker }): Promise<void> =>
      new Promise((resolve) => {
        const watched = withOnClose(connection, resolve);
        if (logsIn) broker.accept(watched, listener.name);
        else broker.acceptAs(ANONYMOUS, watched, listener.name);
      });
    sleeper.use(untilClosed).catch((error: unknown) => {
      logger.error('a client cannot be served', { error });
      connection.destroy();
    });
  };
  return {
    accept(request) {
      if (!isUpgrade(request))
        return refusal(426, 'This address only accepts WebSockets with Kafka’s protocol', {
          upgrade: 'websocket',
        });
      const remoteAddress = `${addressOf(request)}:0`;
      const verdict = checkOrigin(
        request.headers.get('origin') ?? undefined,
        new URL(request.url).host,
      );
      if (!verdict.allowed) {
        logger.warn(`WebSocket refused: ${verdict.reason}`, { remoteAddress });
        return refusal(403, verdict.reason);
      }
      const [response, socket] = upgrade();
      socket.accept();
      const options = {
        clock: host.clock,
        messageBytes: slowLinkMessageBytes,
        heldBytesMax: HELD_BYTES_MAX,
      };
      serve(connectionOf(socket, remoteAddress, options), true);
      return response;
    },
    connect(options) {
      const rejected = rejectBadOptions('connect', options, connectOptions(), logger);
      if (rejected !== undefined) return rejected;
      const dial = async (): Promise<Connection> => {
        const [near, far] = localEnds();
        serve(far, options?.sasl !== undefined);
        return near;
      };
      return connect({
        host: { ...host, dial },
        brokers: `${listener.host}:${listener.port}`,
        ...options,
      });
    },
  };
}

/** A broker that refuses a connection ends it without starting it. */
function withOnClose(connection: Connection, onClose: () => void): Connection {
  const { start, close, destroy } = connection;
  return Object.assign(connection, {
    start: (handler) =>
      start.call(connection, {
        onBytes: (chunk, isOwned) => handler.onBytes(chunk, isOwned),
        onDrain: () => handler.onDrain(),
        onClose: (cause) => (onClose(), handler.onClose(cause)),
      }),
    close: () => (onClose(), close.call(connection)),
    destroy: () => (onClose(), destroy.call(connection)),
  } satisfies Partial<Connection>);
}
