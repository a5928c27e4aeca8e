/**
 * Sets up the tests of the outbox, which stores records on a local broker until a remote broker, the "server", has
 * accepted them. This module starts both brokers. Clients reach the server through a proxy, so that a test can cut the
 * connection.
 */
import { rm } from 'node:fs/promises';
import { Cluster, readTopic, type ReadRecord } from '@odradek/client';
import { Outbox, OutboxSender, type OutboxSenderOptions } from '@odradek/client/outbox';
import { createClientHost } from '@odradek/node';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { CuttingProxy } from '../support/cutting-proxy.ts';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const RETRY = { backoffMs: 20, backoffMaxMs: 100 };

export class OutboxSetup implements AsyncDisposable {
  readonly #folders: AsyncDisposable[] = [];
  local!: InProcessBroker;
  server!: InProcessBroker;
  proxy!: CuttingProxy;
  localFolder!: string;
  serverFolder!: string;
  #serverPort = 0;
  readonly #clusters = new Set<Cluster>();

  static async start(): Promise<OutboxSetup> {
    const setup = new OutboxSetup();
    setup.localFolder = await setup.#folder();
    setup.serverFolder = await setup.#folder();
    setup.#serverPort = await freePort();
    setup.proxy = await CuttingProxy.to({ host: '127.0.0.1', port: setup.#serverPort });
    await setup.startLocal(await freePort());
    await setup.startServer();
    return setup;
  }

  async startLocal(port = 0): Promise<void> {
    const listeners = `PLAINTEXT://127.0.0.1:${port}`;
    this.local = await startInProcess({ dataDirectory: this.localFolder, config: { listeners } });
  }

  /**
   * Deletes the data of the local broker, as a browser may do. Connected clients then find an empty broker at the same
   * address.
   */
  async clearLocal(): Promise<void> {
    const { port } = this.local.addresses.kafka!;
    await this.local.stop();
    await rm(this.localFolder, { recursive: true });
    await this.startLocal(port);
  }

  /** All clients reach the server only through the proxy. */
  async startServer(config: Readonly<Record<string, string>> = {}): Promise<void> {
    this.server = await startInProcess({
      dataDirectory: this.serverFolder,
      config: {
        listeners: `PLAINTEXT://127.0.0.1:${this.#serverPort}`,
        'advertised.listeners': `PLAINTEXT://127.0.0.1:${this.proxy.port}`,
        ...config,
      },
    });
  }

  cluster(port: number): Cluster {
    const cluster = new Cluster(createClientHost(), {
      bootstrap: [{ host: '127.0.0.1', port }],
      requestTimeoutMs: 1_000,
    });
    this.#clusters.add(cluster);
    return cluster;
  }

  localCluster(): Cluster {
    return this.cluster(this.local.addresses.kafka!.port);
  }

  /** The connection goes through the proxy, so that a cut affects it. */
  serverCluster(): Cluster {
    return this.cluster(this.proxy.port);
  }

  sender(options: OutboxSenderOptions = {}): OutboxSender {
    return new OutboxSender(this.localCluster(), this.serverCluster(), {
      retry: RETRY,
      ...options,
    });
  }

  outbox(options: Parameters<typeof Outbox.open>[1] = {}): Promise<Outbox> {
    return Outbox.open(this.localCluster(), options);
  }

  /** All values of a topic on the server, by partition. */
  async read(topic: string): Promise<ReadonlyMap<number, readonly string[]>> {
    const found = new Map<number, string[]>();
    for await (const records of readTopic(this.serverCluster(), {
      topic,
      from: { at: 'earliest' },
      until: { at: 'latest' },
    }))
      for (const record of records)
        found.set(record.partition, [...(found.get(record.partition) ?? []), textOf(record)]);
    return found;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cluster of this.#clusters) cluster.close();
    await Promise.allSettled([this.local.stop(), this.server.stop()]);
    await this.proxy[Symbol.asyncDispose]();
    for (const folder of this.#folders) await folder[Symbol.asyncDispose]();
  }

  async #folder(): Promise<string> {
    // The folder is in memory, because requests to a busy disk could take longer than `requestTimeoutMs`.
    const folder = await temporaryFolder({ isInMemory: true });
    this.#folders.push(folder);
    return folder.path;
  }
}

export const text = (value: string): Uint8Array => utf8Encode(value);
export const textOf = ({ value }: Pick<ReadRecord, 'value'>): string =>
  value === null ? '(none)' : utf8Decode(value);
