/** Tests that the writes of pages are judged by the rules, and take effect once and in order, on any number of servers. */
import { refuse } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { messages, numbers, startTestWorld } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team/1';

describe('writes to a room', () => {
  it('never replace the same row twice, although three servers accept them', async () => {
    const { world, rules } = await startTestWorld({ brokers: 3, servers: 3 });
    rules.write = (_, { value, previous }) =>
      value === Number(previous?.value ?? 0) + 1 || refuse('outdated');
    const pages = [];
    for (const n of numbers(6))
      pages.push(await WirePage.open(world, `user${n}`, { server: n % 3 }));
    for (const value of numbers(30, 1)) {
      const sequences = pages.map((page) => page.write(ROOM, 'tasks', value, { key: 'counter' }));
      const answers = [];
      for (const [at, page] of pages.entries()) answers.push(await page.answer(sequences[at]!));
      expect(answers.filter(({ type }) => type === 'written')).toHaveLength(1);
    }
  });

  it('keep the fields that others have changed, and the text of all other fields', async () => {
    const { world, bus } = await startTestWorld({ servers: 2 });
    const row = new TextEncoder().encode(
      '{"big":12345678901234567890,"done":false,"text":"a","old":1}',
    );
    await world.result(
      bus.producer.send('tasks', { key: new TextEncoder().encode(`${ROOM}|t`), value: row }),
    );
    const [ann, bob] = [
      await WirePage.open(world, 'ann'),
      await WirePage.open(world, 'bob', { server: 1 }),
    ];
    const first = ann.write(ROOM, 'tasks', { done: true }, { key: 't', removed: [] });
    const second = bob.write(ROOM, 'tasks', { text: 'b' }, { key: 't', removed: ['old'] });
    expect([await ann.answer(first), await bob.answer(second)]).toMatchObject([
      { type: 'written' },
      { type: 'written' },
    ]);
    const consumer = bus.newConsumer();
    await world.result(consumer.assign([{ topic: 'tasks', partition: 0 }]));
    consumer.seek({ topic: 'tasks', partition: 0 }, 2);
    const [record] = (await world.result(consumer.poll()))!.records;
    expect(new TextDecoder().decode(record!.value!)).toBe(
      '{"big":12345678901234567890,"done":true,"text":"b"}',
    );
    expect(
      await ann.answer(ann.write(ROOM, 'tasks', {}, { key: 'missing', removed: [] })),
    ).toMatchObject({ errorName: 'RowMissing' });
  });

  it('see a row that another server has just accepted', async () => {
    const { world } = await startTestWorld({ servers: 2 });
    const [first, second] = [
      await WirePage.open(world, 'ann'),
      await WirePage.open(world, 'ann', { server: 1 }),
    ];
    world.network.link('b1', 's2').latencyMs = 300;
    await first.answer(first.write(ROOM, 'tasks', { a: 1 }, { key: 't' }));
    expect(
      await second.answer(second.write(ROOM, 'tasks', { b: 2 }, { key: 't', removed: [] })),
    ).toMatchObject({ type: 'written' });
  });

  it.each(['before it has read them', 'while its rule runs', 'while its batch is on the way'])(
    'are written once if they are repeated elsewhere, and the first server stalls %s',
    async (moment) => {
      // Two servers have to judge the same write. relay.test.ts has the races of peers.
      const { world, rules } = await startTestWorld({ servers: 2, sharesPartitions: false });
      const first = await WirePage.open(world, 'ann', { writer: 'outbox' });
      const id = await first.follow(ROOM, 'messages');
      await first.answer(first.write(ROOM, 'messages', 0, { sequence: 10 }));
      if (moment === 'before it has read them')
        world.network.link(first.machine, 's1').latencyMs = 3000;
      else if (moment === 'while its rule runs')
        rules.write = () => world.scheduler.sleep(3000).then(() => true);
      else world.network.link('s1', 'b1').latencyMs = 3000;
      for (const n of [1, 2, 3]) first.write(ROOM, 'messages', n, { sequence: 10 + n });
      await world.wait(100);
      rules.write = () => true;
      const second = await WirePage.open(world, 'ann', { server: 1, writer: 'outbox' });
      for (const n of [0, 1, 2, 3])
        second.write(ROOM, 'messages', n, { sequence: 10 + n, isRepeated: true });
      await second.answer(second.write(ROOM, 'messages', 4, { sequence: 14 }));
      await world.wait(30_000);
      expect(first.values(id)).toEqual([0, 1, 2, 3, 4]);
      for (const sequence of [10, 11, 12, 13])
        expect(first.answerTo(sequence)).toEqual(second.answerTo(sequence));
    },
  );

  it('stay refused, although a stalled server has allowed them', async () => {
    // Two servers have to judge the same write.
    const { world, rules } = await startTestWorld({ servers: 2, sharesPartitions: false });
    const first = await WirePage.open(world, 'ann', { writer: 'outbox' });
    const id = await first.follow(ROOM, 'messages');
    await first.answer(first.write(ROOM, 'messages', 0));
    world.network.link('s1', 'b1').latencyMs = 3000;
    const sequence = first.write(ROOM, 'messages', 1);
    await world.wait(100);
    rules.write = () => refuse('too late');
    const second = await WirePage.open(world, 'ann', { server: 1, writer: 'outbox' });
    second.write(ROOM, 'messages', 1, { sequence, isRepeated: true });
    expect(await second.answer(sequence)).toMatchObject({ type: 'refused', reason: 'too late' });
    rules.write = () => true;
    expect(await first.answer(sequence)).toMatchObject({ type: 'refused' });
    expect(first.values(id)).toEqual([0]);
  });

  it('are not refused after a recheck if their batch is appended after all', async () => {
    const { world, rules } = await startTestWorld({ servers: 2 });
    const page = await WirePage.open(world, 'ann');
    await page.answer(page.write(ROOM, 'messages', 0));
    world.network.link('s1', 'b1').latencyMs = 3000;
    const sequence = page.write(ROOM, 'messages', 1);
    await world.wait(100);
    rules.write = () => false;
    await world.result(world.servers[1]!.server!.recheck());
    expect(await page.answer(sequence)).toMatchObject({ type: 'written' });
  });

  it('do not come behind later ones if their refusal was lost', async () => {
    const { world, rules } = await startTestWorld();
    const first = await WirePage.open(world, 'ann', { writer: 'outbox' });
    rules.write = (_, { value }) => value !== 1;
    first.write(ROOM, 'tasks', 1, { key: 't', sequence: 1 });
    await first.answer(first.write(ROOM, 'tasks', 2, { key: 't', sequence: 2 }));
    rules.write = () => true;
    const second = await WirePage.open(world, 'ann', { writer: 'outbox' });
    second.write(ROOM, 'tasks', 1, { key: 't', sequence: 1, isRepeated: true });
    expect(await second.answer(1)).toMatchObject({ type: 'refused' });
    expect(first.all('bye')).toMatchObject([{ errorName: 'Replaced' }]);
  });

  it.each([
    ['throws', () => Promise.reject(new Error('the database is down'))],
    ['hangs', () => new Promise<boolean>(() => {})],
  ])('wait while a rule %s, and other rooms and writers go on', async (_, fail) => {
    const { world, rules } = await startTestWorld();
    rules.write = (user, { room, value }) =>
      user === 'ann' && room === ROOM && value === 1 ? fail() : true;
    const [ann, bob] = [await WirePage.open(world, 'ann'), await WirePage.open(world, 'bob')];
    const id = await bob.follow(ROOM, 'tasks');
    const waiting = [1, 2].map((value) => ann.write(ROOM, 'tasks', value, { key: `t${value}` }));
    expect(await ann.answer(ann.write('team/2', 'tasks', 1, { key: 't1' }))).toMatchObject({
      type: 'written',
    });
    expect(await bob.answer(bob.write(ROOM, 'tasks', 0, { key: 't1' }))).toMatchObject({
      type: 'written',
    });
    await world.wait(120_000);
    expect(waiting.map((sequence) => ann.answerTo(sequence))).toEqual([undefined, undefined]);
    expect(ann.all('delayed')).toMatchObject([{ sequence: waiting[0], errorName: 'RuleFailed' }]);
    expect(JSON.stringify(ann.messages)).not.toContain('database');
    rules.write = () => true;
    await world.until(() => bob.records(id).length === 3);
    expect(bob.values(id)).toEqual([0, 1, 2]);
  });

  it.each([5000, 100_000])(
    'wait with a notice if the cluster has been away for %i ms',
    async (awayMs) => {
      const { world } = await startTestWorld();
      const page = await WirePage.open(world, 'ann');
      world.brokers[0]!.kill();
      await world.wait(awayMs);
      const sequence = page.write(ROOM, 'messages', 1);
      await world.wait(5000);
      expect(page.all('delayed')).toMatchObject([{ sequence, errorName: 'ClusterUnavailable' }]);
      world.brokers[0]!.start();
      expect(await page.answer(sequence)).toMatchObject({ type: 'written' });
    },
  );

  it('are refused without a rule, without the right to read, and if a rule returns something else than true', async () => {
    const { world, rules } = await startTestWorld({ limits: { recordBytes: 100 } });
    const page = await WirePage.open(world, 'ann');
    rules.banned.add('ann team/2');
    const attempt = (room: string, value: unknown = 1) =>
      page.answer(page.write(room, 'messages', value));
    expect(await attempt('news')).toMatchObject({ errorName: 'NotAllowed' });
    expect(await attempt('unknown')).toMatchObject({ errorName: 'NotAllowed' });
    expect(await attempt('team/2')).toMatchObject({
      errorName: 'NotAllowed',
      reason: 'not a member',
    });
    expect(await attempt(ROOM, 'x'.repeat(100))).toMatchObject({ errorName: 'RecordTooLarge' });
    expect(await attempt(ROOM, null)).toMatchObject({ errorName: 'InvalidRecord' });
    rules.write = () => 'not your task' as never;
    expect(await attempt(ROOM)).toMatchObject({ errorName: 'NotAllowed' });
  });

  it('count as several if they are large', async () => {
    const { world } = await startTestWorld({ limits: { user: { recordsPerSecond: 2 } } });
    const page = await WirePage.open(world, 'ann');
    for (const n of numbers(5)) page.write(ROOM, 'messages', [n, 'x'.repeat(160_000)]);
    await world.wait(5250);
    expect(page.all('written')).toHaveLength(3);
  });

  it('are slowed down to the rate of their user, over all connections', async () => {
    const { world } = await startTestWorld({ limits: { user: { recordsPerSecond: 2 } } });
    const pages = [await WirePage.open(world, 'ann'), await WirePage.open(world, 'ann')];
    const written = (): number => pages.flatMap((page) => page.all('written')).length;
    for (const page of pages) for (const n of numbers(30)) page.write(ROOM, 'messages', n);
    await world.wait(5250);
    expect(written()).toBe(20 + 10);
    expect(pages.flatMap((page) => page.all('delayed'))).toContainEqual(
      expect.objectContaining({ errorName: 'RateLimited' }),
    );
    await world.until(() => written() === 60);
  });

  it.each([1, 2])(
    'get their turn on a distant server, while %i near ones write without a pause',
    async (count) => {
      const { world } = await startTestWorld({ servers: 3 });
      for (const [from, to] of [
        ['s3', 'b1'],
        ['b1', 's3'],
      ] as const)
        world.network.link(from, to).latencyMs = 1;
      let isBusy = true;
      for (const node of world.servers.slice(0, count))
        for (const n of numbers(8))
          void (async () => {
            await world.scheduler.sleep(n / 3);
            for (; isBusy;) await node.server!.room(ROOM).publish(messages, { value: 0 });
          })();
      const page = await WirePage.open(world, 'ann', { server: 2 });
      for (const n of numbers(10)) {
        page.write(ROOM, 'messages', n);
        await world.until(() => page.all('written').length > n, 300);
      }
      isBusy = false;
      // The others have had their turns, too.
      expect(page.all('written').at(-1)!.offset - page.all('written')[0]!.offset).toBeGreaterThan(
        50,
      );
    },
  );

  it('go on after retention has removed all batches, and after the broker has forgotten the producer', async () => {
    const settings = {
      'producer.id.expiration.ms': '600000',
      'producer.id.expiration.check.interval.ms': '10000',
    };
    const { world, bus } = await startTestWorld({ settings });
    const [node] = world.servers;
    const publish = (value: number) =>
      world.result(node!.server!.room(ROOM).publish(messages, { value }));
    await publish(1);
    await publish(2);
    node!.kill();
    node!.store.lose();
    await world.result(
      bus.admin.deleteRecords(
        [0, 1].map((partition) => ({ topic: 'messages', partition, offset: -1 })),
      ),
    );
    node!.start();
    await publish(3);
    await world.wait(700_000);
    await publish(4);
    expect(await world.result(node!.server!.room(ROOM).read(messages))).toMatchObject([
      { value: 3 },
      { value: 4 },
    ]);
  });
});

describe('batches', () => {
  it('take the writes of several pages under load, but hold back no writer that waits for its answers', async () => {
    // The limits are those of a server without peers.
    const { world } = await startTestWorld({ sharesPartitions: false });
    const pages = [];
    for (const n of numbers(40)) pages.push(await WirePage.open(world, `user${n}`));
    const [reader] = pages as [WirePage];
    const id = await reader.follow(ROOM, 'messages');
    for (const page of pages) {
      page.write(ROOM, 'messages', 1);
      await world.wait(2);
    }
    await world.until(() => reader.records(id).length === 40);
    const timestamps = new Set(reader.records(id).map(({ timestampMs }) => timestampMs));
    expect(timestamps.size).toBeLessThanOrEqual(23);

    const room = world.servers[0]!.server!.room(ROOM);
    const startMs = world.scheduler.nowMs;
    for (const value of numbers(40)) await world.result(room.publish(messages, { value }));
    expect((world.scheduler.nowMs - startMs) / 40).toBeLessThan(3);
  });
});
