/** Tests what room servers tell operators: metrics, the report about a user, and whether a write could be stored. */
import { WriteCheck } from '@odradek/broker/write-check';
import { renderPrometheus } from '@odradek/ports/prometheus';
import { refuse } from '@odradek/rooms/app';
import { RoomOperator } from '@odradek/rooms/operator';
import { describe, expect, it } from 'vitest';
import { startStreamWorld } from '../testing/stream-world.ts';
import { numbers, startTestWorld } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';
import type { RoomsWorld } from './rooms-world.ts';

const room = 'team/1';

/** By series, without the prefix. */
function metricsOf(world: RoomsWorld, server = 0): Record<string, number> {
  const text = renderPrometheus(world.servers[server]!.server!.metrics());
  const lines = [...text.matchAll(/^odradek_rooms_(.*) (\S+)$/gm)];
  return Object.fromEntries(lines.map(([, series, value]) => [series, Number(value)]));
}

describe('the metrics of rooms', () => {
  it.each([true, false])(
    'count writes, rules and deliveries (in a broker: %s)',
    async (inBrokers) => {
      // With peers the owner of the room would count, which may be the other server.
      const { world, rules } = await startTestWorld({
        inBrokers,
        servers: inBrokers ? 1 : 2,
        sharesPartitions: false,
      });
      const ann = await WirePage.open(world, 'ann');
      const bob = await WirePage.open(world, 'bob', { server: 1 });
      const followed = await bob.follow(room, 'messages');
      await ann.follow(room, 'messages');
      rules.write = (_, { value }) =>
        value === 'slow'
          ? world.environment.scheduler.sleep(300).then(() => true)
          : value === 'hello';
      for (const value of ['hello', 'spam', 'slow'])
        await ann.answer(ann.write(room, 'messages', value));
      await ann.answer(ann.write(room, 'made-up', 1));
      await world.until(() => bob.values(followed).length === 2);
      expect(metricsOf(world)).toMatchObject({
        'connections{state="open"}': 1,
        users: 1,
        'writes_total{topic="messages",outcome="Written"}': 2,
        'writes_total{topic="messages",outcome="NotAllowed"}': 1,
        'writes_total{topic="tasks",outcome="Written"}': 0,
        'refusals_total{action="write"}': 2,
        'write_duration_seconds_bucket{le="0.25"}': 1,
        'write_duration_seconds_bucket{le="0.5"}': 2,
        'rule_duration_seconds_bucket{rule="write",le="0.25"}': 2,
        'rule_duration_seconds_bucket{rule="write",le="0.5"}': 3,
        'rule_duration_seconds_count{rule="read"}': 1,
        'rule_duration_seconds_count{rule="authenticate"}': 1,
        delivery_duration_seconds_count: 2,
        writes_waiting: 0,
      });
      expect(Object.keys(metricsOf(world)).join()).not.toMatch(/made-up|ann|team/);
      expect(metricsOf(world, 1)['delivery_duration_seconds_count']).toBe(2);
      expect(metricsOf(world, 1)['delivery_duration_seconds_sum']).toBeGreaterThan(0);
    },
  );

  it('show writes that wait for a rule, and what becomes of them', async () => {
    const { world, rules } = await startTestWorld();
    const ann = await WirePage.open(world, 'ann');
    rules.write = (_, { value }) => {
      if (value === 'throws') throw new Error('the database is down');
      return new Promise(() => {});
    };
    ann.write(room, 'messages', 'hangs');
    ann.write('team/2', 'messages', 'throws');
    await world.wait(7000);
    const metrics = metricsOf(world);
    expect(metrics).toMatchObject({
      writes_waiting: 2,
      'write_delays_total{reason="RuleFailed"}': 2,
      'rule_failures_total{rule="write",reason="Timeout"}': 1,
    });
    expect(metrics['longest_wait_seconds']).toBeCloseTo(7, 0);
    expect(metrics['rule_failures_total{rule="write",reason="Error"}']).toBeGreaterThan(1);
    ann.connection.close();
    await world.wait(100);
    expect(metricsOf(world)).toMatchObject({
      writes_waiting: 0,
      longest_wait_seconds: 0,
      'writes_total{topic="messages",outcome="Abandoned"}': 2,
      'connections_ended_total{reason="Closed"}': 1,
    });
  });

  it('count the writes to streams', async () => {
    const { world, stream, run, outcome } = await startStreamWorld();
    await run(stream('chat/1').append(['kind', 'kind']));
    await outcome(stream('chat/1').append(['rude']));
    expect(metricsOf(world)).toMatchObject({
      'writes_total{topic="events",outcome="Written"}': 2,
      'writes_total{topic="events",outcome="NotAllowed"}': 1,
      'refusals_total{action="stream"}': 1,
    });
  });

  it('show a page that does not read', async () => {
    const { world, bus } = await startTestWorld();
    const ann = await WirePage.open(world, 'ann');
    const followed = await ann.follow(room, 'messages');
    ann.connection.pause();
    const value = 'x'.repeat(60_000);
    const served = world.servers[0]!.server!.room(room);
    for (const _ of numbers(40)) await world.result(served.publish('messages', { value }));
    expect(metricsOf(world)).toMatchObject({ slow_pages: 1, fallen_behind_total: 1 });
    const { connections } = await world.result(new RoomOperator(bus.cluster, 'app').user('ann'));
    expect(connections).toMatchObject([
      { isSlow: true, rooms: [{ subscriptions: [{ isLive: false }] }] },
    ]);
    ann.connection.resume();
    await world.until(() => ann.values(followed).length === 40);
    await world.wait(100);
    expect(metricsOf(world)['slow_pages']).toBe(0);
  });
});

