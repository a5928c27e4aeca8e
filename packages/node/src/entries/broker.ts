/** The module `odradek/broker` for Node, Bun and Deno. It starts a broker within the process of the application. */
import { LISTENER_PROTOCOLS, parseBrokerConfig, type ConfigEntry } from '@odradek/broker';
import type { Bus, ConnectOptions } from '@odradek/client';
import { connect } from '@odradek/client';
import { silentLogger, type Endpoint, type Logger } from '@odradek/ports';
import { createClientHost } from '../client-host.ts';
import { applyListenerFlags } from '../listener-flags.ts';
import { startBroker as startConfigured } from '../start-broker.ts';

export { BrokerConfigError } from '../running-broker.ts';
export { createNodeLogger } from '../logger.ts';
export type { LogLevel, NodeLoggerOptions } from '../logger.ts';

export interface BrokerOptions {
  /**
   * The folder for the data. It is created if necessary, and only one broker at a time can use it. Without it all data
   * is in memory, and is lost when the broker stops.
   */
  readonly dataDir?: string;
  /**
   * The address on which the broker listens. `0.0.0.0` accepts connections from other machines.
   *
   * @defaultValue '127.0.0.1'
   */
  readonly host?: string;
  /**
   * The port for Kafka's protocol. 0 chooses a free port.
   *
   * @defaultValue 0
   */
  readonly port?: number;
  /**
   * The port for WebSocket clients, the console and metrics. 0 chooses a free port. Without it the broker does not
   * listen for HTTP.
   */
  readonly httpPort?: number;
  /** Other configuration with Kafka's keys, for example `{ 'num.partitions': 3 }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /** The log, for example `createNodeLogger()`, which writes to standard error. Without it nothing is logged. */
  readonly logger?: Logger;
}

/** A broker within this process. Leaving the scope of `await using` stops it. */
export interface EmbeddedBroker {
  /** The address for clients, for example "127.0.0.1:41234". */
  readonly brokers: string;
  /** The address for HTTP, for example "http://127.0.0.1:9094". Undefined without `httpPort`. */
  readonly url: string | undefined;
  /** The address for AMQP clients, for example "127.0.0.1:5672". It exists only if `config` sets `amqp.port`. */
  readonly amqp?: string;
  /** The address for ZooKeeper's clients. It exists only if `config` sets `zookeeper.port`. */
  readonly zookeeper?: string;
  /** Connects a client to this broker. Close it before you stop the broker. */
  connect(options?: Partial<ConnectOptions>): Promise<Bus>;
  /**
   * Stops the broker: pending requests are answered, and the logs are flushed. Further calls return the same promise.
   */
  stop(): Promise<void>;
  /** Resolves when the broker has stopped. Rejects if it stopped because of an error, for example a failed disk. */
  readonly stopped: Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const LOOPBACK = '127.0.0.1';

/**
 * Starts a broker within this process. Any Kafka client can connect to it. Resolves when it accepts requests.
 *
 * @throws BrokerConfigError when `config` is invalid
 * @throws TransportError when a port is in use
 * @throws VolumeError when `dataDir` cannot be used, for example because another broker uses it
 *
 * @example
 * ```js
 * import { startBroker } from 'odradek/broker';
 *
 * const broker = await startBroker({ dataDir: 'data' });
 * const bus = await broker.connect({ producer: { mayCreateTopics: true } });
 * await bus.send('greetings', { value: 'hello' });
 * await bus.close();
 * await broker.stop();
 * ```
 */
export const startBroker = async ({
  dataDir,
  host,
  port = 0,
  httpPort,
  config = {},
  logger = silentLogger,
}: BrokerOptions = {}): Promise<EmbeddedBroker> => {
  const origin = 'startBroker';
  const entries = Object.entries(config).map(([key, value]) => ({
    key,
    value: String(value),
    origin,
  }));
  if (dataDir !== undefined) entries.push({ key: 'log.dirs', value: dataDir, origin });
  const all = applyListenerFlags(entries, { host, port, httpPort: httpPort ?? false });
  const running = await startConfigured({ entries: all, memory: dataDir === undefined, logger });
  // If `config` has only secured WebSocket listeners, the added port is secured too. The program itself needs no login.
  const isPortSecured =
    'listeners' in config && !tcpProtocolIn(entries) && tcpProtocolIn(all) !== 'PLAINTEXT';
  const hostFor = (options: Partial<ConnectOptions> | undefined): ConnectOptions['host'] =>
    isPortSecured && options?.sasl === undefined
      ? { ...createClientHost(), dial: running.dialInProcess! }
      : createClientHost();
  const { kafka, http, websocket, amqp, zookeeper } = running.addresses;
  const brokers = addressOf(kafka!);
  return {
    brokers,
    url: http && `${websocket?.startsWith('wss:') ? 'https' : 'http'}://${addressOf(http)}`,
    ...(amqp && { amqp: addressOf(amqp) }),
    ...(zookeeper && { zookeeper: addressOf(zookeeper) }),
    connect: (options) => connect({ host: hostFor(options), brokers, ...options }),
    stop: running.stop,
    stopped: running.stopped,
    [Symbol.asyncDispose]: running.stop,
  };
};

const tcpProtocolIn = (entries: readonly ConfigEntry[]): string | undefined =>
  parseBrokerConfig(entries).listeners.find(
    ({ protocol }) => LISTENER_PROTOCOLS[protocol].transport === 'tcp',
  )?.protocol;

/** Returns an address that this machine can reach. */
const addressOf = ({ host, port }: Endpoint): string => {
  const reached = host === '0.0.0.0' || host === '::' ? LOOPBACK : host;
  return `${reached.includes(':') ? `[${reached}]` : reached}:${port}`;
};
