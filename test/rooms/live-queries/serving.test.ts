/** Tests what the server sends for live queries, and what they cost. */
import { Admin } from '@odradek/client';
import { partitionOfRoom } from '@odradek/rooms/records';
import { DamagedStore } from '@odradek/rooms/store';
import type { FromServer } from '@odradek/rooms/wire';
import { WirePage, backUp, startBoard, startClient } from '@odradek/simulator/testing/rooms';
import { defineApp, topic } from '@odradek/rooms/strict';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { Desk, HEAD, ROOM, nameFor, tickets, type Question } from './desk.ts';
import { StrictPage, digestOf } from './strict-page.ts';

const WINDOW: Question = { of: 'tickets', index: 'n', limit: 3 };
const COUNT: Question = { ...WINDOW, limit: 0 };
const TABLE: Question = { of: 'tickets' };
const ALL = [WINDOW, COUNT, TABLE].flatMap((it): Question[] => [it, { ...it, of: 'notes' }]);
const NOTHING = { types: [], keys: [] };

/** Ann has the even tickets. */
async function start(...options: Parameters<typeof Desk.start>): Promise<Desk> {
  const desk = await Desk.start(...options);
  await desk.fill('tickets', 20, (n) => ({ owner: n % 2 ? 'bob' : 'ann', price: n }));
  await desk.fill('notes', 5);
  return desk;
}

async function ask(
  { world }: Desk,
  page: WirePage,
  request: Parameters<WirePage['request']>[0],
): Promise<FromServer> {
  const id = page.request(request);
  const find = () => page.messages.find((it) => 'id' in it && it.id === id);
  await world.until(() => find() !== undefined);
  return find()!;
}

it('refuses names that are malformed, and lets a page wait for what a newer server may have', async () => {
  const desk = await start();
  const { wire } = await StrictPage.open(desk, 'ann');
  const malformed = [
    ...[
      '[',
      'null',
      '"abcd"',
      '[]',
      '[0,[],0,1]',
      '["a/b",[],0,1]',
      '["","n",0,1]',
      '["",[1],0,1]',
      '["",[],2,1]',
    ],
    ...[
      '-1',
      '1.5',
      '10001',
      '"1"',
      'null,["3"]',
      '1,[1]',
      '1,"ab"',
      '1,["b","a"]',
      '1,["b"],["a"]',
      '1,["a"],["a"]',
    ].map((rest) => `["",[],0,${rest}]`),
    '["notes",["n"],0,null,[""]]',
    JSON.stringify(['', [], 0, 1, ...Array.from({ length: 1001 }, (_, at) => [`${1000 + at}`])]),
  ];
  const names = {
    InvalidRequest: [...malformed.map((it) => HEAD + it), 'chat?'],
    Unavailable: [`${HEAD}["other",[],0,1]`, `${HEAD}["",["owner"],0,1]`],
    UnknownTopic: ['other?', 'tickets/notes'],
  };
  for (const [errorName, topics] of Object.entries(names))
    for (const name of topics)
      expect([
        name,
        await ask(desk, wire, { type: 'follow', room: ROOM, topic: name }),
      ]).toMatchObject([name, { errorName }]);
});

