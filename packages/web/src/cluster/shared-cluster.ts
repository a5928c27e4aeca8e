/** A cluster of brokers that all tabs of an origin share, for demos. */
import { Listeners } from '../listeners.ts';
import { clusterChannel } from './shared-control.ts';
import type {
  ClusterOrder,
  ClusterMessage,
  ReplicaTail,
  SharedBrokerState,
} from './shared-control.ts';

export type {
  BrokerState,
  ClusterOrder,
  ReplicaTail,
  SharedBrokerState,
} from './shared-control.ts';

/** Creates the worker for a bus on a cluster. Pass this function to `openBus` or `shareBroker` as `worker`. */
export const clusterWorker = (): Worker =>
  new Worker(new URL('./cluster-tab.worker.ts', import.meta.url), { type: 'module' });

/** How often the states are requested, because a broker that ends by itself does not report it. */
const CHECK_MS = 1_000;

/**
 * Shows the brokers of a bus that runs on a cluster, and can stop or disconnect them. The leading tab runs three
 * brokers in workers. When it is closed, another tab starts them again. Every tab can create a `SharedCluster`.
 *
 * @example
 * ```js
 * import { openBus } from 'odradek/bus';
 * import { SharedCluster, loadClusterWorker } from 'odradek/cluster';
 *
 * const bus = await openBus({ name: 'demo', worker: await loadClusterWorker() });
 * const cluster = new SharedCluster('demo');
 * cluster.subscribe(() => console.log(cluster.getSnapshot())); // [{ nodeId: 1, state: 'running' }, ...]
 * cluster.order('terminate', 2);
 * ```
 */
export class SharedCluster {
  readonly #channel: BroadcastChannel;
  readonly #listeners = new Listeners();
  /** Calls `listener` after each change. Returns a function that removes the listener. */
  readonly subscribe = this.#listeners.add;
  #brokers: readonly SharedBrokerState[] = [];
  readonly #checks = setInterval(() => this.#send({ type: 'ask' }), CHECK_MS);

  /** @param name - the name of the bus */
  constructor(name: string) {
    this.#channel = clusterChannel(name);
    this.#channel.addEventListener('message', ({ data }) => this.#receive(data as ClusterMessage));
    this.#send({ type: 'ask' });
  }

  /**
   * Returns the states of the brokers. The result is the same array until something changes. It is empty until the
   * leading tab has answered.
   */
  readonly getSnapshot = (): readonly SharedBrokerState[] => this.#brokers;

  /** Sends a command to a broker. The effect appears in the snapshot. */
  order(order: ClusterOrder, nodeId: number): void {
    this.#send({ type: 'order', order, nodeId });
  }

  /** Asks each broker for the end of its own log of a partition. Those that run and have a replica answer through `onTail`. */
  askForTails(topic: string, partition: number): void {
    this.#send({ type: 'askTails', topic, partition });
  }

  /** Calls `listener` with each answer, whichever tab has asked. Returns a function that removes the listener. */
  onTail(listener: (tail: ReplicaTail) => void): () => void {
    const receive = ({ data }: MessageEvent<ClusterMessage>): void => {
      if (data.type === 'tail') listener(data.tail);
    };
    this.#channel.addEventListener('message', receive);
    return () => this.#channel.removeEventListener('message', receive);
  }

  /** Ends the updates. The cluster continues to run. */
  close(): void {
    clearInterval(this.#checks);
    this.#channel.close();
  }

  #send(message: ClusterMessage): void {
    this.#channel.postMessage(message);
  }

  #receive(message: ClusterMessage): void {
    if (
      message.type !== 'tell' ||
      JSON.stringify(message.brokers) === JSON.stringify(this.#brokers)
    )
      return;
    this.#brokers = message.brokers;
    this.#listeners.call();
  }
}
