/**
 * Runs an outbox, its local broker and a server in virtual time, with disks in memory. A test can restore the server
 * from a backup, slow down the link to it, and give the device a wrong clock.
 */
import { setImmediate } from 'node:timers/promises';
import { servicesOf } from '../../packages/broker/src/testing/mirror-world.ts';
import { Admin, Cluster, Producer, readTopic } from '@odradek/client';
import type { ClientHost, ReadRecord } from '@odradek/client';
import { Outbox, OutboxSender } from '@odradek/client/outbox';
import type { Appended } from '@odradek/client/outbox';
import { createNodeCompression } from '@odradek/compression/node';
import { TransportError } from '@odradek/ports';
import type { Clock, Connection } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { crc32cJs } from '@odradek/protocol';
import { MemoryDisk } from '@odradek/storage/memory';
import { connectionPair } from '../../packages/broker/src/testing/connection-pair.ts';
import type { ConnectionPair } from '../../packages/broker/src/testing/connection-pair.ts';
import { startTestBroker } from '../../packages/broker/src/testing/test-broker.ts';
import type { TestBroker } from '../../packages/broker/src/testing/test-broker.ts';
import { text, textOf } from './outbox-setup.ts';

export type Backup = ReadonlyMap<string, Uint8Array>;
/** Stands between the sender and the server, to imitate other servers. `pass` sends the request on. */
export type Imitation = (api: string, body: never, pass: () => Promise<never>) => Promise<unknown>;

const STEP_MS = 20;
const WAIT_MS_MAX = 3_600_000;
const BOOTSTRAP = [{ host: 'broker', port: 9092 }];