describe('the report about a user', () => {
  it('has the connections, rooms, waiting writes and refusals of all servers', async () => {
    const { world, rules, bus } = await startTestWorld({ servers: 3 });
    const operator = new RoomOperator(bus.cluster, 'app');
    rules.banned.add('ann team/secret');
    rules.write = (_, { value }) =>
      value === 'hangs' ? new Promise(() => {}) : value === 1 || refuse('spam');
    const first = await WirePage.open(world, 'ann');
    const second = await WirePage.open(world, 'ann', { server: 1 });
    const gone = await WirePage.open(world, 'ann', { server: 2 });
    const bob = await WirePage.open(world, 'bob');
    await bob.answer(bob.write(room, 'messages', 2));
    for (const _ of numbers(3)) await gone.answer(gone.write(room, 'messages', 2));
    gone.connection.close();
    await first.follow(room, 'messages');
    await first.answer(first.write(room, 'messages', 1));
    second.send({ type: 'join', room: 'team/secret' });
    second.write(room, 'messages', 'hangs');
    await world.wait(6000);
    const report = await world.result(operator.user('ann'));
    expect(report).toMatchObject({
      connectionCount: 2,
      silentServers: [],
      connections: [
        {
          writtenCount: 1,
          waitingWrites: [],
          rooms: [
            { room, access: 'granted', subscriptions: [{ topic: 'messages', isLive: true }] },
          ],
        },
        {
          rooms: [{ room: 'team/secret', access: 'denied' }],
          waitingWrites: [
            { room, topic: 'messages', reason: expect.stringContaining('a rule of the app') },
          ],
        },
      ],
      refusals: [
        { action: 'join', room: 'team/secret', reason: 'not a member', count: 1 },
        {
          action: 'write',
          room,
          topic: 'messages',
          errorName: 'NotAllowed',
          reason: 'spam',
          count: 3,
        },
      ],
    });
    expect(report.servers).toHaveLength(3);

    world.servers[1]!.kill();
    const partial = await world.result(operator.user('ann'));
    expect([partial.connectionCount, partial.silentServers]).toEqual([
      1,
      [report.refusals[0]!.server],
    ]);
  });

  it('is bounded, and keeps the newest refusals', async () => {
    const limits = { connection: { requestsPerSecond: 10_000 } };
    const { world, bus } = await startTestWorld({ limits });
    const operator = new RoomOperator(bus.cluster, 'app');
    const refusalsOf = async (user: string) => (await world.result(operator.user(user))).refusals;
    const provoke = async (user: string, count: number, name = 'x'): Promise<void> => {
      const page = await WirePage.open(world, user);
      for (const number of numbers(count)) page.send({ type: 'join', room: `${number}|${name}` });
      await world.until(() => page.all('denied').length === count);
    };
    await provoke('ann', 30, 'x'.repeat(1000));
    const refusals = await refusalsOf('ann');
    expect(refusals.map((it) => Number.parseInt(it.room!))).toEqual(numbers(20, 10).toReversed());
    expect(refusals[0]!.room).toHaveLength(301);
    for (const number of numbers(200)) await provoke(`u${number}`, 20);
    expect([await refusalsOf('ann'), (await refusalsOf('u0')).length]).toEqual([[], 20]);
  });
});