describe('a live query', () => {
  it('begins in an empty log, and fills up again with one row', async () => {
    const desk = await Desk.start();
    const page = await StrictPage.open(desk, 'boss', WINDOW, COUNT);
    await desk.fill('tickets', 10);
    await page.expectRight();
    await desk.put('tickets', 'k1', null);
    expect((await page.expectRight()).keys.sort()).toEqual(['k1', 'k3']);
  });

  it.each([WINDOW, { ...WINDOW, limit: 400 }, TABLE])(
    'gets only differences after a reconnect: %j',
    async (question) => {
      const desk = await Desk.start();
      await desk.fill('tickets', 300, () => ({ owner: 'ann' }));
      const page = await StrictPage.open(desk, 'ann', question);
      page.disconnect();
      await page.connect();
      const { types, keys } = await page.expectRight();
      expect([types.filter((it) => it !== 'records'), keys]).toEqual([
        ['joined', 'live', 'live'],
        [],
      ]);
      page.disconnect();
      await desk.put('tickets', 'k1', { n: 1, owner: 'bob' });
      await desk.put('tickets', 'new', { n: 1, owner: 'ann' });
      await page.connect();
      expect((await page.expectRight()).keys).toEqual(['new']);
    },
  );

  it('tells an own write by the head, also if it touches nothing', async () => {
    const desk = await start();
    const page = await StrictPage.open(desk, 'ann', WINDOW);
    const sequence = page.wire.write(ROOM, 'tickets', { n: 0, owner: 'bob' }, { key: 'given' });
    await desk.world.wait(500);
    expect(page.frames.filter(({ type }) => type === 'records')).toEqual([
      { type: 'records', id: page.head.id, ownSequence: sequence, highMs: expect.any(Number) },
    ]);
  });

  it.each(['ends', 'is abandoned'])('waits until the round of a bridge %s', async (how) => {
    const desk = await start();
    const page = await StrictPage.open(desk, 'boss', COUNT);
    const log = desk.server.bridgePort().logOf('db');
    const write = (position: number, hasMore: boolean): Promise<unknown> => {
      const row = {
        key: `new${position}`,
        value: Buffer.from('{"n":1}'),
        version: 1,
        author: null,
      };
      return desk.world.result(
        log.write(ROOM, 'tickets', [
          { ...row, position, transaction: '1', isOfTable: true, hasMore },
        ]),
      );
    };
    await write(1, true);
    const late = page.add(WINDOW);
    await desk.world.wait(1000);
    expect([page.copies[1]!.shown, late.isLive]).toEqual([{ '': 20 }, false]);
    await write(2, how !== 'ends');
    await desk.world.wait(how === 'ends' ? 100 : 12_000);
    expect([page.copies[1]!.shown, late.isLive]).toEqual([{ '': 22 }, true]);
  });

  it('follows the deletion of its room, also after an absence', async () => {
    const desk = await start();
    const [here, away] = [
      await StrictPage.open(desk, 'ann', ...ALL),
      await StrictPage.open(desk, 'ann', ...ALL),
    ];
    away.disconnect();
    await desk.world.result(desk.server.room(ROOM).delete());
    desk.history.length = 0;
    await desk.put('notes', 'new', { n: 1 });
    await away.connect();
    for (const page of [here, away]) {
      await page.expectRight();
      expect(page.wire.all('reset').map(({ cause }) => cause)).toEqual(
        page.copies.map(() => 'deleted'),
      );
    }
  });

  it('loses the rows that retention takes', async () => {
    const desk = await start();
    const page = await StrictPage.open(desk, 'ann', ...ALL);
    const { world, history } = desk;
    const { cluster } = startClient(world.environment, 'admin', 'admin');
    const admin = new Admin(cluster);
    const { topics } = await world.result(cluster.metadata({ topics: ['tickets'] }));
    const partition = partitionOfRoom(ROOM, topics[0]!.partitions.length);
    history.splice(0, 22);
    await world.result(
      admin.alterConfig({ topic: 'tickets' }, { 'cleanup.policy': 'compact,delete' }),
    );
    await world.result(
      admin.deleteRecords([{ topic: 'tickets', partition, offset: history[0]!.offset }]),
    );
    await desk.put('notes', 'new', { n: 9 });
    await page.expectRight();
  });

  it.each([0, 10])(
    'is repaired after a restore and %i new writes, from a rebuilt store',
    async (count) => {
      const desk = await start();
      const restore = await backUp(desk.world);
      const { length } = desk.history;
      for (const of of ['tickets', 'notes'] as const) {
        await desk.put(of, 'k0', null);
        await desk.put(of, 'lost', { n: 1, owner: 'ann' });
      }
      const page = await StrictPage.open(desk, 'ann', ...ALL);
      await restore();
      desk.history.length = length;
      for (let n = 0; n < count; n++) await desk.put('tickets', 'other', { n });
      await page.connect();
      expect(new Set((await page.expectRight()).keys)).toEqual(new Set(['k0']));
    },
  );

  it('goes on after it has met a damaged store', async () => {
    const desk = await start({}, { stores: { memoryBytes: 1024 } });
    const page = await StrictPage.open(desk, 'ann', ...ALL);
    for (const [name, table] of desk.world.servers[0]!.store.tables)
      if (name.startsWith('tickets-'))
        vi.spyOn(table, 'scan').mockImplementationOnce(() => {
          throw new DamagedStore('a wrong checksum');
        });
    await desk.put('tickets', 'k0', null);
    await desk.world.until(() => page.wire.isClosed);
    page.faults.length = 0;
    await page.connect();
    await page.expectRight();
  });

  it('skips for a slow page what has changed again meanwhile', async () => {
    const desk = await start();
    const page = await StrictPage.open(desk, 'boss', WINDOW, COUNT, TABLE);
    page.wire.connection.pause();
    for (let n = 0; n < 100; n++)
      await desk.put('tickets', `k${n % 5}`, { n: -n, pad: 'x'.repeat(30_000) });
    await desk.put('tickets', 'k9', null);
    page.wire.connection.resume();
    expect((await page.expectRight()).keys.length).toBeLessThan(60);
  });
});

