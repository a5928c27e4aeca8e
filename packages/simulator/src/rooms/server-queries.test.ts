/** Tests the queries of mutations, of server code and of `preload`, with real servers in virtual time. */
import { defineApp, mutation, preloadedQuery, table, topic } from '@odradek/rooms/strict';
import type { App, Mutation, Preloaded } from '@odradek/rooms';
import { describe, expect, it } from 'vitest';
import { ClientPage } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

interface Order {
  readonly owner: string;
  readonly day: number;
  readonly price?: number;
}

const name = 'firm/1';
const indexes = { byDay: ['day'], byOwner: ['owner', 'day'], byPrice: ['price'] } as const;
const work = topic<Order>('work', { keep: 'latest', indexes });
const parts = table<{ left: number }>(work, 'parts', { indexes: { byLeft: ['left'] } });
const ann = { id: 'ann' };

const appWith = (mutations: Mutation[] = [], topics = { work, parts }): App =>
  defineApp({
    topics,
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'firm/:id': {
        read: ({ id }) => id !== 'eve',
        view: { work: ({ id }, { value }) => value.owner === id && { except: ['price'] } },
        mutations,
      },
      open: { read: () => true },
    },
    limits: { user: { recordsPerSecond: 1, scannedRowsPerSecond: 20 } },
  });

async function start(app = appWith(), servers = 1) {
  // Some tests need two servers that write to the same room.
  const world = await startBoard(app, {
    servers,
    sharesPartitions: false,
    stores: { memoryBytes: 2 ** 17 },
  });
  const room = (server = 0, of = name) => world.servers[server]!.server!.room(of);
  const put = (day: number) =>
    room().publish('work', {
      key: `o${day}`,
      value: { owner: day % 2 ? 'bob' : 'ann', day, price: 900 + day },
    });
  return {
    ...{ world, room },
    fill: (count: number) => world.result(Promise.all(numbers(count).map(put))),
    keysOf: async (rows: Promise<{ key: string }[]>) =>
      (await world.result(rows)).map(({ key }) => key).join(),
    async deploy(next: App, server = 0) {
      const node = world.servers[server]!;
      node.kill();
      node.app = next;
      node.start();
      await world.until(() => node.isReady);
    },
  };
}

describe('server code', () => {
  it('gets all rows, or those that a user sees', async () => {
    const { world, room, fill, keysOf } = await start();
    await fill(300);
    await world.result(room().publish(parts, { key: 'bolt', value: { left: 3 } }));
    const newest = { index: 'byDay', order: 'desc', limit: 2 } as const;
    expect(await keysOf(room().query(work, newest))).toBe('o299,o298');
    expect(await keysOf(room().query(parts))).toBe('bolt');
    expect(await keysOf(room().query(work, { key: { in: ['o7', 'bolt'] } }))).toBe('o7');
    const seen = await world.result(room().query(work, { ...newest, user: ann }));
    expect(seen.map(({ value }) => value)).toEqual(
      [298, 296].map((day) => ({ owner: 'ann', day })),
    );
    const filters = [{}, { index: 'byPrice' }, { user: ann }, { index: 'byPrice', user: ann }];
    const counts = Promise.all(filters.map((filter) => room().count(work, filter)));
    expect(await world.result(counts)).toEqual([300, 300, 150, 0]);

    await expect(keysOf(room().query(work, { user: { id: 'eve' } }))).rejects.toThrow('NotAllowed');
    await expect(room().count(work, { user: undefined as never })).rejects.toThrow('`user` must');
    await expect(room().query(work, { index: 'other' })).rejects.toThrow('no index other');
  });

  it('scans for a user at the rate of that user', async () => {
    const { world, room, fill } = await start();
    await fill(600);
    const counts: number[] = [];
    for (const filter of [{ user: ann }, {}])
      void room()
        .count(work, filter)
        .then((count) => counts.push(count));
    await world.wait(10_000);
    expect(counts).toEqual([600]);
    await world.until(() => counts.includes(300));
  });

  it('preloads only what the user sees, in a form that is safe in HTML', async () => {
    const { world, room, fill } = await start();
    await fill(6);
    for (const of of [name, 'open'])
      await world.result(room(0, of).publish(parts, { key: 'bolt', value: { left: 3 } }));
    const query = { index: 'byOwner', where: { owner: { gt: '</script>' } }, limit: 2 };
    const some = await world.result(room().preload(work, { user: ann, query }));
    expect(JSON.stringify(some)).not.toMatch(/bob|price|</);
    expect(preloadedQuery(undefined, work, some, query).getSnapshot()).toMatchObject({
      rows: [{ key: 'o0' }, { key: 'o2' }],
      hasMore: true,
    });
    const keysIn = async (preloaded: Promise<Preloaded>) =>
      (await world.result(preloaded)).records.map((record) => record[3]);
    expect(await keysIn(room().preload(work, { user: ann }))).toEqual(['o0', 'o2', 'o4', null]);
    expect(await keysIn(room().preload(parts, { user: ann }))).toEqual(['%1fparts%1fbolt', null]);
    expect(await keysIn(room(0, 'open').preload(work, { user: ann }))).toEqual([]);
  });

  it('waits for a new index, as a mutation does, while writes go on', async () => {
    const plain = topic<Order>('work', { keep: 'latest' });
    const { world, room, fill, deploy } = await start(
      appWith([], { work: plain, parts: table(plain, 'parts') }),
    );
    await fill(5000);
    await deploy(appWith());
    const filter = { index: 'byOwner', where: { owner: 'ann' } };
    const counting = mutation('counting', { topic: work, run: (tx) => tx.count(filter) });
    let isAnswered = false;
    const counted = room()
      .count(work, filter)
      .finally(() => (isAnswered = true));
    const called = room().mutate(counting, undefined, { idempotencyKey: 'one' });
    await world.result(room().publish(work, { key: 'o0', value: null }));
    expect(isAnswered).toBe(false);
    expect(await world.result(counted)).toBe(2499);
    expect((await world.result(called)).value).toBe(2499);
  });
});

