/**
 * Starts a cluster of brokers inside a web page, for demos and tests. Each broker runs in its own web worker and has
 * its own storage. Connections from clients and between brokers use MessagePorts.
 */
import type { ClientHost } from '@odradek/client';
import { TransportError } from '@odradek/ports';
import { createBrowserClientHost } from '../client-host.ts';
import type { StartOptions } from '../worker/control.ts';
import { ClusterBroker, type ClusterPeers } from './cluster-broker.ts';

export type { ClusterBroker, ClusterBrokerStatus } from './cluster-broker.ts';

export interface StartClusterOptions extends Omit<StartOptions, 'mirror'> {
  /**
   * The number of brokers. It must be odd, because all of them vote.
   *
   * @defaultValue 3
   */
  readonly brokers?: number;
  /** Creates a worker that runs `odradek/broker-worker`, for applications whose bundler does not create it. */
  readonly worker?: () => Worker;
}

/** The result of `startCluster`. */
export interface StartedCluster {
  /** The environment for clients. It connects to each broker by its address in the cluster. */
  readonly clientHost: ClientHost;
  /** The addresses for clients. */
  readonly bootstrap: string;
  /** In the order of their node ids, which begin with 1. */
  readonly brokers: readonly ClusterBroker[];
  /** Stops all brokers cleanly. */
  close(): Promise<void>;
}

const BROKERS_DEFAULT = 3;

/** As `startCluster` of entries/cluster.ts, which adds the package's worker. */
export async function startCluster(options: StartClusterOptions): Promise<StartedCluster> {
  const { brokers: count = BROKERS_DEFAULT, worker, ...start } = options;
  const clientHost = createBrowserClientHost();
  const endpoints = Array.from({ length: count }, (_, at) => endpointOf(at + 1));
  const voters = endpoints.map(({ host, port }, at) => `${at + 1}@${host}:${port}`).join(',');
  /**
   * The page passes the message ports to the workers. When a worker ends, the page closes the connections to this
   * worker.
   */
  const peers: ClusterPeers = {
    at: (address) => brokers.find((it) => it.address === address),
    ended(address) {
      for (const broker of brokers) if (broker.address !== address) broker.peerEnded(address);
    },
  };
  const brokers = endpoints.map(
    (endpoint, at) =>
      new ClusterBroker({
        nodeId: at + 1,
        endpoint,
        start: {
          ...start,
          name: `${start.name}-${at + 1}`,
          config: {
            ...start.config,
            'node.id': String(at + 1),
            'controller.quorum.voters': voters,
          },
        },
        worker,
        clock: clientHost.clock,
        peers,
      }),
  );
  try {
    await Promise.all(brokers.map((broker) => broker.start()));
  } catch (error) {
    for (const broker of brokers) broker.terminate();
    throw error;
  }
  return {
    clientHost: {
      ...clientHost,
      async dial(endpoint, signal) {
        const address = `${endpoint.host}:${endpoint.port}`;
        const broker = peers.at(address);
        if (broker === undefined)
          throw new TransportError(`The cluster in this page has no broker at ${address}.`);
        return broker.dial(endpoint, signal);
      },
    },
    bootstrap: brokers.map(({ address }) => address).join(','),
    brokers,
    async close() {
      await Promise.all(brokers.map((broker) => broker.stop()));
    },
  };
}

const endpointOf = (nodeId: number) => ({ host: `broker-${nodeId}.odradek.worker`, port: 9092 });
