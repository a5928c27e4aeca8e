/** The module `odradek/broker` for Node, Bun and Deno. It starts a broker within the process of the application. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LISTENER_PROTOCOLS, parseBrokerConfig, type ConfigEntry } from '@odradek/broker';
import type { Bus, ConnectOptions, SaslOptions } from '@odradek/client';
import { connect } from '@odradek/client';
import { connectOptions } from '@odradek/client/bus';
import { SASL_OPTIONS } from '@odradek/client/sasl-options';
import { silentLogger, type BlobStore, type Endpoint, type Logger } from '@odradek/ports';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { App } from '@odradek/rooms/app';
import { DERIVED_FOLDER } from '@odradek/storage/node';
import { BROKER_OPTIONS, type BrokerOptions } from '../broker-options.ts';
import { checkBrokerLogger, checkConfiguration } from '../check-configuration.ts';
import { createClientHost, type ClientTls } from '../client-host.ts';
import { withDevConsole } from '../dev-console.ts';
import { applyListenerFlags, type ListenerFlags } from '../listener-flags.ts';
import { createNodeLogger } from '../logger.ts';
import type { Monitored } from '../monitor.ts';
import { OwnClients } from '../own-clients.ts';
import type { HostedRooms } from '../rooms/api.ts';
import { startBroker as startConfigured } from '../start-broker.ts';
import { TLS_OPTIONS } from '../tls-options.ts';

export type { BlobInfo, BlobStore, ByteRange } from '@odradek/ports';
export { BrokerConfigError } from '../running-broker.ts';
export { createNodeLogger } from '../logger.ts';
export type { LogLevel, NodeLoggerOptions } from '../logger.ts';
export type { BrokerOptions };
export type { Monitored, Readiness } from '../monitor.ts';
export type { AttachOptions, AttachableServer, FetchOptions, HostedRooms } from '../rooms/api.ts';

/** A broker within this process. Leaving the scope of `await using` stops it. The functions for rooms need an app. */
export interface EmbeddedBroker extends HostedRooms, Monitored {
  /** The address for clients, for example "127.0.0.1:41234". */
  readonly brokers: string;
  /** The address for HTTP, for example "http://127.0.0.1:9094". Undefined without `httpPort`. */
  readonly url: string | undefined;
  /** The address to open in a browser, if the option `devConsole` has taken effect. */
  readonly devConsoleUrl?: string;
  /** The address for AMQP clients, for example "127.0.0.1:5672". It exists only if `config` sets `amqp.port`. */
  readonly amqp?: string;
  /** The address for ZooKeeper's clients. It exists only if `config` sets `zookeeper.port`. */
  readonly zookeeper?: string;
  /**
   * Connects a client to this broker. Close it before you stop the broker. After a crash its consumer groups go on at once,
   * unless you have given it a `clientId`.
   */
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
 * Starts a broker within this process. Any Kafka client can connect to it. Resolves when it accepts requests. A member
 * of a cluster waits for a majority of the voters, and at the cluster's first start for all. So start the members at
 * the same time.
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
export const startBroker = async (options: BrokerOptions = {}): Promise<EmbeddedBroker> => {
  checkConfiguration('startBroker', options, BROKER_OPTIONS);
  const { app, blobs, dataDir, host, port, httpPort, config = {}, logger } = options;
  checkBrokerLogger(logger);
  const origin = 'startBroker';
  const entries = Object.entries(config).map(([key, value]) => ({
    key,
    value: String(value),
    origin,
  }));
  if (dataDir !== undefined) entries.push({ key: 'log.dirs', value: dataDir, origin });
  const all = applyListenerFlags(entries, { host, ...portsOf(entries, port, httpPort) });
  const warn = (message: string): void => (logger ?? warningsLogger()).warn(message);
  if ('listeners' in config) warnOfUnusedListeners(entries, all, { port, httpPort }, warn);
  const running = await startConfigured({
    entries: options.devConsole === true ? withDevConsole(all, warn) : all,
    memory: dataDir === undefined,
    logger: logger ?? silentLogger,
    app,
    blobs,
    roomsLogger: app && (logger ?? warningsLogger()),
    warnAboutFolder: warn,
  });
  // If `config` has only secured WebSocket listeners, the added port is secured too. The program itself needs no login.
  const isPortSecured =
    'listeners' in config && !tcpProtocolIn(entries) && tcpProtocolIn(all) !== 'PLAINTEXT';
  const hostFor = (options: Partial<ConnectOptions> | undefined): ConnectOptions['host'] =>
    isPortSecured && options?.sasl === undefined
      ? { ...createClientHost(), dial: running.dialInProcess! }
      : createClientHost();
  const { kafka, http, websocket, rooms, amqp, zookeeper, devConsole } = running.addresses;
  const { attach, fetch, connectAs, room, bridgePort, recheck, listRooms, eraseAuthor, failures } =
    running.rooms ?? WITHOUT_APP;
  const brokers = addressOf(kafka!);
  // `odradek room` reads this. It is valid while the same process has the folder's lock.
  if (app && dataDir !== undefined)
    await writeFile(join(dataDir, DERIVED_FOLDER, 'address'), `${process.pid} ${brokers}\n`).catch(
      (error: unknown) =>
        (logger ?? warningsLogger()).warn('`odradek room` will need --brokers', { error }),
    );
  const own =
    dataDir === undefined ? undefined : new OwnClients(running.nodeId, logger ?? silentLogger);
  return {
    brokers,
    url:
      http && `${(websocket ?? rooms)?.startsWith('wss:') ? 'https' : 'http'}://${addressOf(http)}`,
    ...(devConsole && { devConsoleUrl: `http://${addressOf(devConsole)}/${app ? '#/data' : ''}` }),
    ...(amqp && { amqp: addressOf(amqp) }),
    ...(zookeeper && { zookeeper: addressOf(zookeeper) }),
    async connect(options) {
      checkOptions('connect', options, connectOptions());
      const named = own && { clientId: own.clientId };
      const bus = await connect({ host: hostFor(options), brokers, ...named, ...options });
      own?.removeEarlier(bus);
      return bus;
    },
    attach,
    fetch,
    connectAs,
    room,
    bridgePort,
    recheck,
    listRooms,
    eraseAuthor,
    failures,
    ...running.monitor,
    stop: running.stop,
    stopped: running.stopped,
    [Symbol.asyncDispose]: running.stop,
  };
};

export interface GatewayOptions {
  /** The addresses of the cluster, for example "kafka-1:9092,kafka-2:9092". */
  readonly brokers: ConnectOptions['brokers'];
  /** A result of `defineApp` of `odradek/app`. */
  readonly app: App;
  /** A store of your own for the bytes of the app's files, in place of the key `odradek.files.store`. */
  readonly blobs?: BlobStore;
  /** The folder for the store of the rooms. Without it, each start reads the app's topics into a temporary folder. */
  readonly dataDir?: string;
  /** The login at the cluster. It needs the rights to create, describe, read and write the app's topics. */
  readonly sasl?: SaslOptions;
  /** Connects to the cluster over TLS, as with `connect`. */
  readonly tls?: boolean | ClientTls;
  /** A broker's keys for tokens (`sasl.oauthbearer.*`), files (`odradek.files.*`) and peers (`odradek.rooms.peers.*`), `max.connections` and `default.replication.factor`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /** The log. Without it, warnings and errors go to standard error. */
  readonly logger?: Logger;
}

const GATEWAY_OPTIONS: OptionTable<GatewayOptions> = {
  brokers: ['string', 'list'],
  app: 'any',
  blobs: 'object',
  dataDir: 'string',
  sasl: SASL_OPTIONS,
  tls: ['truthy', TLS_OPTIONS],
  config: 'record',
  logger: ['object', 'function'],
};

/** The rooms of an app within this process, in front of a cluster. Leaving the scope of `await using` stops them. */
export interface EmbeddedGateway extends HostedRooms, Monitored {
  /**
   * Resolves when the gateway has read the app's topics. Until then, the rooms whose store is not built wait. If it
   * rejects, the gateway stops.
   */
  readonly ready: Promise<void>;
  /** Disconnects the pages, and writes the store. Further calls return the same promise. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Runs the rooms of an app in front of Apache Kafka or of Odradek's brokers. It starts no broker and opens no port, except for peers:
 * pages come through `attach` or `fetch`. Resolves when the app's topics exist. It reads them in the background, for which
 * `recheck` does not wait.
 *
 * @throws NoBrokerReachable when no address can be reached
 * @throws BrokerConfigError when `app` or `config` is invalid
 * @throws VolumeError when `dataDir` cannot be used, for example because another gateway uses it
 */
export const startGateway = async (options: GatewayOptions): Promise<EmbeddedGateway> => {
  checkConfiguration('startGateway', options, GATEWAY_OPTIONS);
  return (await import('../rooms/start-rooms-gateway.ts')).startRoomsGateway(
    options,
    options.logger ?? warningsLogger(),
  );
};

/** A page is not told why its WebSocket is refused or a rule fails, so the developer needs these lines. */
const warningsLogger = (): Logger => createNodeLogger({ level: 'warn' });

const needsApp = (): never => {
  throw new TypeError('this broker has no rooms: pass `app` to startBroker');
};
const WITHOUT_APP: HostedRooms = {
  attach: needsApp,
  fetch: async () => needsApp(),
  connectAs: async () => needsApp(),
  bridgePort: () => needsApp(),
  room: needsApp,
  recheck: async () => needsApp(),
  eraseAuthor: async () => needsApp(),
  failures: needsApp,
  listRooms: async () => needsApp(),
};

/** The members of a cluster reach each other over HTTP: at the configured listeners, or at the port of their voter. */
function portsOf(
  entries: readonly ConfigEntry[],
  port: number | undefined,
  httpPort: number | undefined,
): ListenerFlags {
  if (httpPort === undefined && entries.some(({ key }) => key === 'controller.quorum.voters')) {
    const { config, layers, voters } = parseBrokerConfig(entries);
    const own = voters.find(({ id }) => id === config['node.id']);
    if (voters.some((voter) => voter !== own))
      return layers.given.has('listeners')
        ? { port: port ?? (tcpProtocolIn(entries) === undefined ? 0 : undefined) }
        : { port: port ?? 0, httpPort: own?.port ?? 0 };
  }
  return { port: port ?? 0, httpPort: httpPort ?? false };
}

/** The defaults of `port` and `httpPort` replace what `config` says, as the options themselves do. */
function warnOfUnusedListeners(
  configured: readonly ConfigEntry[],
  applied: readonly ConfigEntry[],
  options: Pick<BrokerOptions, 'port' | 'httpPort'>,
  warn: (message: string) => void,
): void {
  const opened = parseBrokerConfig(applied).listeners;
  for (const { name, port, protocol } of parseBrokerConfig(configured).listeners) {
    const option = LISTENER_PROTOCOLS[protocol].transport === 'tcp' ? 'port' : 'httpPort';
    const isOpened = opened.some((it) => it.name === name && it.port === port);
    if (!isOpened && options[option] === undefined)
      warn(
        `startBroker does not open the listener ${name} at port ${port} unless you also pass \`${option}: ${port}\``,
      );
  }
}

const tcpProtocolIn = (entries: readonly ConfigEntry[]): string | undefined =>
  parseBrokerConfig(entries).listeners.find(
    ({ protocol }) => LISTENER_PROTOCOLS[protocol].transport === 'tcp',
  )?.protocol;

/** Returns an address that this machine can reach. */
const addressOf = ({ host, port }: Endpoint): string => {
  const reached = host === '0.0.0.0' || host === '::' ? LOOPBACK : host;
  return `${reached.includes(':') ? `[${reached}]` : reached}:${port}`;
};