export class VirtualSetup {
  readonly clock = new ManualClock();
  /** How far the wall clock of the device is ahead. */
  deviceAheadMs = 0;
  /** The speed of the uplink. Its buffers take any request at once, as those of a proxy do. */
  bytesPerSecond = Infinity;
  isOnline = true;
  imitation: Imitation | undefined;
  /** The requests of the senders to the server, by the name of the API. */
  readonly asked: string[] = [];
  outbox!: Outbox;
  sender: OutboxSender | undefined;
  readonly #config: Readonly<Record<string, string>>;
  readonly #links = new Set<ConnectionPair>();
  readonly #random = seededRandom(7);
  readonly #deviceClock: Clock = {
    wallTimeMs: () => this.clock.wallTimeMs() + this.deviceAheadMs,
    monotonicMs: () => this.clock.monotonicMs(),
    setTimeout: (callback, delayMs) => this.clock.setTimeout(callback, delayMs),
    clearTimeout: (handle) => this.clock.clearTimeout(handle),
  };
  #local!: TestBroker;
  #server: TestBroker | undefined;
  #starts = 0;
  #senderServer: Cluster | undefined;

  /** Runs a test. Time passes whenever nothing else happens. */
  static async run(
    test: (setup: VirtualSetup) => Promise<void>,
    config: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const setup = new VirtualSetup(config);
    let isDone = false;
    const work = setup
      .#start()
      .then(() => test(setup))
      .finally(() => (isDone = true));
    work.catch(() => {});
    for (let passedMs = 0; !isDone; passedMs += STEP_MS) {
      if (passedMs > WAIT_MS_MAX)
        throw new Error(`an hour has passed; the sender: ${setup.#senderState()}`);
      await setImmediate();
      setup.clock.advance(STEP_MS);
    }
    return work;
  }

  private constructor(config: Readonly<Record<string, string>>) {
    this.#config = config;
  }

  get admin(): Admin {
    return new Admin(this.server());
  }

  /** The server for other programs, whose clock and link are good. */
  server(): Cluster {
    return this.#cluster(this.clock, () => this.#dial(this.#server));
  }

  local(): Cluster {
    return this.#cluster(this.#deviceClock, () => this.#dial(this.#local));
  }

  startSender(): OutboxSender {
    const server = this.#cluster(this.#deviceClock, () => this.#dialUplink());
    const imitated = (name: string, body: unknown, pass: () => Promise<unknown>): never => {
      const api = name.replace(/Request$/, '');
      this.asked.push(api);
      return (this.imitation?.(api, body as never, pass as never) ?? pass()) as never;
    };
    const [ask, askAny] = [server.ask.bind(server), server.askAny.bind(server)];
    server.ask = (node, api, body, options) =>
      imitated(api.request.info.name, body, () => ask(node, api, body, options));
    server.askAny = (api, body) => imitated(api.request.info.name, body, () => askAny(api, body));
    this.#senderServer = server;
    return (this.sender = new OutboxSender(this.local(), server, { mayCreateTopics: true }));
  }

  /** The page is closed. */
  async stopSender(): Promise<void> {
    await this.sender?.close();
    this.#senderServer?.close();
    this.sender = undefined;
  }

  /** Appends each value to partition 0, with itself as its key, and waits until it has a result. */
  async publish(topic: string, ...values: readonly string[]): Promise<readonly Appended[]> {
    const all: Appended[] = [];
    for (const value of values) {
      const record = { key: text(value), value: text(value), partition: 0 };
      all.push(await this.outbox.append(topic, record));
      await this.outbox.settled(all.at(-1)!);
    }
    return all;
  }

  /** Another program writes each value in a batch of its own. */
  async write(topic: string, ...values: readonly string[]): Promise<void> {
    const producer = new Producer(this.server(), { mayCreateTopics: true });
    for (const value of values)
      await producer.send(topic, { key: text(value), value: text(value), partition: 0 });
    await producer.close();
  }

  async records(topic: string): Promise<readonly ReadRecord[]> {
    const found: ReadRecord[] = [];
    const options = { topic, from: { at: 'earliest' }, until: { at: 'latest' } } as const;
    for await (const records of readTopic(this.server(), options)) found.push(...records);
    return found;
  }

  async values(topic: string): Promise<readonly string[]> {
    return (await this.records(topic)).map(textOf);
  }

  pass(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.clock.setTimeout(resolve, delayMs));
  }

  /** Waits until the sender has nothing to send or to check, and the outbox knows that. */
  async rest(): Promise<void> {
    do await this.pass(1_000);
    while (!this.sender!.actor.getSnapshot().matches('empty'));
    await this.outbox.flush();
  }

  cutLinks(): void {
    for (const link of this.#links) link.cut();
    this.#links.clear();
  }

  /** Stops the server, copies its files, and starts it again. */
  async backUp(): Promise<Backup> {
    const disk = await this.#stopServer();
    const volume = disk.mount();
    const files = new Map<string, Uint8Array>();
    for (const { name } of await volume.list('')) files.set(name, (await volume.readSmall(name))!);
    await volume.close();
    await this.#startServer(disk);
    return files;
  }

  /** As an election does, or the start from the backup of a running broker. */
  async beginEpoch(topic: string, atLeast: number): Promise<void> {
    await servicesOf(this.#server!).controller.beginEpochs([{ topic, partition: 0, atLeast }]);
  }

  async restore(backup: Backup): Promise<void> {
    await this.#stopServer();
    const disk = new MemoryDisk({ random: this.#random });
    const volume = disk.mount();
    for (const [name, bytes] of backup) await volume.replace(name, bytes);
    await volume.close();
    await this.#startServer(disk);
  }

  async #start(): Promise<void> {
    this.#local = await startTestBroker({ clock: this.#deviceClock });
    await this.#startServer(new MemoryDisk({ random: this.#random }));
    this.outbox = await Outbox.open(this.local());
  }

  async #startServer(disk: MemoryDisk): Promise<void> {
    this.#server = await startTestBroker({
      disk,
      clock: this.clock,
      seed: 100 + this.#starts++,
      compression: createNodeCompression(),
      config: { 'num.partitions': '1', ...this.#config },
    });
  }

  async #stopServer(): Promise<MemoryDisk> {
    const server = this.#server!;
    this.#server = undefined;
    await server.stop();
    return server.disk;
  }

  #cluster(clock: Clock, dial: () => Connection): Cluster {
    const host: ClientHost = {
      clock,
      dial: async () => dial(),
      random: this.#random,
      compression: createNodeCompression(),
      crc32c: crc32cJs,
    };
    return new Cluster(host, { bootstrap: BOOTSTRAP });
  }

  #dial(broker: TestBroker | undefined, pair = connectionPair()): Connection {
    if (broker === undefined) throw new TransportError('the server is down');
    broker.broker.accept(pair.ends[1], 'PLAINTEXT');
    return pair.ends[0];
  }

  #dialUplink(): Connection {
    if (!this.isOnline) throw new TransportError('the device is offline');
    const pair = connectionPair();
    const end = this.#dial(this.#server, pair);
    this.#links.add(pair);
    let freeAtMs = 0;
    const send = (chunks: readonly Uint8Array[]): boolean => {
      const nowMs = this.clock.monotonicMs();
      const copies = chunks.map((chunk) => chunk.slice());
      const bytes = copies.reduce((sum, { length }) => sum + length, 0);
      freeAtMs = Math.max(nowMs, freeAtMs) + (1000 * bytes) / this.bytesPerSecond;
      this.clock.setTimeout(() => end.send(copies), freeAtMs - nowMs);
      return true;
    };
    return { ...end, send };
  }

  #senderState(): string {
    const snapshot = this.sender?.actor.getSnapshot();
    return `${JSON.stringify(snapshot?.value)} ${String(snapshot?.context.error)}`;
  }
}
