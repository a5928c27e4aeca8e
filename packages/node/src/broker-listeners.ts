/**
 * Opens the listeners on which a broker or a gateway accepts TCP or WebSocket connections. A gateway forwards client
 * requests to a Kafka cluster.
 */
import { hostname, networkInterfaces } from 'node:os';
import {
  LISTENER_PROTOCOLS,
  configOfListener,
  formatListener,
  parseBrokerConfig,
  type AdvertisedListener,
  type ConfigEntry,
  type ListenerConfig,
  type ParsedBrokerConfig,
} from '@odradek/broker';
import {
  ROOMS_ONLY,
  describeOpenings,
  exposuresOf,
  isDevConsole,
  openingsOf,
  restrictionsOf,
  ruleOf,
  unusedSecurity,
  type Entrance,
  type ServerConfig,
  type ServerKind,
} from '@odradek/broker/entrances';
import type { Clock, Endpoint, Listener, Logger } from '@odradek/ports';
import { listenHttp } from './entrances/listen-http.ts';
import { EVERY_INTERFACE, listenPort } from './entrances/listen-port.ts';
import type { OtherServers } from './entrances/web-listener.ts';
import type { Monitored } from './monitor.ts';
import type { ReadBuffers } from './read-buffers.ts';
import {
  BrokerConfigError,
  type RunningBroker,
  type StartBrokerOptions,
} from './running-broker.ts';
import type { ServedBroker } from './served-broker.ts';
import type { ListenerCertificates } from './tls/listener-certificates.ts';

export interface OpenListener {
  readonly config: ListenerConfig;
  readonly listener: Listener;
  readonly advertised: AdvertisedListener;
}

/** Opens the entrances of a listener. They pass each connection to the broker, or to the gateway. */
export const openListener = async (
  options: OtherServers & {
    readonly config: ListenerConfig;
    /** Those of all listeners. */
    readonly entrances: readonly Entrance[];
    readonly broker: ServedBroker;
    readonly monitor: Monitored;
    readonly clock: Clock;
    readonly logger: Logger;
    readonly buffers: ReadBuffers;
    /** As for `listenTcp`. */
    readonly isShared?: boolean;
    readonly certificates: ListenerCertificates | undefined;
  },
): Promise<OpenListener> => {
  const { config, broker, logger, buffers, certificates } = options;
  const entrances = options.entrances.filter((it) => it.listener === config);
  const kafka = entrances.find(({ name }) => name === 'kafka');
  const tls = certificates?.of(config.name);
  const listener = kafka
    ? await listenPort(kafka, {
        certificates,
        logger,
        // The broker itself enforces max.connections for all listeners together. This limit only protects the process.
        maxConnections: broker.settings.broker['max.connections'] + 1,
        onConnection: (connection) => broker.accept(connection, config.name),
        onSent: (chunk) => buffers.giveBack(chunk),
        portOption: '--port',
        isShared: options.isShared,
      })
    : await listenHttp(entrances, {
        ...options,
        host: config.host || EVERY_INTERFACE,
        tls,
        certificateOfBroker: (socket) =>
          certificates?.ofBroker(socket, broker.settings.ofListener(config.name), tls),
      });
  return { config, listener, advertised: advertisedAs(config, listener.address) };
};

/** Returns the configured address, or else the address of the listener: localhost if it listens on all interfaces. */
const advertisedAs = (
  { name, host, advertised }: ListenerConfig,
  address: Endpoint,
): AdvertisedListener =>
  advertised !== undefined
    ? { name, host: advertised.host, port: advertised.port }
    : { name, host: isWildcard(host) ? 'localhost' : host, port: address.port };

export const isWildcard = (host: string): boolean =>
  host === '' || host === '0.0.0.0' || host === '::';

/** Loads Node's TLS only if a listener needs it, so that other brokers start faster. */
export const readCertificates = async (
  parsed: ParsedBrokerConfig,
  peerListener: ListenerConfig | undefined,
  clock: Clock,
  logger: Logger,
): Promise<ListenerCertificates | undefined> => {
  if (!parsed.listeners.some(({ protocol }) => LISTENER_PROTOCOLS[protocol].isEncrypted))
    return undefined;
  const tls = await import('./tls/listener-certificates.ts');
  return tls.ListenerCertificates.open({
    configOf: (name) => configOfListener(parsed.config, parsed.listenerEntries, name),
    listeners: parsed.listeners,
    peerListener: peerListener?.name,
    clock,
    logger,
  });
};

