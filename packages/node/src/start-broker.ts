/**
 * Starts a broker in Node, and opens its data folder and its listeners. A listener accepts either TCP connections or
 * WebSocket connections over HTTP.
 */
import { basename } from 'node:path';
import { ANONYMOUS, Broker } from '@odradek/broker';
import { entrancesOf, type Entrance } from '@odradek/broker/entrances';
import { finishErasures } from '@odradek/broker/upkeep';
import type { Dial } from '@odradek/ports';
import { createNodeCompression } from '@odradek/compression/node';
import { restoreTimeOf } from '@odradek/storage/node';
import { heapBytes } from './heap-size.ts';
import {
  addressesOf,
  checkConfig,
  entriesWithDefaults,
  openListener,
  readCertificates,
  warnAboutLocalhost,
  withoutLoginIn,
  type OpenListener,
} from './broker-listeners.ts';
import { monitorOfBroker } from './broker-monitor.ts';
import { createServers, type Servers } from './broker-servers.ts';
import { dataFolder, openStorage, type BrokerStorage } from './data-folder.ts';
import {
  createNodeClock,
  createNodeCrc32c,
  createNodeCryptography,
  createNodeRandom,
  readBootId,
} from './host.ts';
import { localConnection } from './local-connection.ts';
import { linkRunners } from './links/link-runners.ts';
import { copiesAside } from './copies-aside.ts';
import { dialAsMember, memberCheckOf } from './own-cluster/member-check.ts';
import { Tickets } from './own-cluster/tickets.ts';
import { checkedPeerListener, createPeerDial, isEncrypted } from './peer-listener.ts';
import { ReadBuffers } from './read-buffers.ts';
import { createTokenVerifier } from './token-verifier.ts';
import type { RunningBroker, StartBrokerOptions } from './running-broker.ts';
import type { ListenerCertificates } from './tls/listener-certificates.ts';

/**
 * Starts a broker from configuration entries, as the command `odradek up` does. Resolves when the broker accepts
 * requests. For a broker within a program use `startBroker` of `odradek/broker`, which has simpler options.
 *
 * @throws BrokerConfigError when the configuration is invalid
 * @throws TransportError when a port is in use
 */