describe('a view', () => {
  it('lets no frame tell of hidden rows, and no index of hidden fields', async () => {
    const desk = await start();
    const byPrice = [WINDOW, COUNT].map((it): Question => ({ ...it, index: 'price' }));
    const page = await StrictPage.open(desk, 'ann', ...ALL, ...byPrice, { ...WINDOW, limit: 10 });
    await desk.put('tickets', 'k1', null);
    await desk.put('tickets', 'k3', { n: 0, owner: 'bob', price: 1 });
    await desk.put('tickets', 'new', { n: 99 });
    expect(await page.expectRight()).toEqual(NOTHING);
  });

  it('takes a row away just as a deletion does', async () => {
    const desk = await start();
    const page = await StrictPage.open(desk, 'ann', ...ALL);
    await desk.put('tickets', 'k0', null);
    const { types } = await page.expectRight();
    await desk.world.wait(10_000);
    await desk.put('tickets', 'k2', { n: 2, owner: 'bob' });
    expect((await page.expectRight()).types).toEqual(types);
    expect(types).toContain('hidden');
  });

  it.each(['a recheck', 'a token', 'the interval'])(
    'is evaluated again after %s',
    async (cause) => {
      const desk = await start(cause === 'the interval' ? { recheckIntervalMs: 5000 } : {});
      const page = await StrictPage.open(desk, 'ann', ...ALL);
      const again = async (token: string): ReturnType<StrictPage['expectRight']> => {
        if (cause === 'a token') page.wire.send({ type: 'token', token });
        if (cause === 'a recheck') await desk.world.result(desk.server.recheck({ user: 'ann' }));
        await desk.world.wait(10_000);
        return page.expectRight();
      };
      expect(await again('ann 1')).toEqual({
        types: cause === 'a recheck' ? ['hidden'] : [],
        keys: [],
      });
      desk.bosses.add('ann');
      await again('ann 2');
      desk.bosses.delete('ann');
      expect((await again('ann 3')).types).toContain('hidden');
    },
  );

  it('holds for the check of a stored copy', async () => {
    const desk = await start();
    const { wire, copies } = await StrictPage.open(desk, 'ann', ...ALL);
    await desk.put('tickets', 'k1', null);
    for (const { question, position, draft } of copies
      .slice(1)
      .filter((it) => it.question!.limit !== 0)) {
      const check = {
        type: 'check',
        room: ROOM,
        topic: nameFor(question!),
        after: position!,
      } as const;
      const digest = digestOf(draft.values());
      expect(await ask(desk, wire, { ...check, views: true })).toMatchObject({
        verdict: 'valid',
        digest,
      });
      expect(await ask(desk, wire, check)).toMatchObject({
        verdict: question!.of === 'notes' ? 'valid' : 'deleted',
      });
    }
  });

  it('keeps the deletions of others out of a review', async () => {
    const desk = await start();
    const { wire } = await StrictPage.open(desk, 'ann');
    const own = await wire.answer(
      wire.write(ROOM, 'tickets', { n: 1, owner: 'ann' }, { key: 'own' }),
    );
    await desk.world.result(
      Promise.all(Array.from({ length: 250 }, (_, n) => desk.write('tickets', `x${n}`, null))),
    );
    await desk.put('tickets', 'own', null);
    await desk.put('notes', 'last', { n: 1 });
    const review = { type: 'review', room: ROOM, topic: 'tickets', from: 0 } as const;
    const answer = await ask(desk, wire, review);
    const position = { offset: desk.history.at(-1)!.offset };
    expect(answer).toMatchObject({ gone: [Reflect.get(own, 'offset')], hasMore: false, position });
    expect(
      await ask(desk, wire, { ...review, after: Reflect.get(answer, 'position') }),
    ).toMatchObject({ gone: [] });
  });

  it('names no erased author, and the copies stay valid', async () => {
    const desk = await start();
    const page = await StrictPage.open(desk, 'ann', TABLE);
    await desk.world.result(
      desk.server.room(ROOM).publish(tickets, { key: 'x', value: { n: 1 }, author: 'eve' }),
    );
    await desk.world.result(
      desk.server.eraseAuthor('eve', { rows: { tickets: 'erase', 'tickets/notes': 'erase' } }),
    );
    expect((await page.expectRight()).keys).toEqual([]);
    const { id, position } = page.copies[1]!;
    expect(page.wire.records(id).filter(({ author }) => author)).toEqual([]);
    expect(
      await ask(desk, page.wire, {
        type: 'check',
        room: ROOM,
        topic: 'tickets',
        after: position!,
        views: true,
      }),
    ).toMatchObject({ verdict: 'valid' });
  });

  it('of a newer version is not passed by on a server that lacks the table', async () => {
    const desk = await Desk.start({}, { servers: 2 });
    const older = desk.world.servers[1]!;
    older.kill();
    older.app = defineApp({
      topics: { tickets: topic('tickets', { keep: 'latest' }) },
      authenticate: () => ({ id: 'ann' }),
      rooms: { 'desk/:id': { read: () => true } },
    });
    older.start();
    await desk.world.until(() => older.isReady);
    const page = await WirePage.open(desk.world, 'ann', { server: 1 });
    const early = await page.follow(ROOM, 'tickets');
    await desk.put('notes', 'note', { n: 1 });
    await desk.put('tickets', 'ticket', { n: 1 });
    for (const id of [early, await page.follow(ROOM, 'tickets')])
      expect(page.records(id).map(({ key }) => key)).toEqual(['ticket']);
  });
});

