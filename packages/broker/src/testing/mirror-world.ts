/**
 * A server and a device that mirrors its topics, for tests. Both are complete brokers. Time is virtual, and passes
 * whenever the test waits.
 */
import { Cluster, type ClientHost, type ClusterOptions } from '@odradek/client';
import { ClusterSource } from '@odradek/client/mirror-source';
import { TransportError, type Clock, type Connection } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { batchesIn, buildBatch, crc32cJs, recordsIn } from '@odradek/protocol';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { MemoryDisk } from '@odradek/storage/memory';
import { onTestFinished } from 'vitest';
import { decided } from '../controller/outcome.ts';
import { Mirror, type MirrorOptions } from '../mirror/mirror.ts';
import type { MirrorSnapshot } from '../mirror/snapshot.ts';
import { api } from './api.ts';
import { connectionPair, type ConnectionPair } from './connection-pair.ts';
import { SlowLink } from './slow-link.ts';
import { createTopic } from './stories.ts';
import { seededRandom, startTestBroker, type TestBroker } from './test-broker.ts';
import type { AllServices } from '../parts/services.ts';

type Config = Readonly<Record<string, string>>;
/** A copy of the files of a stopped broker. */
export type Backup = ReadonlyMap<string, Uint8Array>;

const TICK_MS = 20;
const WAIT_MS_MAX = 300_000;
/** Each batch gets a segment of its own, so that `compact` can remove all but the last. */
export const COMPACTED: Config = {
  'cleanup.policy': 'compact',
  'segment.ms': '1',
  'min.cleanable.dirty.ratio': '0',
};

export class MirrorWorld {
  readonly clock = new ManualClock();
  readonly link = new SlowLink(this.clock);
  server!: TestBroker;
  device!: TestBroker;
  mirror!: Mirror;
  /** Each status that the mirror has reported. */
  readonly reports: MirrorSnapshot[] = [];
  /** By how much the clock of the device is ahead. */
  deviceSkewMs = 0;
  /** Takes the connections of the device. */
  accept = (end: Connection): void => this.acceptAtServer(end);
  readonly #serverConfig: Config;
  readonly #connections: ConnectionPair[] = [];
  #isOffline = false;
  #isRestoring = false;

  private constructor(serverConfig: Config) {
    this.#serverConfig = { 'log.cleaner.enable': 'false', ...serverConfig };
  }

  static async start(serverConfig: Config = {}): Promise<MirrorWorld> {
    const world = new MirrorWorld(serverConfig);
    let isOver = false;
    const tick = (): void => {
      world.clock.advance(TICK_MS);
      if (!isOver) setImmediate(tick);
    };
    setImmediate(tick);
    onTestFinished(async () => {
      await Promise.allSettled([world.device.stop(), world.server.stop()]);
      isOver = true;
    });
    await world.#startServer(undefined);
    await world.#startDevice(undefined);
    return world;
  }

  /** For clients on the device. */
  get host(): ClientHost {
    return this.hostOf(async () => {
      if (this.#isOffline) throw new TransportError('the network is down');
      const pair = connectionPair();
      this.accept(this.link.slowed(pair.ends[1], 'down'));
      this.#connections.push(pair);
      return this.link.slowed(pair.ends[0], 'up');
    });
  }

  acceptAtServer(end: Connection): void {
    if (this.#isRestoring) throw new TransportError('the server is down');
    this.server.broker.accept(end, 'PLAINTEXT');
  }

  hostOf(dial: ClientHost['dial']): ClientHost {
    const compression = {} as ClientHost['compression'];
    return { clock: this.clock, random: seededRandom(3), crc32c: crc32cJs, compression, dial };
  }

  /** Mirrors all topics by default. */
  follow(options: Partial<MirrorOptions> = {}, client: Partial<ClusterOptions> = {}): void {
    const { host } = this;
    const open = (it: ClusterOptions): Cluster => new Cluster(host, { ...it, ...client });
    const source = new ClusterSource(host, { bootstrap: [{ host: 'broker', port: 9092 }] }, open);
    const mirror = this.device.broker.attach(
      (services) =>
        new Mirror({ services, source, topics: null, isWanted: () => true, ...options }),
    );
    mirror.subscribe(() => this.reports.push(mirror.getSnapshot()));
    this.mirror = mirror;
  }

  /** Stops the device and starts it again, without a mirror. */
  async restartDevice(): Promise<void> {
    await this.device.stop();
    await this.#startDevice(this.device.disk);
  }

  goOffline(): void {
    this.#isOffline = true;
    for (const { cut } of this.#connections.splice(0)) cut();
  }

  goOnline(): void {
    this.#isOffline = false;
    this.mirror.reachable();
  }

  /** The open connections stay silent from now on. */
  mute(): void {
    for (const { mute } of this.#connections.splice(0)) mute();
  }

  async backUp(): Promise<Backup> {
    await this.server.stop();
    const volume = this.server.disk.mount();
    const files = new Map<string, Uint8Array>();
    for (const { name } of await volume.list(''))
      files.set(name, (await volume.readSmall(name))!.slice());
    await volume.close();
    await this.#startServer(this.server.disk);
    return files;
  }

  /** Nobody can connect to the restored server until `meanwhile` has ended. */
  async restore(backup: Backup, meanwhile: () => Promise<unknown>): Promise<void> {
    this.#isRestoring = true;
    await this.server.stop();
    const disk = new MemoryDisk({ random: seededRandom(5) });
    const volume = disk.mount();
    for (const [name, bytes] of backup) await volume.replace(name, bytes);
    await volume.close();
    await this.#startServer(disk);
    await meanwhile();
    this.#isRestoring = false;
  }

  createTopic(name: string, config: Config = {}, partitions = 1): Promise<void> {
    return createTopic(this.server.connect(), name, partitions, config);
  }

  async configure(broker: TestBroker, topic: string, config: Config): Promise<void> {
    const { controller } = servicesOf(broker);
    const resource = { kind: 'topic', topic } as const;
    await controller.alterConfig(resource, (own) => decided({ ...own, ...config }), false);
  }

  /** Writes one batch for each argument, such as "a=1 b=2". A key without "=" is a tombstone. */
  async write(topic: string, ...batches: readonly string[]): Promise<void> {
    const client = this.server.connect();
    for (const batch of batches) {
      await this.pass(TICK_MS);
      const records = batch.split(' ').map((row) => {
        const [key, value] = row.split('=').map((it) => utf8Encode(it));
        return { timestampMs: this.clock.wallTimeMs(), key: key!, value: value ?? null };
      });
      const partitionData = [{ index: 0, records: buildBatch({ records, crc32c: crc32cJs }) }];
      const topicData = [{ name: topic, partitionData }];
      const body = { transactionalId: null, acks: -1, timeoutMs: 5_000, topicData };
      const { responses } = await client.request(api.produce, 9, body);
      const { errorCode } = responses[0]!.partitionResponses[0]!;
      if (errorCode !== 0) throw new Error(`error code ${errorCode}`);
    }
    client.close();
  }

  async compact(topic: string): Promise<void> {
    await servicesOf(this.server).replicas.get(topic, 0)!.log!.compact();
  }

  async deleteRecords(broker: TestBroker, topic: string, before: number): Promise<void> {
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset: before }] }];
    await broker.connect().request(api.deleteRecords, 2, { topics, timeoutMs: 1_000 });
  }