describe('whether a write could be stored', () => {
  const problemsOf = async (world: RoomsWorld, server: number): Promise<string> =>
    (await world.result(world.servers[server]!.server!.writeProblems())).join('\n');

  it('follows the cluster of a gateway, without any page', async () => {
    const { world } = await startTestWorld();
    expect(await problemsOf(world, 0)).toBe('');
    world.brokers[0]!.kill();
    await world.wait(1000);
    expect(await problemsOf(world, 0)).toContain('the cluster cannot store records');
    world.brokers[0]!.start();
    await world.wait(10_000);
    expect(await problemsOf(world, 0)).toBe('');
    const closed = world.servers[0]!.server!.close();
    expect(await problemsOf(world, 0)).toBe('the rooms are stopping');
    await world.result(closed);
  });

  it('names a partition whose log has failed, until it is open again', async () => {
    const { world } = await startTestWorld({ inBrokers: true, servers: 0 });
    const { disk } = world.brokers[0]!;
    const ann = await WirePage.open(world, 'ann');
    disk.limit(0);
    const sequence = ann.write(room, 'messages', 'x'.repeat(10_000));
    await world.wait(5000);
    expect(await problemsOf(world, 0)).toMatch(/messages-\d has no leader/);
    disk.removeLimit();
    await ann.answer(sequence);
    await world.wait(1000);
    expect(await problemsOf(world, 0)).toBe('');
  });

  it('needs enough replicas, and a majority', async () => {
    // With peers each server checks only its own partitions.
    const { world, bus } = await startTestWorld({
      brokers: 3,
      inBrokers: true,
      sharesPartitions: false,
    });
    const checks = world.brokers.slice(0, 2).map((node) => new WriteCheck(node.broker!));
    const ofBrokers = (): string => checks.flatMap((check) => check.ofPartitions()).join('\n');
    world.brokers[2]!.kill();
    await world.wait(30_000);
    expect([await problemsOf(world, 0), await problemsOf(world, 3), ofBrokers()]).toEqual([
      '',
      '',
      '',
    ]);
    const demand = async (count: number): Promise<void> => {
      await world.result(
        bus.admin.alterConfig({ topic: 'tasks' }, { 'min.insync.replicas': String(count) }),
      );
      await world.wait(2000);
    };
    await demand(3);
    for (const problems of [await problemsOf(world, 0), await problemsOf(world, 3), ofBrokers()])
      expect(problems).toContain('tasks-0 has 2 of the 3 replicas in sync');
    await demand(2);
    expect(await problemsOf(world, 3)).toBe('');
    world.brokers[1]!.kill();
    await world.wait(10_000);
    expect(await problemsOf(world, 0)).toContain('the cluster cannot store records');
    expect(await problemsOf(world, 3)).toContain('the cluster cannot store records');
    expect(checks[0]!.ofPartitions()).toContain('the cluster has no controller');
  });
});

describe("an app's activity", () => {
  it.each([true, false])(
    'counts each query and write once, and lists the first 100 (with peers: %s)',
    async (sharesPartitions) => {
      const { world, rules, bus } = await startTestWorld({ servers: 2, sharesPartitions });
      const operator = new RoomOperator(bus.cluster, 'app');
      rules.write = (_, { value }) => (value === 'hangs' ? new Promise(() => {}) : refuse('spam'));
      const row = { key: 'a', value: 1 };
      await world.result(world.servers[0]!.server!.room('team/59').publish('tasks', row));
      for (const [server, user] of ['ann', 'bob'].entries()) {
        const page = await WirePage.open(world, user, { server });
        for (const number of numbers(60)) await page.follow(`team/${number}`, 'tasks');
        await page.answer(page.write(room, 'messages', 1));
        page.write(room, 'messages', 'hangs');
      }
      await world.wait(1000);
      const all = await world.result(operator.activity());
      expect(all).toMatchObject({ queryCount: 120, waitingCount: 2, refusalCount: 2 });
      expect(all.queries).toHaveLength(100);
      expect(all.queries.slice(0, 2).map((it) => it.room)).toEqual(['team/59', 'team/59']);
      expect(await world.result(operator.activity({ room, user: 'bob' }))).toMatchObject({
        queries: [{ room, user: 'bob', reads: [{ table: 'tasks', result: 'all rows' }] }],
        waitingWrites: [{ user: 'bob' }],
        refusals: [{ user: 'bob', reason: 'spam' }],
      });
    },
  );
});
