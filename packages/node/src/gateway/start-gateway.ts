/**
 * A gateway accepts client connections and forwards their requests to a Kafka cluster. This module starts a gateway in
 * Node, opens its network listeners, and closes them once the gateway has stopped.
 */
import { entrancesOf } from '@odradek/broker/entrances';
import { Gateway, type ClientLogin } from '@odradek/broker/gateway';
import type { SaslOptions } from '@odradek/client';
import type { Cluster } from '@odradek/client/cluster';
import {
  addressesOf,
  checkConfig,
  entriesWithDefaults,
  openListener,
  readCertificates,
  warnAboutLocalhost,
  withoutLoginIn,
  type OpenListener,
} from '../broker-listeners.ts';
import { createNodeClock, createNodeCryptography, createNodeRandom } from '../host.ts';
import { monitorOf } from '../monitor.ts';
import { ReadBuffers } from '../read-buffers.ts';
import type { RunningBroker, StartBrokerOptions } from '../running-broker.ts';
import type { RoomHost } from '../rooms/room-host.ts';
import { createTokenVerifier } from '../token-verifier.ts';
import { createUpstream } from './cluster-upstream.ts';

export interface StartGatewayOptions extends Pick<
  StartBrokerOptions,
  'entries' | 'logger' | 'app'
> {
  /** The folder for the store of the app's rooms. Default: a temporary one. */
  readonly dataDir?: string | undefined;
  /** Returns a client of the cluster: with the gateway's own login, or with another one. The gateway closes it. */
  readonly connect: (sasl?: SaslOptions) => Cluster;
  /** Access rules for clients, as `odradek acl list --json` prints them. */
  readonly acls?: string | undefined;
}

export interface RunningGateway extends Pick<
  RunningBroker,
  'addresses' | 'rooms' | 'withoutLogin' | 'stop' | 'stopped'
> {
  readonly gateway: Gateway;
}

/**
 * Resolves when the listeners are open, even if the cluster cannot be reached yet.
 *
 * @throws BrokerConfigError when the configuration is invalid
 * @throws TransportError when a port is in use
 */
export async function startGateway(options: StartGatewayOptions): Promise<RunningGateway> {
  const { logger, connect, acls, app } = options;
  const parsed = checkConfig(options, 'gateway');
  const entrances = entrancesOf(parsed, 'gateway');
  const rooms: RoomHost | undefined =
    app &&
    new (await import('../rooms/room-host.ts')).RoomHost({
      app,
      parsed,
      server: 'gateway',
      logger,
    });
  const clock = createNodeClock();
  const certificates = await readCertificates(parsed, undefined, clock, logger);
  const gateway = new Gateway({
    entries: entriesWithDefaults(options),
    upstream: createUpstream(connect()),
    connectAs: (login) => createUpstream(connect(saslOf(login))),
    acls,
    inspectRooms: rooms?.inspect,
    clock,
    random: createNodeRandom(),
    cryptography: createNodeCryptography(),
    createTokenVerifier,
    logger,
  });
  const writeProblems = (): readonly string[] =>
    gateway.isReady ? [] : [gateway.problems()[0] ?? `the gateway is ${gateway.state}`];
  const monitor = monitorOf({ writeProblems, metrics: () => gateway.metrics() }, rooms);
  const buffers = new ReadBuffers();
  const listeners: OpenListener[] = [];
  const closeListeners = async (): Promise<void> => {
    certificates?.close();
    await rooms?.close();
    await Promise.all(listeners.map(({ listener }) => listener.close()));
  };
  try {
    await rooms?.openInGateway(connect(), options.dataDir);
    for (const config of parsed.listeners)
      listeners.push(
        await openListener({
          config,
          broker: gateway,
          monitor,
          clock,
          logger,
          buffers,
          certificates,
          entrances,
          rooms,
          isShared: true,
        }),
      );
  } catch (error) {
    await closeListeners();
    await gateway.stop();
    throw error;
  }
  gateway.open(listeners.map(({ advertised }) => advertised));
  certificates?.watch(gateway.settings);
  warnAboutLocalhost(listeners, logger);
  const stopped = gateway.stopped.then(async () => {
    await closeListeners();
    if (rooms?.failure !== undefined) throw rooms.failure;
  });
  const stop = async (): Promise<void> => {
    if (rooms !== undefined) await rooms.close();
    await gateway.stop();
    await stopped;
  };
  rooms?.onFailure(stop);
  return {
    gateway,
    addresses: addressesOf(listeners, entrances),
    rooms,
    withoutLogin: withoutLoginIn(parsed, 'gateway'),
    stop,
    stopped,
  };
}

const saslOf = (login: ClientLogin): SaslOptions =>
  login.mechanism === 'PLAIN'
    ? { mechanism: 'plain', username: login.username, password: login.secret }
    : { mechanism: 'oauthbearer', token: () => Promise.resolve(login.secret) };
