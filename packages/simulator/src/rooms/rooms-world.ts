/** A cluster with room servers in it or in front of it, in virtual time. */
import type { App } from '@odradek/rooms/app';
import { createMemoryBlobStore, type MemoryBlobStore } from '@odradek/storage/blobs/memory';
import { ClusterWorld, type ClusterWorldOptions } from '../cluster-world.ts';
import { WALL_ORIGIN_MS } from '../time/virtual-clock.ts';
import { ServerNode, type SharingOptions, type StoreOptions } from './server-node.ts';

interface Host {
  readonly process?: { readonly env?: Readonly<Record<string, string | undefined>> };
}

/** The campaign `rooms-with-peers` sets this variable, and so gives peers to each world that does not decide for itself. */
// oxlint-disable-next-line no-restricted-globals -- it chooses the layout of a test, and is the same for the whole run
const SHARES_BY_DEFAULT = (globalThis as Host).process?.env?.['TEST_PEERS'] === '1';

export interface RoomsWorldOptions extends ClusterWorldOptions {
  readonly app: App;
  /** On machines of their own. */
  readonly servers: number;
  /** Whether each broker runs one, too. */
  readonly inBrokers?: boolean;
  readonly stores?: StoreOptions;
  /** Whether the servers are peers. */
  readonly sharesPartitions?: boolean | SharingOptions;
  /** Whether copies of the log would have the same store of files, as with a bucket. Default: false. */
  readonly sharesBlobs?: boolean;
}

export class RoomsWorld extends ClusterWorld {
  /** Those in brokers come first. */
  readonly servers: readonly ServerNode[];
  readonly gateways: readonly ServerNode[];
  /** The bytes of files, which all servers share. */
  readonly blobs: MemoryBlobStore;
  #nameCount = 0;

  constructor({
    app,
    servers,
    inBrokers = false,
    stores,
    sharesPartitions = SHARES_BY_DEFAULT,
    sharesBlobs = false,
    ...options
  }: RoomsWorldOptions) {
    super(options);
    const nodeOn = (machine: string): ServerNode =>
      new ServerNode(this.environment, machine, app, (message) => this.violate(message), stores);
    const own = (inBrokers ? this.brokers : []).map((brokerNode) => {
      const node = nodeOn(brokerNode.machine);
      brokerNode.onRunning = (process, broker) => node.startInBroker(process, broker);
      return node;
    });
    this.gateways = Array.from({ length: servers }, (_, index) =>
      nodeOn(`${options.beside?.prefix ?? ''}s${index + 1}`),
    );
    this.servers = [...own, ...this.gateways];
    this.blobs = createMemoryBlobStore(
      () => WALL_ORIGIN_MS + Math.floor(this.environment.scheduler.nowMs),
    );
    for (const node of this.servers) {
      node.blobs = this.blobs;
      node.sharesBlobs = sharesBlobs;
    }
    if (sharesPartitions)
      for (const node of this.servers)
        node.sharing = sharesPartitions === true ? {} : sharesPartitions;
  }

  /** A machine's name decides its random numbers. So it must not depend on the tests that the process has run before. */
  newName(prefix: string): string {
    return `${prefix}${++this.#nameCount}`;
  }

  /** Starts brokers and servers at the same moment. */
  async start(): Promise<void> {
    for (const node of [...this.brokers, ...this.gateways]) node.start();
    await this.until(() => this.servers.every(({ isReady }) => isReady));
  }
}
