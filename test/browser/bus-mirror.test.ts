/**
 * Tests mirrors, which keep copies of a server's topics in the browser. A page must be able to read a mirror while the
 * server is down, and the mirror must catch up when the server is back.
 */
import { Bus, Cluster } from '@odradek/client';
import { kafkaProtocol } from '@odradek/client/cluster';
import { openBus } from '@odradek/web/bus';
import type { OpenBusOptions, TabBus } from '@odradek/web/bus';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { PatientCluster } from '../../packages/web/src/bus/patient-cluster.ts';
import { HOSTED_ENDPOINT } from '../../packages/web/src/worker/endpoint.ts';
import { workersOf } from '../../packages/web/src/worker/testing.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { rawBatches } from '../support/raw-batches.ts';
import { pageEnvironment } from './page-environment.ts';

let server: ControlledBroker;
let worker: () => Worker;
beforeAll(async () => {
  server = await pageEnvironment.brokers.start();
  worker = await workersOf('tab.worker.ts');
});
afterAll(() => pageEnvironment.brokers.dispose(server));

const optionsFor = (mirror: OpenBusOptions['mirror']): OpenBusOptions => {
  const { host, port } = pageEnvironment.endpointOf(server);
  return { name: `bus-${crypto.randomUUID()}`, upstream: `ws://${host}:${port}`, worker, mirror };
};

const connectServer = (): Bus =>
  new Bus(
    new Cluster(pageEnvironment.host(), { bootstrap: [pageEnvironment.endpointOf(server)] }),
    {
      mayCreateTopics: true,
    },
  );

/** Reads `count` messages from the start of the topic. */
async function read(bus: TabBus, topic: string, count: number): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of bus.consume(topic, { from: 'earliest' }))
    if (values.push(value) === count) break;
  return values;
}

it('a mirrored topic has the same bytes as on the server, stays readable while the server is down, and catches up', async () => {
  const options = optionsFor(['orders', 'news.*']);
  await using there = connectServer();
  const orders = Array.from({ length: 200 }, (_, n) => `order ${n}`);
  await there.admin.createTopic({ name: 'orders', partitions: 2 });
  await Promise.all(orders.map((value, n) => there.send('orders', { key: `${n}`, value })));
  await there.send('news.sport', { value: 'a goal' });

  const a = await openBus(options);
  expect((await read(a, 'orders', 200)).toSorted()).toEqual(orders.toSorted());
  expect(await read(a, 'news.sport', 1)).toEqual(['a goal']);
  for (const partition of [0, 1])
    expect(await rawBatches(a.cluster, 'orders', partition)).toEqual(
      await rawBatches(there.cluster, 'orders', partition),
    );
  await expect(a.send('orders', { value: 'mine' })).rejects.toThrow(/read-only.*publish/);

  await pageEnvironment.brokers.kill(server);
  await expect.poll(() => a.getSnapshot().mirror).toMatchObject({ state: 'away' });
  await a.close();
  // A tab that opens while the server is down can read the mirror, too.
  await using b = await openBus(options);
  expect((await read(b, 'orders', 200)).toSorted()).toEqual(orders.toSorted());

  await pageEnvironment.brokers.restart(server);
  await there.send('orders', { key: '0', value: 'after' });
  expect(await read(b, 'orders', 201)).toContain('after');
  await expect
    .poll(() => b.getSnapshot().mirror)
    .toMatchObject({
      state: 'following',
      topics: [
        { topic: 'news.sport', state: 'mirrored', lag: 0 },
        { topic: 'orders', state: 'mirrored', lag: 0 },
      ],
    });
  for (const partition of [0, 1])
    expect(await rawBatches(b.cluster, 'orders', partition)).toEqual(
      await rawBatches(there.cluster, 'orders', partition),
    );
});

it('a mirrored topic that the server does not have yet appears when this page publishes its first record', async () => {
  await using bus = await openBus(optionsFor(['wishes']));
  const reading = read(bus, 'wishes', 1);
  await bus.publish('wishes', { value: 'peace' });
  expect(await reading).toEqual(['peace']);
});

it('another tab continues the mirror when the leading tab crashes, and any tab can accept that the server is another cluster', async () => {
  const options = optionsFor(['scores']);
  const workers: Worker[] = [];
  const open = (): Promise<TabBus> =>
    openBus({ ...options, worker: () => workers[workers.push(worker()) - 1]! });
  await using there = connectServer();
  await there.send('scores', { value: '1:0' });
  const a = await open();
  await using b = await open();
  expect(await read(b, 'scores', 1)).toEqual(['1:0']);
  await expect.poll(() => a.getSnapshot().isLeader).toBe(true);
  workers[0]!.terminate();
  await there.send('scores', { value: '1:1' });
  expect(await read(b, 'scores', 2)).toEqual(['1:0', '1:1']);
  await Promise.all([a.close(), b.close()]);

  const other = await pageEnvironment.brokers.start();
  const { host, port } = pageEnvironment.endpointOf(other);
  await using elsewhere = new Bus(
    new Cluster(pageEnvironment.host(), { bootstrap: [pageEnvironment.endpointOf(other)] }),
    { mayCreateTopics: true },
  );
  await elsewhere.send('scores', { value: 'none' });
  await using c = await openBus({ ...options, upstream: `ws://${host}:${port}` });
  await using d = await openBus({ ...options, upstream: `ws://${host}:${port}` });
  await expect
    .poll(() => d.getSnapshot().mirror)
    .toMatchObject({ state: 'refused', reason: expect.stringMatching(/^OtherCluster/) });
  expect(await read(c, 'scores', 2)).toEqual(['1:0', '1:1']);
  d.resume({ acceptCluster: true });
  await expect.poll(() => read(c, 'scores', 1)).toEqual(['none']);
  await pageEnvironment.brokers.dispose(other);
});

it('a reader waits for a mirrored topic that does not exist yet, longer than the retry timeout', async () => {
  const away = await pageEnvironment.brokers.start();
  const { host, port } = pageEnvironment.endpointOf(away);
  await pageEnvironment.brokers.kill(away);
  const options = { ...optionsFor(['late']), upstream: `ws://${host}:${port}` };
  await using bus = await openBus(options);
  const local = { bootstrap: [HOSTED_ENDPOINT], retry: { timeoutMs: 200 } };
  const impatient = new Cluster(bus.cluster.host, local);
  const patient = new PatientCluster(bus.cluster.host, local, kafkaProtocol, options.name, () => ({
    shared: { wanted: [{ topics: ['late'] }] },
    wishes: { selections: [], refresh: async () => {} },
  }));
  expect(bus.cluster).toBeInstanceOf(Cluster);
  expect(impatient).not.toBeInstanceOf(class extends Cluster {});
  const waiting = patient.topic('late', { mayCreate: true });
  await expect(impatient.topic('late', { mayCreate: true })).rejects.toMatchObject({
    errorName: 'LEADER_NOT_AVAILABLE',
  });
  await pageEnvironment.brokers.restart(away);
  await bus.publish('late', { value: 'but here' });
  expect(await waiting).toMatchObject({ name: 'late' });
  expect(await read(bus, 'late', 1)).toEqual(['but here']);
  impatient.close();
  patient.close();
  await pageEnvironment.brokers.dispose(away);
});
