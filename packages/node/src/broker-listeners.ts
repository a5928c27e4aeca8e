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
  type ListenerConfig,
  type ParsedBrokerConfig,
} from '@odradek/broker';
import type { Clock, Endpoint, Listener, Logger } from '@odradek/ports';
import { listenTcp } from '@odradek/transport/tcp';
import { listenHttp, type AmqpAcceptor } from './listen-http.ts';
import { explainOpenListeners } from './open-listeners.ts';
import { acceptsTokensOfPages } from './peer-listener.ts';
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

/** Opens a listener. It passes each connection to the broker, or to the gateway. */
export const openListener = async (options: {
  readonly config: ListenerConfig;
  readonly broker: ServedBroker;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly buffers: ReadBuffers;
  readonly certificates: ListenerCertificates | undefined;
  readonly servesPeers: boolean;
  readonly amqp?: AmqpAcceptor | undefined;
}): Promise<OpenListener> => {
  const { config, broker, logger, buffers, certificates } = options;
  const settings = broker.settings.broker;
  const host = config.host === '' ? undefined : config.host;
  const tls = certificates?.of(config.name);
  const listener =
    LISTENER_PROTOCOLS[config.protocol].transport === 'tcp'
      ? await listenTcp({
          host: host ?? EVERY_INTERFACE,
          port: config.port,
          // The broker itself enforces max.connections for all listeners together. This limit only protects the
          // process.
          maxConnections: settings['max.connections'] + 1,
          onConnection: (connection) => broker.accept(connection, config.name),
          onError: (error) =>
            logger.error('a connection could not be accepted', { listener: config.name, error }),
          onRejected: (remoteAddress, reason) =>
            logger.warn(`connection refused: ${reason}`, { remoteAddress }),
          onSent: (chunk) => buffers.giveBack(chunk),
          portOption: '--port',
          tls,
        })
      : await listenHttp({
          ...options,
          host: host ?? EVERY_INTERFACE,
          tls,
          acceptsTokensOfPages: acceptsTokensOfPages(
            config,
            broker.settings.ofListener(config.name)['sasl.enabled.mechanisms'],
          ),
          certificateOfBroker: (socket) =>
            certificates?.ofBroker(socket, broker.settings.ofListener(config.name), tls),
        });
  return { config, listener, advertised: advertisedAs(config, listener.address) };
};

const EVERY_INTERFACE = '0.0.0.0';

/** Returns the configured address, or else the address of the listener: localhost if it listens on all interfaces. */
const advertisedAs = (
  { name, host, advertised }: ListenerConfig,
  address: Endpoint,
): AdvertisedListener =>
  advertised !== undefined
    ? { name, host: advertised.host, port: advertised.port }
    : { name, host: isWildcard(host) ? 'localhost' : host, port: address.port };

const isWildcard = (host: string): boolean => host === '' || host === '0.0.0.0' || host === '::';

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

/**
 * Parses the configuration, and writes warnings to the log.
 *
 * @throws BrokerConfigError when the configuration is invalid
 */
export const checkConfig = ({
  entries,
  logger,
}: Pick<StartBrokerOptions, 'entries' | 'logger'>): ParsedBrokerConfig => {
  const parsed = parseBrokerConfig(entries);
  const errors = parsed.problems.filter((it) => it.severity === 'error');
  if (errors.length > 0) {
    throw new BrokerConfigError(
      errors
        .map((it) => (it.origin === undefined ? it.message : `${it.message} (${it.origin})`))
        .join('\n'),
    );
  }
  for (const { message } of parsed.problems) logger.warn(message);
  const openness = explainOpenListeners(parsed);
  if (openness !== undefined) logger.warn(openness);
  return parsed;
};

export const addressesOf = (listeners: readonly OpenListener[]): RunningBroker['addresses'] => {
  const first = (transport: 'tcp' | 'websocket'): OpenListener | undefined =>
    listeners.find(({ config }) => LISTENER_PROTOCOLS[config.protocol].transport === transport);
  const http = first('websocket');
  return {
    kafka: first('tcp')?.listener.address,
    http: http?.listener.address,
    websocket:
      http &&
      `${http.config.protocol.endsWith('WSS') ? 'wss' : 'ws'}://${formatListener({ name: 'x', ...http.listener.address }).slice('x://'.length)}/kafka`,
  };
};