describe('the limits', () => {
  const SLOW = { user: { scannedRowsPerSecond: 40 } };

  it('slow a long scan, which ends under writes and holds up nobody', async () => {
    const desk = await Desk.start(SLOW);
    await desk.fill('tickets', 800);
    const [page, other] = [
      await StrictPage.open(desk, 'boss', WINDOW),
      await StrictPage.open(desk, 'ann'),
    ];
    const count = page.add(COUNT);
    await desk.world.wait(3000);
    const short = [page.add({ ...WINDOW, from: 50 }), other.add({ ...COUNT, from: 600 })];
    await desk.put('tickets', 'k0', null);
    expect([count, ...short].map(({ isLive }) => isLive)).toEqual([false, true, true]);
    expect(page.copies[1]!.shown).toEqual(desk.answer(WINDOW, 'boss'));
    for (let n = 0; n < 200 && !count.isLive; n++)
      await desk.put('tickets', `k${700 - 3 * n}`, n % 3 ? { n: 100 + 7 * n } : null);
    expect(count.isLive).toBe(true);
    await page.expectRight();

    await desk.world.result(desk.server.recheck({ user: 'boss' }));
    await desk.put('tickets', 'k1', null);
    expect([count.isLive, page.copies[1]!.shown]).toEqual([false, desk.answer(WINDOW, 'boss')]);
    await page.expectRight();
  });

  it('charge a small table by its own size, and tell the total only without a view', async () => {
    const desk = await start(SLOW);
    await desk.fill('notes', 1000);
    const page = await StrictPage.open(desk, 'ann');
    const small = page.add(TABLE);
    await desk.world.wait(100);
    expect(small.isLive).toBe(true);
    page.disconnect();
    await desk.put('tickets', 'k0', null);
    await page.connect();
    await desk.world.wait(200);
    expect(small.isLive).toBe(true);
    page.add({ of: 'notes' });
    await desk.world.wait(1000);
    expect(page.frames.flatMap((it) => ('total' in it ? it.total : []))).toEqual([1000]);
    await page.expectRight();
  });

  it('count the rows of windows as memory, until they end', async () => {
    const desk = await Desk.start({ user: { memoryBytes: 100_000 } });
    await desk.fill('tickets', 400);
    const { wire } = await StrictPage.open(desk, 'boss', TABLE);
    const follow = () =>
      ask(desk, wire, { type: 'follow', room: ROOM, topic: nameFor({ ...WINDOW, limit: 100 }) });
    for (let round = 0; round < 10; round++) {
      const first = await follow();
      expect([first, await follow()]).toMatchObject([
        { type: 'live' },
        { errorName: 'TooManyRequests' },
      ]);
      wire.send({ type: 'cancel', id: Reflect.get(first, 'id') });
    }
  });

  it('end the table of a slow page before its changed keys outgrow the account', async () => {
    const desk = await Desk.start({ user: { memoryBytes: 50_000 } });
    await desk.fill('tickets', 300);
    const page = await StrictPage.open(desk, 'boss', TABLE);
    page.wire.connection.pause();
    await desk.fill('tickets', 10, () => ({ pad: 'x'.repeat(100_000) }));
    await desk.fill('tickets', 300);
    page.wire.connection.resume();
    await desk.world.until(() => page.faults.length > 0);
    expect(page.faults.splice(0)).toEqual([expect.stringContaining('Unavailable')]);
    page.disconnect();
    await page.connect();
    await page.expectRight();
  });

  it('let a write reach only the queries that it touches, and count nothing again', async () => {
    const desk = await start();
    await desk.fill('tickets', 200);
    const windows = Array.from({ length: 150 }, (_, from) => ({ ...WINDOW, from }));
    const page = await StrictPage.open(desk, 'boss', COUNT, ...windows);
    desk.viewCalls = 0;
    await desk.put('tickets', 'new', { n: 180 });
    expect([desk.viewCalls, (await page.expectRight()).keys]).toEqual([1, []]);
  });
});

it('warns of an index over a field that the schema lacks', async () => {
  const value = z.object({ name: z.string().optional() });
  const indexes = { right: ['name'], wrong: ['nmae'] } as never;
  const topics = { people: topic('people', { keep: 'latest', value, indexes }) };
  const world = await startBoard(
    defineApp({ topics, authenticate: () => undefined, rooms: { all: { read: () => true } } }),
  );
  const lines = world.trace
    .lastLines(world.servers[0]!.machine, 500)
    .map((it) => JSON.stringify(it));
  expect(lines.filter((it) => it.includes('an index has'))).toEqual([
    expect.stringContaining('nmae'),
  ]);
});
