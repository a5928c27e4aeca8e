import { connect, type Bus } from '@odradek/client';
import { afterEach, describe, expect, it } from 'vitest';
import { startBroker, type StartBrokerOptions, type StartedBroker } from './start-broker.ts';
import { workersOf } from './testing.ts';
import { storages } from '../testing-storages.ts';

const worker = await workersOf('broker.worker.ts');

let count = 0;
const newName = (): string => `broker-${Date.now()}-${++count}`;

describe.each(storages)('a broker in a worker, over %s', (storage) => {
  const started: StartedBroker[] = [];
  const start = async (options: Partial<StartBrokerOptions> = {}): Promise<StartedBroker> => {
    const broker = await startBroker({ name: newName(), storage, worker, ...options });
    started.push(broker);
    return broker;
  };
  const connected = (broker: StartedBroker): Promise<Bus> =>
    connect({ host: broker.clientHost, brokers: broker.bootstrap });
  afterEach(() => {
    for (const broker of started.splice(0)) broker.terminate();
  });

  async function read(bus: Bus, topic: string, count: number): Promise<unknown[]> {
    const values: unknown[] = [];
    for await (const { value } of bus.consume(topic, { from: 'earliest' }))
      if (values.push(value) === count) break;
    return values;
  }

  it('accepts and returns records, and reports its status', async () => {
    const broker = await start();
    await using bus = await connected(broker);
    await bus.admin.createTopic({ name: 'events', partitions: 3 });
    const sent = Array.from({ length: 200 }, (_, i) =>
      bus.send('events', { key: `${i}`, value: i }),
    );
    await Promise.all(sent);
    const values = await read(bus, 'events', 200);
    expect(values.toSorted((a, b) => Number(a) - Number(b))).toEqual(
      Array.from({ length: 200 }, (_, i) => i),
    );
    expect(await broker.status()).toMatchObject({
      state: 'running',
      epoch: 1,
      durability: storage === 'opfs' ? 'os' : 'disk',
      location: expect.stringMatching(/^(opfs:|indexeddb:odradek\/)broker-/),
      problems: [],
    });
  });

  it("loads the codec of a topic's compression.type, and reports a codec that it cannot load", async () => {
    await using bus = await connected(await start({ zstdWasm: 'data:,' }));
    for (const name of ['lz4', 'zstd'])
      await bus.admin.createTopic({ name, partitions: 1, configs: { 'compression.type': name } });
    await bus.send('lz4', { value: 1 });
    expect(await read(bus, 'lz4', 1)).toEqual([1]);
    await expect(bus.send('zstd', { value: 1 })).rejects.toThrow('compression.type=zstd');
  });

  it('stores the offsets of a consumer group', async () => {
    const name = newName();
    const consumeTwo = async (broker: StartedBroker): Promise<unknown[]> => {
      await using bus = await connected(broker);
      const values: unknown[] = [];
      const from = { group: 'readers', from: 'earliest' } as const;
      for await (const { value } of bus.consume('shared', from))
        if (values.push(value) === 2) break;
      return values;
    };
    const first = await start({ name });
    {
      await using bus = await connected(first);
      await bus.admin.createTopic({ name: 'shared', partitions: 1 });
      for (const value of [1, 2, 3, 4]) await bus.send('shared', { value });
    }
    expect(await consumeTwo(first)).toEqual([1, 2]);
    await first.stop();
    const second = await start({ name });
    // The consumer stops while it processes a record, so this record is delivered again.
    expect(await consumeTwo(second)).toEqual([2, 3]);
    expect((await second.status()).epoch).toBe(2);
  });

  it('loses no acknowledged record when its worker is terminated repeatedly', async () => {
    const name = newName();
    const acknowledged: number[] = [];
    let next = 0;
    for (let round = 0; round < 4; round++) {
      const broker = await start({ name });
      const bus = await connected(broker);
      if (round === 0) await bus.admin.createTopic({ name: 'kept', partitions: 1 });
      const enough = acknowledged.length + 40;
      const producing = (async () => {
        for (;;) {
          const batch = Array.from({ length: 5 }, () => next++);
          await Promise.all(
            batch.map((value) =>
              bus.send('kept', { value }).then(() => void acknowledged.push(value)),
            ),
          );
        }
      })();
      producing.catch(() => {});
      while (acknowledged.length < enough) await new Promise((resolve) => setTimeout(resolve, 1));
      broker.terminate();
      await broker.ended;
      // Closing waits for the records that could not be sent.
      void bus.close().catch(() => {});
    }
    const broker = await start({ name });
    await using bus = await connected(broker);
    const [end] = await bus.admin.listOffsets('kept', 'latest');
    const values = await read(bus, 'kept', end!.offset);
    for (const value of acknowledged) expect(values).toContain(value);
    expect(values).toEqual((values as number[]).toSorted((a, b) => a - b));
    expect(new Set(values).size).toBe(values.length);
  });

  it('runs without the option `worker` if the bundler creates the worker', async () => {
    const broker = await startBroker({ name: newName(), storage });
    started.push(broker);
    expect((await broker.status()).state).toBe('running');
  });

  it('is the only broker on its data, and another name is another broker', async () => {
    const name = newName();
    await start({ name });
    await expect(start({ name, lockWaitMs: 100 })).rejects.toMatchObject({
      name: 'VolumeError',
      kind: 'locked',
    });
    await start();
  });

  it('reports invalid options', async () => {
    await expect(start({ config: { 'no.such.key': '1' } })).rejects.toMatchObject({
      name: 'HostedBrokerError',
      message: expect.stringContaining('no.such.key'),
    });
    const missing = () => new Worker('/nowhere/worker.js', { type: 'module' });
    await expect(start({ worker: missing })).rejects.toMatchObject({
      name: 'HostedBrokerError',
      message: expect.stringContaining('worker cannot run'),
    });
  });

  it('returns no status and accepts no clients after it has ended', async () => {
    const broker = await start();
    const bus = await connected(broker);
    await bus.admin.createTopic({ name: 'soon', partitions: 1 });
    broker.terminate();
    await broker.ended;
    await expect(broker.status()).rejects.toMatchObject({ name: 'HostedBrokerError' });
    await expect(connected(broker)).rejects.toThrow();
    await bus.close();
  });
});
