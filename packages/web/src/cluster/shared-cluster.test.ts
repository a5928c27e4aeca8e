/**
 * Tests a cluster that runs in a browser and is shared by several tabs. The test simulates each tab by opening a
 * `TabBus`, the client through which a tab uses the cluster.
 */
import { NoBrokerReachable } from '@odradek/client';
import { afterEach, expect, it } from 'vitest';
import { openBus, type TabBus } from '../bus/index.ts';
import { tabNames } from '../tabs/control.ts';
import { defaultDurability } from '../testing-storages.ts';
import { shareBroker } from '../worker/share-broker.ts';
import { SharedCluster, clusterWorker } from './shared-cluster.ts';

const buses: TabBus[] = [];
const clusters: SharedCluster[] = [];
afterEach(async () => {
  for (const cluster of clusters.splice(0)) cluster.close();
  await Promise.all(buses.splice(0).map((bus) => bus.close()));
});

async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 5));
}

/** Short times, because a disconnected broker is only detected by its missing heartbeats. */
const config = { 'broker.session.timeout.ms': '1500', 'broker.heartbeat.interval.ms': '300' };

/** On a busy machine three brokers may take longer to start than a page waits. Then the bus is opened again. */
async function openTab(
  name: string,
  more: { readonly upstream?: string; readonly config?: typeof config },
): Promise<TabBus> {
  for (;;) {
    try {
      const bus = await openBus({ name, worker: clusterWorker, ...more });
      buses.push(bus);
      return bus;
    } catch (error) {
      if (!(error instanceof NoBrokerReachable)) throw error;
    }
  }
}

const partitionOf = async (bus: TabBus) => (await bus.admin.describeTopic('events')).partitions[0]!;

function listening(bus: TabBus): unknown[] {
  const received: unknown[] = [];
  void (async () => {
    for await (const { value } of bus.consume('events', { from: 'earliest' })) received.push(value);
  })().catch(() => {});
  return received;
}

it(
  'tabs share three brokers, continue without the leader, and start the brokers again when their tab is closed',
  { tags: ['alone'] },
  async () => {
    const name = crypto.randomUUID();
    const cluster = new SharedCluster(name);
    clusters.push(cluster);
    const states = () => cluster.getSnapshot().map(({ state }) => state);
    const [first, second] = [await openTab(name, { config }), await openTab(name, { config })];
    await until(() => states().join() === 'running,running,running');
    await first.admin.createTopic({
      name: 'events',
      replicationFactor: 3,
      configs: { 'min.insync.replicas': '2' },
    });
    const received = listening(second);

    for (const [fault, remedy, state] of [
      ['terminate', 'start', 'down'],
      ['leaveNetwork', 'joinNetwork', 'cutOff'],
    ] as const) {
      await first.send('events', { value: `before ${fault}` });
      const { leaderId } = await partitionOf(second);
      cluster.order(fault, leaderId);
      await first.send('events', { value: `after ${fault}` });
      // Tabs and brokers learn of the change at different times.
      await until(() => states()[leaderId - 1] === state);
      await until(async () => (await partitionOf(second)).leaderId !== leaderId);
      cluster.order(remedy, leaderId);
      await until(async () => (await partitionOf(second)).isrNodes.length === 3);
    }

    await buses.shift()!.close();
    await second.send('events', { value: 'from the tab that is left' });
    const all = [
      'before terminate',
      'after terminate',
      'before leaveNetwork',
      'after leaveNetwork',
      'from the tab that is left',
    ];
    await until(() => received.length === all.length);
    expect(received).toEqual(all);
    expect(second.getSnapshot().durability).toBe(defaultDurability);
  },
);

it('tabs that have seen a cluster whose storage was cleared find the new cluster', async () => {
  const name = crypto.randomUUID();
  const { control, leaderLock } = tabNames(name);
  const channel = new BroadcastChannel(control);
  channel.addEventListener('message', ({ data }) => {
    if (data.type === 'whoLeads') channel.postMessage({ type: 'leading', epoch: 50 });
  });
  let leave!: () => void;
  const leading = new Promise<void>((resolve) => (leave = resolve));
  void navigator.locks.request(leaderLock, () => leading);
  const shared = shareBroker({ name, worker: clusterWorker });
  await until(async () => {
    const { pending = [] } = await navigator.locks.query();
    return pending.some((lock) => lock.name === leaderLock);
  });
  await new Promise((resolve) => setTimeout(resolve, 200));
  channel.postMessage({ type: 'resigned', epoch: 50 });
  channel.close();
  leave();
  await until(() => (shared.epoch ?? 0) > 50);
  await shared.close();
});

it('a bus on a cluster can have a server, and says that it cannot mirror', async () => {
  // Nothing listens on this port.
  const bus = await openTab(crypto.randomUUID(), { upstream: 'ws://127.0.0.1:2' });
  await bus.publish('orders', { value: 'waits' });
  expect(bus.getSnapshot().problems).toEqual([]);
  bus.mirror(['orders']);
  await expect
    .poll(() => bus.getSnapshot().problems)
    .toEqual([expect.stringContaining('cannot mirror')]);
});