  /** The records of partition 0, in the form of `write`. */
  async records(broker: TestBroker, topic: string): Promise<readonly string[]> {
    const log = servicesOf(broker).replicas.get(topic, 0)?.log;
    const found: string[] = [];
    if (log === undefined) return found;
    const options = { maxBytes: 1 << 24, atLeastOneBatch: true, below: log.highWatermark };
    for (let next = log.logStartOffset; next < options.below;) {
      const read = await log.read(next, options);
      if (read.status !== 'ok') break;
      for (const batch of read.records.flatMap((it) => [...batchesIn(it)]))
        for (const { key, value } of recordsIn(batch))
          found.push(utf8Decode(key!) + (value === null ? '' : `=${utf8Decode(value)}`));
      next = read.nextOffset;
    }
    return found;
  }

  /** The latest record of each key, without tombstones. */
  async rows(topic: string, broker = this.device): Promise<readonly string[]> {
    const records = await this.records(broker, topic);
    const latest = new Map(records.map((it) => [it.split('=')[0], it]));
    return [...latest.values()].filter((it) => it.includes('=')).sort();
  }

  /** The kinds of the notices. */
  get notices(): readonly string[] {
    return this.mirror.getSnapshot().notices.map(({ kind }) => kind);
  }

  /** The id that the topic has on the device. */
  idOf(topic: string): string | undefined {
    return this.device.broker.image.topics.get(topic)?.topicId;
  }

  pass(timeMs: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimeout(resolve, timeMs));
  }

  async until(isSo: () => boolean | Promise<boolean>): Promise<void> {
    for (let waitedMs = 0; !(await isSo()); waitedMs += TICK_MS) {
      if (waitedMs > WAIT_MS_MAX)
        throw new Error(`not so: ${String(isSo)}; ${JSON.stringify(this.mirror?.getSnapshot())}`);
      await this.pass(TICK_MS);
    }
  }

  /** Resolves at the first moment at which the status claims that the copy of the topic is up to date. */
  untilCurrent(topic: string): Promise<void> {
    return this.until(() => {
      const { state, topics } = this.mirror.getSnapshot();
      return state === 'following' && topics.some((it) => it.topic === topic && it.lag === 0);
    });
  }

  async #startServer(disk: MemoryDisk | undefined): Promise<void> {
    const options = { seed: 7, clock: this.clock, config: this.#serverConfig };
    this.server = await startTestBroker({ ...options, ...(disk && { disk }) });
  }

  async #startDevice(disk: MemoryDisk | undefined): Promise<void> {
    const { clock } = this;
    const skewed: Clock = {
      wallTimeMs: () => clock.wallTimeMs() + this.deviceSkewMs,
      monotonicMs: () => clock.monotonicMs(),
      setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
      clearTimeout: (handle) => clock.clearTimeout(handle),
    };
    const config = {
      'log.retention.check.interval.ms': '1000',
      'log.cleaner.backoff.ms': '1000',
      'log.roll.ms': '1',
    };
    const seed = 100 + clock.monotonicMs();
    this.device = await startTestBroker({ seed, clock: skewed, config, ...(disk && { disk }) });
  }
}

export const servicesOf = ({ broker }: TestBroker): AllServices =>
  broker.attach((services) => ({ services, stop() {} })).services;
