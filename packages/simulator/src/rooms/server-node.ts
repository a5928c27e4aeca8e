/** A room server on a machine of its own, or in a broker. A token is a user's id. */
import type { Broker } from '@odradek/broker';
import { localBrokerOf } from '@odradek/broker/local-broker';
import type { BlobStore, LocalBroker } from '@odradek/ports';
import type { App, AppRequest } from '@odradek/rooms/app';
import {
  sharingWith,
  startRoomServer,
  type BlobsPlace,
  type Identify,
  type RoomServer,
} from '@odradek/rooms/server';
import { openStores } from '@odradek/rooms/store';
import { traceLogger } from '../nodes/broker-node.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { Process } from '../time/process.ts';
import { EXACT_TIME, type MachineTime } from '../time/virtual-clock.ts';
import { clientIn, type ClientEnvironment, type SimulatedClient } from '../workload/client-host.ts';
import { VirtualStore, type NewStorage } from './virtual-store.ts';

export const ROOMS_PORT = 9100;
export const PEERS_PORT = 9101;
/** So little that a short run writes its stores. */
const MEMORY_BYTES = 4 * 1024;

export interface StoreOptions {
  readonly newStorage?: NewStorage | undefined;
  readonly memoryBytes?: number;
}

export interface SharingOptions {
  readonly standbys?: number;
  readonly secret?: string;
  readonly build?: string;
  readonly variables?: Readonly<Record<string, string>>;
  readonly linkBytesMax?: number;
}

const BUCKET: BlobsPlace = { location: 'the bucket', isAdopted: false, isShared: true };

export class ServerNode implements SimulatedClient {
  readonly machine: string;
  readonly store: VirtualStore;
  readonly time: MachineTime = { ...EXACT_TIME };
  /** For its next start. */
  app: App;
  /** For its next start. */
  blobs: BlobStore | undefined;
  /** For its next start. Whether copies of the log would have the same `blobs`, as with a bucket. */
  sharesBlobs = false;
  /** For its next start. Undefined if it has no peers. */
  sharing: SharingOptions | undefined;
  /** The peers to which its new connections are refused, as by a firewall that lets theirs through. */
  readonly barredPeers = new Set<string>();
  /** When a token ends, on the wall clock. */
  expiryOf: (token: string | undefined) => number | undefined = () => undefined;
  /** Why the server could not start. */
  failure: unknown;
  /** How often it has begun to use a partition of its own broker directly. */
  directTerms = 0;
  readonly #environment: ClientEnvironment;
  readonly #onBrokenInvariant: (message: string) => void;
  readonly #memoryBytes: number;
  #run: { readonly process: Process; readonly server: RoomServer; isReady: boolean } | undefined;
  #starts = 0;

  constructor(
    environment: ClientEnvironment,
    machine: string,
    app: App,
    onBrokenInvariant: (message: string) => void,
    { newStorage, memoryBytes = MEMORY_BYTES }: StoreOptions = {},
  ) {
    this.#environment = environment;
    this.machine = machine;
    this.app = app;
    this.#onBrokenInvariant = onBrokenInvariant;
    this.#memoryBytes = memoryBytes;
    this.store = new VirtualStore(
      environment.scheduler,
      new SeededRandom(environment.seed, `store of ${machine}`),
      newStorage,
    );
  }

  get process(): Process | undefined {
    return this.#run?.process.isAlive ? this.#run.process : undefined;
  }

  get server(): RoomServer | undefined {
    return this.process && this.#run!.server;
  }

  get isReady(): boolean {
    return this.process !== undefined && this.#run!.isReady;
  }

  start(): void {
    const name = `${this.machine} run ${++this.#starts}`;
    this.#startIn(this.#environment.scheduler.startProcess(name, this.machine), undefined);
  }

  /** It ends with the broker's process. */
  startInBroker(process: Process, broker: Broker): void {
    const local = localBrokerOf(broker);
    this.#startIn(process, {
      isStandalone: local.isStandalone,
      nodeId: local.nodeId,
      leaderOf: (topic, partition) => {
        const leader = local.leaderOf(topic, partition);
        if (leader !== undefined) this.directTerms++;
        return leader;
      },
    });
  }

  /** Hands over its rooms first. */
  async stop(): Promise<void> {
    const run = this.#run;
    await this.server?.close();
    if (this.#run === run) this.kill();
  }

  kill(): void {
    this.process?.end();
    this.#run = undefined;
  }

  #startIn(process: Process, localBroker: LocalBroker | undefined): void {
    const { scheduler, network, bootstrap } = this.#environment;
    const { machine, app } = this;
    const { cluster } = clientIn(this.#environment, process, undefined, this.time);
    const logger = traceLogger(
      { trace: scheduler.trace, machine, onBrokenInvariant: this.#onBrokenInvariant },
      process,
    );
    const stores = openStores({
      ...cluster.host,
      engine: this.store.mount(process),
      logger,
      memoryBytes: this.#memoryBytes,
    });
    const identify: Identify = async (token) => {
      const user = await app.authenticate({} as AppRequest, { token, claims: undefined });
      return user ? { user, expiresAtMs: this.expiryOf(token) } : undefined;
    };
    const server = startRoomServer({
      app,
      cluster,
      localBroker,
      stores,
      place: { name: machine },
      blobs: app.hasFiles ? this.blobs : undefined,
      blobsPlace: this.sharesBlobs ? BUCKET : undefined,
      logger,
      replicationFactor: Math.min(3, bootstrap.length),
      peers:
        this.sharing &&
        sharingWith({
          address: machine,
          build: 'first',
          secret: 'the secret of the simulated servers',
          dial: (host) =>
            this.barredPeers.has(host)
              ? Promise.reject(new Error(`a firewall bars the way to ${host}`))
              : cluster.host.dial({ host, port: PEERS_PORT }),
          identify: () => identify,
          ...this.sharing,
        }),
    });
    if (this.sharing)
      network.listen(process, { host: machine, port: PEERS_PORT }, (connection) =>
        server.acceptPeer(connection),
      );
    const run = { process, server, isReady: false };
    this.#run = run;
    server.ready.then(
      () => (run.isReady = true),
      (error: unknown) => (this.failure = error),
    );
    network.listen(process, { host: machine, port: ROOMS_PORT }, (connection) =>
      server.accept(connection, identify),
    );
  }
}
