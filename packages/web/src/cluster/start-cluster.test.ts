/**
 * Tests a cluster of brokers in one web page. Each broker runs in a worker. Some tests terminate a worker, make a
 * worker hang, or delete the storage of a broker.
 */
import { connect, type Bus } from '@odradek/client';
import { afterEach, describe, expect, it } from 'vitest';
import { server } from 'vitest/browser';
import { workersOf } from '../worker/testing.ts';
import {
  startCluster,
  type ClusterBroker,
  type StartClusterOptions,
  type StartedCluster,
} from './start-cluster.ts';
import { storages } from '../testing-storages.ts';

const worker = await workersOf('broker.worker.ts');
const hangingWorker = await workersOf('hanging-broker.worker.ts');

/** Longer than the test takes. The test does not wait until the workers continue. */
const HANG_MS = 600_000;

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 5));
async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await pause();
}

describe.each(storages)('a cluster in a page, over %s', (storage) => {
  const started: StartedCluster[] = [];
  const start = async (options: Partial<StartClusterOptions> = {}): Promise<StartedCluster> => {
    const cluster = await startCluster({ name: crypto.randomUUID(), storage, worker, ...options });
    started.push(cluster);
    return cluster;
  };
  const connected = ({ clientHost, bootstrap }: StartedCluster): Promise<Bus> =>
    connect({ host: clientHost, brokers: bootstrap });
  afterEach(() => {
    for (const { brokers } of started.splice(0)) for (const broker of brokers) broker.terminate();
  });

  const partitionOf = async (bus: Bus, topic: string) =>
    (await bus.admin.describeTopic(topic)).partitions[0]!;

  async function read(bus: Bus, topic: string, count: number): Promise<unknown[]> {
    const values: unknown[] = [];
    for await (const { value } of bus.consume(topic, { from: 'earliest' }))
      if (values.push(value) === count) break;
    return values;
  }

  it('loses no record and keeps the order when the leading worker is terminated repeatedly', async () => {
    const cluster = await start();
    await using bus = await connected(cluster);
    await bus.admin.createTopic({
      name: 'kept',
      partitions: 1,
      replicationFactor: 3,
      configs: { 'min.insync.replicas': '2' },
    });

    const acknowledged: number[] = [];
    let next = 0;
    let isDone = false;
    const producing = (async () => {
      while (!isDone) {
        const batch = Array.from({ length: 5 }, () => next++);
        await Promise.all(
          batch.map((value) =>
            bus.send('kept', { value }).then(() => void acknowledged.push(value)),
          ),
        );
      }
    })();
    const more = async (count: number): Promise<void> => {
      const enough = acknowledged.length + count;
      await Promise.race([until(() => acknowledged.length >= enough), producing]);
    };

    for (const led of ['partition', 'quorum', 'partition', 'quorum']) {
      await more(50);
      const leaderId =
        led === 'quorum'
          ? (await bus.admin.describeQuorum())!.leaderId
          : (await partitionOf(bus, 'kept')).leaderId;
      const leader = cluster.brokers.find(({ nodeId }) => nodeId === leaderId)!;
      leader.terminate();
      expect(await leader.status()).toEqual({ state: 'down' });
      await more(50);
      await until(async () => (await partitionOf(bus, 'kept')).leaderId !== leaderId);
      await leader.start();
      await until(async () => (await partitionOf(bus, 'kept')).isrNodes.length === 3);
    }
    isDone = true;
    await producing;

    expect(acknowledged.toSorted((a, b) => a - b)).toEqual(
      Array.from({ length: next }, (_, i) => i),
    );
    expect(await read(bus, 'kept', next)).toEqual(Array.from({ length: next }, (_, i) => i));
    const [end] = await bus.admin.listOffsets('kept', 'latest');
    expect(end!.offset).toBe(next);
  });

  it('has all data again after all brokers were down', async () => {
    const name = crypto.randomUUID();
    const first = await start({ name });
    {
      await using bus = await connected(first);
      await bus.admin.createTopic({ name: 'kept', partitions: 1, replicationFactor: 3 });
      await bus.send('kept', { value: 1 });
    }
    for (const broker of first.brokers) broker.terminate();
    await Promise.all(first.brokers.map((broker) => broker.start()));
    {
      await using bus = await connected(first);
      await bus.send('kept', { value: 2 });
      expect(await read(bus, 'kept', 2)).toEqual([1, 2]);
    }
    await first.close();
    const second = await start({ name });
    await using bus = await connected(second);
    expect(await read(bus, 'kept', 2)).toEqual([1, 2]);
    for (const broker of second.brokers)
      expect(await broker.status()).toMatchObject({ state: 'running', epoch: 3 });
  });

  // Only in Chromium can data in OPFS be taken from a worker that hangs.
  const canTakeOver = storage === 'indexeddb' || server.browser === 'chromium';
  if (canTakeOver)
    it('has all data again after it took over from brokers that hang', async () => {
      const name = crypto.randomUUID();
      const workers: Worker[] = [];
      const hung = await start({
        name,
        worker() {
          const made = hangingWorker();
          workers.push(made);
          return made;
        },
      });
      {
        await using bus = await connected(hung);
        await bus.admin.createTopic({ name: 'kept', partitions: 1, replicationFactor: 3 });
        await bus.send('kept', { value: 1 });
      }
      for (const each of workers) each.postMessage({ hangForMs: HANG_MS });
      const next = await start({ name, takeOver: true });
      await using bus = await connected(next);
      await bus.send('kept', { value: 2 });
      expect(await read(bus, 'kept', 2)).toEqual([1, 2]);
    });

  /** Deletes all data of a broker, as a browser does when it needs space. */
  async function deleteStorage(broker: ClusterBroker, name: string): Promise<void> {
    if (storage === 'indexeddb') {
      indexedDB.deleteDatabase(`odradek/${name}`);
      await until(async () => (await broker.status()).state === 'down');
      return;
    }
    // Only the browser itself can delete open files.
    broker.terminate();
    const root = await navigator.storage.getDirectory();
    const isGone = () =>
      root.removeEntry(name, { recursive: true }).then(
        () => true,
        () => false,
      );
    await until(isGone);
  }

  it('replaces a member whose storage was deleted, and removes the old voter', async () => {
    const name = crypto.randomUUID();
    const cluster = await start({ name });
    await using bus = await connected(cluster);
    await bus.admin.createTopic({
      name: 'kept',
      partitions: 1,
      replicationFactor: 3,
      configs: { 'min.insync.replicas': '2' },
    });
    for (const value of [0, 1, 2]) await bus.send('kept', { value });
    const evicted = cluster.brokers[2]!;
    const seen = async () =>
      (await bus.admin.describeQuorum())!.members.filter(({ nodeId }) => nodeId === 3);
    const [before] = await seen();
    await deleteStorage(evicted, `${name}-3`);
    await bus.send('kept', { value: 3 });
    await evicted.start();
    const isNew = ({ directoryId }: { readonly directoryId: string }): boolean =>
      directoryId !== before!.directoryId;
    const voters = async () => (await seen()).filter(({ role }) => role !== 'observer');
    await until(async () => (await voters()).some(isNew));
    expect((await voters()).every(isNew)).toBe(true);
    await until(async () => (await partitionOf(bus, 'kept')).isrNodes.length === 3);
    // The new replica is complete, so the cluster can lose another broker.
    cluster.brokers[0]!.terminate();
    await bus.send('kept', { value: 4 });
    expect(await read(bus, 'kept', 5)).toEqual([0, 1, 2, 3, 4]);
  });

  it('starts a broker only with a majority, and can stop a broker that waits', async () => {
    const cluster = await start();
    const [a, b, c] = cluster.brokers;
    for (const broker of cluster.brokers) broker.terminate();
    const starting = a!.start();
    expect(await a!.status()).toEqual({ state: 'starting' });
    await Promise.all([
      expect(starting).rejects.toMatchObject({ name: 'HostedBrokerError' }),
      a!.stop(),
    ]);
    expect(await a!.status()).toEqual({ state: 'down' });
    await Promise.all([b!.start(), c!.start()]);
    expect(await c!.status()).toMatchObject({ state: 'running' });
  });

  it('reports invalid options', async () => {
    await expect(start({ brokers: 4 })).rejects.toMatchObject({
      name: 'HostedBrokerError',
      message: expect.stringContaining('4 voters'),
    });
  });
});