export const startBroker = async (options: StartBrokerOptions): Promise<RunningBroker> => {
  const parsed = checkConfig(options, 'broker');
  const entrances = entrancesOf(parsed, 'broker');
  const clock = createNodeClock();
  const random = createNodeRandom();
  const buffers = new ReadBuffers();
  const peerListener = checkedPeerListener(parsed);
  const certificates = await readCertificates(parsed, peerListener, clock, options.logger);
  const peerTls = isEncrypted(peerListener) ? certificates?.of(peerListener.name) : undefined;
  const { volume, failed, reserve } = await openStorage(options, parsed.config, {
    clock,
    random,
    buffers,
  });
  const listeners: OpenListener[] = [];
  const dialPeer = (path?: string, headers?: Record<string, string>): Dial =>
    createPeerDial(clock, peerTls && (() => peerTls.material), path, headers);
  const tickets = new Tickets(clock, random);
  let broker: Broker | undefined;
  let servers: Servers = {};
  let monitor: RunningBroker['monitor'];
  try {
    broker = new Broker({
      entries: entriesWithDefaults(options),
      volume,
      clock,
      random,
      cryptography: createNodeCryptography(),
      createTokenVerifier,
      logger: options.logger,
      crc32c: createNodeCrc32c(),
      compression: createNodeCompression(),
      bootId: readBootId(),
      restoredMs: options.memory ? undefined : await restoreTimeOf(dataFolder(parsed.config)),
      copiesAside: options.memory
        ? undefined
        : async (topic) =>
            (await copiesAside(dataFolder(parsed.config), [topic])).map((it) => basename(it)),
      heapBytes: heapBytes(),
      whyReadOnly: reserve?.refusalFor,
      inspectRooms: options.app && (async (request) => servers.rooms?.inspect(request)),
      dialPeer: dialAsMember({ parsed, peerListener, tickets, listeners, dialPeer }),
      loadsPartsOnDemand: true,
      linkRunners: linkRunners(parsed.config['odradek.link.allowed.token.urls']),
    });
    const { logger } = options;
    const parts = { parsed, entrances, broker, clock, random, logger, certificates, peerListener };
    servers = await createServers({ ...parts, dialPeer, tickets }, options);
    const { amqp, zookeeper, rooms, peerClients } = servers;
    monitor = monitorOfBroker(broker, rooms);
    // In a cluster the listeners open first, because the members connect to each other to recover. Clients that connect
    // early wait.
    let tree = broker.isMember ? undefined : await zookeeper?.open(listeners);
    if (!broker.isMember) await broker.recover();
    const shared = { broker, clock, logger, buffers, certificates, entrances, monitor };
    const checkMember = memberCheckOf(parsed, entrances, broker, tickets, clock);
    for (const config of parsed.listeners)
      listeners.push(
        await openListener({ ...shared, config, amqp, rooms, peerClients, tickets, checkMember }),
      );
    if (broker.isMember) {
      tree = await zookeeper?.open(listeners);
      await broker.recover(listeners.map((it) => it.advertised));
    }
    await broker.open(listeners.map((it) => it.advertised));
    certificates?.watch(broker.settings);
    await amqp?.open(listeners);
    await tree?.serving;
    if (rooms !== undefined) {
      const { advertised } =
        listeners.find(({ config }) => config === peerListener) ?? listeners[0]!;
      const folder = options.memory ? undefined : dataFolder(parsed.config);
      await rooms.openInBroker({ broker, peerClients, listener: advertised }, folder);
      // The app's topics may need members of the cluster that start later.
      if (!broker.isMember) await Promise.race([rooms.serving(), broker.stopped]);
    }
  } catch (error) {
    for (const server of [servers.rooms, servers.amqp, servers.zookeeper]) await server?.close();
    for (const { listener } of listeners) await listener.close();
    // A broker that waits for its listeners holds logs and timers, which `stop` releases. A failed broker has already
    // released them.
    await broker?.stop().catch(() => {});
    await volume.close();
    throw error;
  }
  warnAboutLocalhost(listeners, options.logger);
  reserve?.keep();
  const started = running(broker, listeners, { volume, reserve }, certificates, servers, entrances);
  failed.then(started.stop).catch(() => {});
  return {
    ...started,
    monitor,
    withoutLogin: withoutLoginIn(parsed, 'broker'),
    async dialInProcess() {
      const [near, own] = localConnection('127.0.0.1');
      broker.acceptAs(
        ANONYMOUS,
        own,
        entrances.find(({ name }) => name === 'kafka')!.listener.name,
      );
      return near;
    },
  };
};

const running = (
  broker: Broker,
  listeners: readonly OpenListener[],
  { volume, reserve }: Omit<BrokerStorage, 'failed'>,
  certificates: ListenerCertificates | undefined,
  { amqp, zookeeper, rooms }: Servers,
  entrances: readonly Entrance[],
): Omit<RunningBroker, 'monitor'> => {
  // Runs after the broker has stopped. The data folder is closed last.
  const closeAll = async (): Promise<void> => {
    certificates?.close();
    await rooms?.close();
    await amqp?.close();
    await zookeeper?.close();
    await Promise.all(listeners.map((it) => it.listener.close()));
    await reserve?.close();
    await volume.close();
    if (rooms?.failure !== undefined) throw rooms.failure;
  };
  const stopped = broker.stopped.then(closeAll, async (error: unknown) => {
    await closeAll();
    throw error;
  });
  // Prevents an unhandled rejection. The error is already in the log.
  stopped.catch(() => {});
  let stopping: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    // Pages go first, while their last writes can still be stored.
    if (rooms !== undefined) await rooms.close();
    // The AMQP server needs the broker to store its last messages and acknowledgements.
    if (amqp !== undefined) await amqp.close();
    // ZooKeeper's clients move to other brokers while this one hands over its partitions.
    if (zookeeper !== undefined) await zookeeper.close();
    await finishErasures(broker);
    await broker.stop();
    await stopped;
  };
  rooms?.onFailure(() => (stopping ??= stop()));
  return {
    rooms,
    addresses: {
      ...addressesOf(listeners, entrances),
      ...(amqp && { amqp: amqp.address }),
      ...(zookeeper && { zookeeper: zookeeper.address }),
    },
    dataLocation: volume.traits.location,
    nodeId: broker.nodeId,
    clusterId: broker.clusterId,
    stop: () => (stopping ??= stop()),
    stopped,
  };
};