describe('a query in a mutation', () => {
  const ofAnn = { index: 'byOwner', where: { owner: 'ann' } };

  it.each([
    ['enters its window', 'query', 'new', { owner: 'ann', day: 1 }, ['o0,o2', 'o0,new']],
    ['leaves its window', 'query', 'o0', { owner: 'bob', day: 0 }, ['o0,o2', 'o2,o4']],
    ['is behind its window', 'query', 'new', { owner: 'ann', day: 3 }, ['o0,o2']],
    ['is in another range', 'query', 'new', { owner: 'abe', day: 1 }, ['o0,o2']],
    ['enters its count', 'count', 'new', { owner: 'ann', day: 9 }, [3, 4]],
    ['leaves its count', 'count', 'o4', null, [3, 2]],
  ])("is right if another server's row %s", async (_, kind, key, value, expected) => {
    const runs: unknown[] = [];
    let proceed!: () => void;
    const written = new Promise<void>((resolve) => (proceed = resolve));
    const slow = mutation('slow', {
      topic: work,
      async run(tx) {
        if (kind === 'count') runs.push(await tx.count(ofAnn));
        else runs.push([...(await tx.query({ ...ofAnn, limit: 2 })).keys()].join());
        await written;
        await tx.table(parts).set('bolt', { left: runs.length });
      },
    });
    const { world, room, fill } = await start(appWith([slow]), 2);
    await fill(6);
    const called = room().mutate(slow, undefined);
    await world.until(() => runs.length > 0);
    await world.result(room(1).publish(work, { key, value }));
    proceed();
    await world.result(called);
    expect(runs).toEqual(expected);
  });

  it('has no answer on a server that cannot read all rows of the table', async () => {
    const { world, room, deploy } = await start(appWith(), 2);
    await deploy(
      appWith([], { work, parts: table(work, 'parts', { version: 2, migrate: { 2: {} } }) }),
      1,
    );
    await world.result(room(1).publish('work/parts', { key: 'bolt', value: { left: 1 } }));
    await world.result(room().count(parts));
    const counted = (of: Mutation['topic'], index: string) =>
      world.result(
        room().mutate(mutation('m', { topic: of, run: (tx) => tx.count({ index }) }), undefined),
      );
    await expect(counted(parts, 'byLeft')).rejects.toThrow('work/parts has version 1');
    expect((await counted(work, 'byDay')).value).toBe(0);
  });

  it("is charged to the caller's rate", async () => {
    const listing = mutation('listing', {
      topic: work,
      run: async (tx) => (await tx.query({ index: 'byDay' }), tx.timestampMs),
    });
    const { world, fill } = await start(appWith([listing]));
    await fill(480);
    const page = new ClientPage(world, 'ann');
    const room = page.front().room(name);
    await page.lead();
    const ranAtMs = async (): Promise<number> => {
      const call = await world.result(room.mutate(listing));
      return ((await world.result(call.settled())) as { value: number }).value;
    };
    const firstMs = await ranAtMs();
    expect((await ranAtMs()) - firstMs).toBeGreaterThan(20_000);
  });
});
