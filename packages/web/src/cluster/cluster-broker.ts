/**
 * One broker of a cluster that runs in a web page. Each broker runs in its own worker. After a stop or a crash, the
 * broker can start again in a new worker, with the same storage and the same address.
 */
import { TransportError, type Clock, type Dial, type Endpoint } from '@odradek/ports';
import type { StartOptions, StoredTail, WorkerStatus } from '../worker/control.ts';
import { launchBroker, type LaunchedBroker } from '../worker/launch-broker.ts';

/** The other brokers of the cluster. */
export interface ClusterPeers {
  at(address: string): ClusterBroker | undefined;
  /** Called when the broker at this address has lost its connections, because its worker ended or it was cut off. */
  ended(address: string): void;
}

export interface ClusterBrokerOptions {
  readonly nodeId: number;
  readonly endpoint: Endpoint;
  readonly start: StartOptions;
  readonly worker: (() => Worker) | undefined;
  readonly clock: Clock;
  readonly peers: ClusterPeers;
}

export type ClusterBrokerStatus = WorkerStatus | { readonly state: 'starting' | 'down' };

/** A broker of a cluster that `startCluster` has started. */
export class ClusterBroker {
  readonly nodeId: number;
  /** The address in the cluster's metadata, for example "broker-1.odradek.worker:9092". */
  readonly address: string;
  readonly #options: ClusterBrokerOptions;
  #launched: LaunchedBroker | undefined;
  #hasOwned = false;
  #isStarted = false;
  #isCutOff = false;

  constructor(options: ClusterBrokerOptions) {
    this.#options = options;
    this.nodeId = options.nodeId;
    this.address = `${options.endpoint.host}:${options.endpoint.port}`;
  }

  /**
   * Starts the broker again after `stop` or `terminate`. Resolves when it is running, which needs a majority of the
   * cluster. Has no effect on a broker that runs.
   */
  start(): Promise<void> {
    return (this.#launched ??= this.#launch()).started;
  }

  /** Stops the broker cleanly: other brokers take over its partitions, and its logs are closed. */
  async stop(): Promise<void> {
    await this.#launched?.stop();
  }

  /** Ends the worker immediately, like a crash. */
  terminate(): void {
    this.#launched?.terminate();
  }

  /**
   * Disconnects the broker from clients and from the other members until `joinNetwork`. The broker continues to run,
   * and only notices that nothing answers.
   */
  leaveNetwork(): void {
    this.#isCutOff = true;
    this.#launched?.endClients();
    this.#options.peers.ended(this.address);
  }

  /** Connects the broker again. */
  joinNetwork(): void {
    this.#isCutOff = false;
  }

  /** Whether `leaveNetwork` was called, and `joinNetwork` has not been called since then. */
  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  /** Resolves with the state `starting` or `down`, or with the status of the running broker. */
  async status(): Promise<ClusterBrokerStatus> {
    const launched = this.#launched;
    if (launched === undefined) return { state: 'down' };
    if (!this.#isStarted) return { state: 'starting' };
    // The worker may end while it is asked.
    return launched.status().catch(() => ({ state: 'down' }));
  }

  /** The end of this broker's own log of a partition, also while it is cut off. Undefined if it is down, or has no such replica. */
  async readTail(topic: string, partition: number): Promise<StoredTail | undefined> {
    return this.#launched?.readTail(topic, partition);
  }

  /** Opens a connection for a client. */
  readonly dial: Dial = async (endpoint, signal) => {
    if (this.#launched === undefined) throw new TransportError(`${this.address} is down.`);
    if (this.#isCutOff) throw new TransportError(`${this.address} cannot be reached.`);
    return this.#launched.dial(endpoint, signal);
  };

  /** Passes on a connection from another member. Returns false if this broker is down or disconnected. */
  connectPeer(port: MessagePort, address: string): boolean {
    if (this.#isCutOff) return false;
    this.#launched?.connectPeer(port, address);
    return this.#launched !== undefined;
  }

  /** The cluster calls this when the worker of another broker has ended. It closes the connections to that broker. */
  peerEnded(address: string): void {
    this.#launched?.peerEnded(address);
  }

  #launch(): LaunchedBroker {
    const { endpoint, start, worker, clock, peers } = this.#options;
    const launched = launchBroker({
      // Take over the data only at the first start, from a previous owner that hangs. After that the previous owner is
      // a worker of this page, and its lock ends with the worker.
      start: { ...start, endpoint, takeOver: start.takeOver === true && !this.#hasOwned },
      worker,
      clock,
      deliverPort: async (address, port) =>
        !this.#isCutOff && (peers.at(address)?.connectPeer(port, this.address) ?? false),
      onOver: () => {
        this.#launched = undefined;
        this.#isStarted = false;
        peers.ended(this.address);
      },
    });
    launched.started.then(
      () => {
        this.#hasOwned = true;
        this.#isStarted = this.#launched === launched;
      },
      () => {},
    );
    return launched;
  }
}
