/** Tests a room server in the process of the partition's leader. */
import { controlTopicOf } from '@odradek/rooms/server';
import { refuse } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import type { RoomsWorld } from '../rooms/rooms-world.ts';
import { messages, numbers, startTestWorld } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team/1';
const LINK_MS = 50;

const endOf = ({ brokers }: RoomsWorld, at: number, topic: string): number =>
  brokers[at]!.broker!.attach(({ replicas }) => ({ replicas, stop() {} })).replicas.get(topic, 0)!
    .log!.logEndOffset;

/** Three brokers that are far apart. `at` is the one that leads the rows. */
async function startSlowCluster() {
  // With peers the broker that leads the partition need not own its rooms.
  const started = await startTestWorld({
    brokers: 3,
    inBrokers: true,
    servers: 0,
    sharesPartitions: false,
  });
  const { world, bus } = started;
  const { partitions } = await world.result(bus.cluster.topic('tasks'));
  const at = partitions[0]!.leaderId - 1;
  for (const from of world.brokers)
    for (const to of world.brokers)
      if (from !== to) world.network.link(from.machine, to.machine).latencyMs = LINK_MS;
  await world.wait(3000);
  return { ...started, at };
}

describe('a server in a standalone broker', () => {
  it('stores no lease, and still obeys the recheck of a gateway', async () => {
    const { world, rules } = await startTestWorld({ inBrokers: true, servers: 1 });
    const [gateway] = world.gateways;
    gateway!.kill();
    await world.wait(20_000);
    const page = await WirePage.open(world, 'ann');
    const id = await page.follow(ROOM, 'messages');
    const before = endOf(world, 0, controlTopicOf('app'));
    for (const n of numbers(10)) {
      await page.answer(page.write(ROOM, 'messages', n));
      await world.wait(700);
    }
    expect(endOf(world, 0, controlTopicOf('app'))).toBe(before);

    gateway!.start();
    await world.until(() => gateway!.isReady);
    rules.banned.add(`ann ${ROOM}`);
    await world.result(gateway!.server!.recheck({ user: 'ann' }));
    for (const { server } of world.servers)
      await world.result(server!.room(ROOM).publish(messages, { value: 'secret' }));
    await world.wait(1000);
    expect(page.values(id)).toEqual(numbers(10));
    expect(page.all('denied')).toHaveLength(1);
  });

  it.each(['CreateTime', 'LogAppendTime'])(
    'delivers what a gateway reads from the log, with %s',
    async (type) => {
      const settings = { 'log.message.timestamp.type': type };
      const { world } = await startTestWorld({ inBrokers: true, servers: 1, settings });
      const pages = [
        await WirePage.open(world, 'ann'),
        await WirePage.open(world, 'böb', { server: 1 }),
      ];
      const ids = [
        await pages[0]!.follow(ROOM, 'messages'),
        await pages[1]!.follow(ROOM, 'messages'),
      ];
      for (const n of numbers(40)) {
        for (const page of pages) page.write(ROOM, 'messages', n, n % 2 ? { key: `ké|${n}` } : {});
        await world.wait(n % 7);
      }
      await world.until(() => pages.every((page, at) => page.records(ids[at]!).length >= 80));
      expect(pages[0]!.records(ids[0]!)).toHaveLength(80);
      expect(pages[0]!.records(ids[0]!)).toEqual(pages[1]!.records(ids[1]!));
    },
  );
});

describe('a server in the leader of a replicated partition', () => {
  it('appends further batches before the first is committed', async () => {
    const { world, at } = await startSlowCluster();
    const page = await WirePage.open(world, 'ann', { server: at });
    for (const n of numbers(4)) {
      page.write(ROOM, 'tasks', n, { key: `row${n}` });
      await world.wait(LINK_MS / 4);
    }
    expect(page.all('written')).toEqual([]);
    expect(endOf(world, at, 'tasks')).toBe(4);
    await world.until(() => page.all('written').length === 4);
  });

  it('stores a write once that a page repeats while it is in the pipeline', async () => {
    const { world, at } = await startSlowCluster();
    const options = { server: at, writer: 'outbox' };
    const first = await WirePage.open(world, 'ann', options);
    first.write(ROOM, 'tasks', 1, { key: 'a', sequence: 1 });
    await world.until(() => endOf(world, at, 'tasks') === 1);
    const second = await WirePage.open(world, 'ann', options);
    second.write(ROOM, 'tasks', 1, { key: 'a', sequence: 1, isRepeated: true });
    expect(await second.answer(1)).toMatchObject({ type: 'written', offset: 0 });
    expect(first.all('written')).toEqual([]);
    await world.wait(1000);
    expect(endOf(world, at, 'tasks')).toBe(1);
  });

  it('shows the rule a row whose page has left while it was in the pipeline', async () => {
    const { world, rules, at } = await startSlowCluster();
    rules.write = (_, { previous }) => previous === undefined || refuse('taken');
    const ann = await WirePage.open(world, 'ann', { server: at });
    const bob = await WirePage.open(world, 'bob', { server: at });
    ann.write(ROOM, 'tasks', 'ann', { key: 'seat' });
    await world.until(() => endOf(world, at, 'tasks') === 1);
    ann.connection.destroy();
    const answer = await bob.answer(bob.write(ROOM, 'tasks', 'bob', { key: 'seat' }));
    expect(answer).toMatchObject({ type: 'refused', reason: 'taken' });
  });

  it('tells its pages when nothing is committed, and goes on afterwards', async () => {
    const { world, at } = await startSlowCluster();
    const page = await WirePage.open(world, 'ann', { server: at });
    const others = world.brokers.filter((_, index) => index !== at);
    for (const node of others) node.pause();
    const sequence = page.write(ROOM, 'tasks', 1, { key: 'a' });
    await world.until(() => page.all('delayed').length > 0, 60_000);
    expect(page.all('delayed')[0]).toMatchObject({ errorName: 'ClusterUnavailable' });
    for (const node of others) node.resume();
    expect(await page.answer(sequence)).toMatchObject({ type: 'written', offset: 0 });
  });
});

describe('four busy gateways on one partition', () => {
  it('take turns, and rarely lose a race', async () => {
    // With peers only one server writes to the partition.
    const { world } = await startTestWorld({ servers: 4, sharesPartitions: false });
    const produced = (): number =>
      world.brokers[0]!.broker!.metrics()
        .find(({ name }) => name === 'kafka_requests_total')!
        .samples.filter(({ labels }) => labels['api'] === 'Produce')
        .reduce((sum, sample) => sum + ('value' in sample ? sample.value : 0), 0);
    const load = async (seconds: number): Promise<void> => {
      const written: Promise<unknown>[] = [];
      for (const n of numbers(400 * seconds)) {
        const { server } = world.servers[(n * n + (n >> 2)) % 4]!;
        written.push(server!.room(ROOM).publish(messages, { value: n }));
        await world.wait(2.5);
      }
      await world.result(Promise.all(written));
    };
    await load(1);
    const before = produced();
    await load(2);
    // One batch in each turn of 8 ms, and each server's four leases a second. Without turns there are over 800.
    expect(produced() - before).toBeLessThan(1.1 * (2000 / 8 + 2 * 4 * 4));
  });
});