/** Warns if clients on other machines would be sent to localhost, which is their own machine. */
export const warnAboutLocalhost = (listeners: readonly OpenListener[], logger: Logger): void => {
  const open = listeners.filter(
    ({ config }) => config.advertised === undefined && isWildcard(config.host),
  );
  if (open.length === 0) return;
  const host = ownAddress();
  const wanted = listeners.map(({ advertised }) =>
    formatListener(advertised.host === 'localhost' ? { ...advertised, host } : advertised),
  );
  logger.warn(
    `clients on other machines cannot connect, because this broker advertises localhost: set advertised.listeners=${wanted.join()}, or use a name that they can resolve`,
  );
};

/** The first address at which other machines may reach this one. */
const ownAddress = (): string =>
  Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .find((it) => !it.internal && it.family === 'IPv4')?.address ?? hostname();

/** The entries, behind the defaults that keep the pages of an app from everything but its rooms. */
export const entriesWithDefaults = ({
  entries,
  app,
}: Pick<StartBrokerOptions, 'entries' | 'app'>): readonly ConfigEntry[] =>
  app === undefined
    ? entries
    : [
        { key: ROOMS_ONLY, value: 'true', origin: 'the app' },
        { key: 'odradek.websocket.allowed.origins', value: '', origin: 'the app' },
        ...entries,
      ];

/**
 * Parses the configuration, and writes warnings to the log.
 *
 * @throws BrokerConfigError when the configuration is invalid
 */
export const checkConfig = (
  options: Pick<StartBrokerOptions, 'entries' | 'logger' | 'app'>,
  server: ServerKind,
): ServerConfig => {
  const { logger, app } = options;
  const parsed = { ...parseBrokerConfig(entriesWithDefaults(options)), hasApp: app !== undefined };
  const errors = parsed.problems.filter((it) => it.severity === 'error');
  if (errors.length > 0) {
    throw new BrokerConfigError(
      errors
        .map((it) => (it.origin === undefined ? it.message : `${it.message} (${it.origin})`))
        .join('\n'),
    );
  }
  for (const { message } of parsed.problems) logger.warn(message);
  for (const message of unusedSecurity(parsed)) logger.warn(`NO EFFECT: ${message}`);
  for (const { message, advice } of exposuresOf(parsed, server))
    logger.warn(`NO AUTHENTICATION: ${message}. To change this, ${advice}`);
  for (const line of restrictionsOf(parsed, server))
    logger.info(`${line} (docs/operating/upgrading.md)`);
  return parsed;
};

export const withoutLoginIn = (parsed: ParsedBrokerConfig, server: ServerKind): readonly string[] =>
  describeOpenings(openingsOf(parsed, server));

export const addressesOf = (
  listeners: readonly OpenListener[],
  entrances: readonly Entrance[],
): RunningBroker['addresses'] => {
  const firstWith = (name: Entrance['name']): OpenListener | undefined =>
    listeners.find(
      ({ config }) =>
        !isDevConsole(config) && entrances.some((it) => it.name === name && it.listener === config),
    );
  const urlOf = (name: 'kafkaOverWebSocket' | 'rooms'): string | undefined => {
    const found = firstWith(name);
    if (found === undefined) return undefined;
    const scheme = found.config.protocol.endsWith('WSS') ? 'wss' : 'ws';
    return formatListener({ name: scheme, ...found.listener.address }) + ruleOf({ name }).paths[0];
  };
  const rooms = urlOf('rooms');
  const http = firstWith('console') ?? firstWith('rooms') ?? firstWith('health');
  const devConsole = listeners.find(({ config }) => isDevConsole(config))?.listener.address;
  return {
    kafka: firstWith('kafka')?.listener.address,
    http: http?.listener.address,
    websocket: urlOf('kafkaOverWebSocket'),
    ...(rooms !== undefined && { rooms }),
    ...(devConsole && { devConsole }),
  };
};
