/** Tests that an object sleeps with open queries, and that they go on afterwards. */
import { count, defineApp, query, topic } from '@odradek/rooms/strict';
import { SeededRandom } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { AnyTopic } from '../../packages/rooms/src/app/rules.ts';
import { Desk, ROOM, TABLES, type Row, type TableName } from '../rooms/live-queries/desk.ts';
import { FamilyDesk } from '../rooms/live-queries/family-desk.ts';
import { modelOf, type Question } from '../rooms/model/questions.ts';
import { someOf } from '../rooms/model/refinements.ts';
import { VirtualObject } from './virtual-object.ts';

const NAMES = ['tickets', 'notes'] as const;

it.each([60_000, 3_600_000])('keeps queries and views through sleeps of %i ms', async (sleepMs) => {
  const desk = new Desk();
  const object = await VirtualObject.start({ app: desk.app() });
  async function put(of: TableName, key: string, value: Row | null): Promise<void> {
    const { offset } = await object.result(
      object.server.rooms.room(ROOM).publish(TABLES[of], { key, value }),
    );
    desk.history.push({ of, key, value, offset });
  }
  for (const of of NAMES)
    for (let n = 0; n < 8; n++)
      await put(of, `k${n}`, { n, price: n, owner: n % 2 ? 'bob' : 'ann' });
  const room = (await object.connect('ann')).room(ROOM);
  const stores = NAMES.map((of) => ({
    window: query(room, TABLES[of], { index: 'n', limit: 2 }),
    total: count(room, TABLES[of]),
    all: room.rows(TABLES[of]),
  }));
  for (const store of stores.flatMap((it) => Object.values(it))) store.subscribe(() => {});
  const byKey = (rows: Iterable<{ id: string; value: unknown }>): object =>
    Object.fromEntries(Array.from(rows, ({ id, value }) => [id, value]));

  async function expectRightAndSleep(): Promise<void> {
    await object.wait(1000);
    for (const [at, of] of NAMES.entries()) {
      const { window, total, all } = stores[at]!;
      const { rows, hasMore } = window.getSnapshot();
      expect({ ...byKey(rows), '': hasMore }).toEqual(
        desk.answer({ of, index: 'n', limit: 2 }, 'ann'),
      );
      expect({ '': total.getSnapshot().count }).toEqual(desk.answer({ of, limit: 0 }, 'ann'));
      expect(byKey(all.getSnapshot().rows.values())).toEqual(desk.answer({ of }, 'ann'));
    }
    await object.wait(sleepMs);
    expect(object.timers.size).toBe(0);
  }

  await expectRightAndSleep();
  const changes = [
    () => put('notes', 'k0', null),
    () => put('tickets', 'k1', null),
    () => put('tickets', 'k0', { n: 0, owner: 'bob' }),
    () => put('notes', 'new', { n: -1 }),
    () => (desk.bosses.add('ann'), object.result(object.server.rooms.recheck())),
    () => put('tickets', 'k2', { n: 50, owner: 'ann' }),
    () => (desk.bosses.delete('ann'), object.result(object.server.rooms.recheck())),
    () => (desk.bosses.add('ann'), put('tickets', 'last', { n: 99 })),
  ];
  for (const change of changes) {
    const { instances } = object;
    await change();
    expect(object.instances).toBe(instances + 1);
    await expectRightAndSleep();
  }
  expect([object.links.length, object.logged]).toEqual([1, []]);
});

it('shows and hides children when a parent changes during a sleep', async () => {
  const desk = new FamilyDesk();
  const object = await VirtualObject.start({ app: desk.app() });
  async function put(of: TableName, key: string, value: Row | null): Promise<void> {
    const { offset } = await object.result(
      object.server.rooms.room(ROOM).publish(TABLES[of], { key, value }),
    );
    desk.history.push({ of, key, value, offset });
  }
  await put('tickets', '1', { n: 0, owner: 'ann' });
  for (let n = 1; n < 7; n++) await put('notes', `k${n}`, { n, price: 1 + (n % 2) });
  const room = (await object.connect('ann')).room(ROOM);
  const window = query(room, TABLES.notes, { index: 'n', limit: 2 });
  const total = count(room, TABLES.notes);
  const all = room.rows(TABLES.notes);
  for (const store of [window, total, all]) store.subscribe(() => {});
  const keysOf = (limit?: number): string[] =>
    Object.keys(desk.answer({ of: 'notes', index: 'n', limit }, 'ann')).filter(Boolean);
  const changes: [string, Row | null][] = [
    ['2', { n: 0, owner: 'ann' }],
    ['1', { n: 2, owner: 'ann' }],
    ['2', { n: 0, owner: 'bob' }],
    ['1', null],
  ];
  for (const [key, value] of changes) {
    await object.wait(60_000);
    const { instances } = object;
    await put('tickets', key, value);
    await object.wait(1000);
    expect(object.instances).toBe(instances + 1);
    expect(window.getSnapshot().rows.map(({ id }) => id)).toEqual(keysOf(2));
    expect([...all.getSnapshot().rows.keys()].sort()).toEqual(keysOf());
    expect(total.getSnapshot().count).toBe(keysOf().length);
  }
  expect([object.links.length, object.logged]).toEqual([1, []]);
});

it('keeps filters, lists and starts right through sleeps, with a field that some rows hide', async () => {
  const indexes = { byLabel: ['labels[]', 'price'], byN: ['n'] } as const;
  const issues = topic('issues', {
    keep: 'latest',
    indexes,
    value: z.object({ n: z.number(), labels: z.array(z.string()), price: z.number().optional() }),
  });
  const { answerTo, windowOf } = modelOf(indexes);
  const LABELS = ['a', 'b', 'c'];
  // With these, the page is too large for an attachment.
  const UNUSED = Array.from({ length: 80 }, (_, at) => `${at}`.padEnd(200, '.'));
  const QUESTIONS: readonly Question[] = [
    { index: 'byLabel', where: { labels: { in: ['a', 'b', ...UNUSED] } }, order: 'desc' },
    { index: 'byLabel', where: { labels: 'c' }, filter: { NOT: { price: { gt: 1 } } } },
    { index: 'byN', filter: { labels: { has: 'a' } }, start: { key: 'k3', value: { n: 2 } } },
    { filter: { OR: [{ price: 1 }, { n: 0 }] } },
  ];

  const app = defineApp({
    topics: { issues },
    authenticate: () => ({ id: 'ann' }),
    rooms: {
      team: {
        read: () => true,
        view: { issues: (_, { value }) => value.n < 3 || { except: ['price'] } },
      },
    },
  });
  const object = await VirtualObject.start({ app });
  const random = new SeededRandom(1, 'sleeping filters');
  const seen = new Map<string, object>();
  async function put(key: string): Promise<void> {
    const open = { n: random.below(5), labels: someOf(random, LABELS) };
    const value = { ...open, price: random.below(3) };
    seen.set(key, open.n < 3 ? value : open);
    await object.result(object.server.rooms.room('team').publish(issues, { key, value }));
  }
  for (let at = 0; at < 8; at++) await put(`k${at}`);
  const room = (await object.connect('ann')).room('team');
  const stores = QUESTIONS.map((question) => ({
    question,
    window: query(room, issues, { ...question, limit: 2 } as never),
    total: count(room, issues, question as never),
  }));
  for (const { window, total } of stores) {
    window.subscribe(() => {});
    window.loadPrevious(1);
    total.subscribe(() => {});
  }
  for (let round = 0; round < 8; round++) {
    await object.wait(60_000);
    const { instances } = object;
    await put(`k${random.below(8)}`);
    await object.wait(2000);
    expect(object.instances).toBe(instances + 1);
    for (const { question, window, total } of stores) {
      const { rows, hasMore, hasPrevious } = window.getSnapshot();
      const pairs = rows.map(({ key, value }) => [key, value]);
      expect({ rows: pairs, hasMore, hasPrevious }).toEqual(windowOf(question, seen, 2, 1));
      expect(total.getSnapshot().count).toBe(answerTo(question, seen).length);
    }
  }
  expect([object.links.length, object.logged]).toEqual([1, []]);
});

it('names the caller and the place of a call that wakes the object and fails', async () => {
  const object = await VirtualObject.start({ app: new Desk().app() });
  await object.wait(60_000);
  const renameTicket = (): Promise<unknown> =>
    object.server.rooms.room(ROOM).update(TABLES.tickets, 'gone', { n: 1 });
  const error = (await object.result(renameTicket().catch((it: unknown) => it))) as Error;
  expect(error).toMatchObject({ errorName: 'RowMissing', room: ROOM, key: 'gone' });
  expect(error.message).toMatch(/^[^[]+\[update: room .*, key "gone"\]$/);
  expect(error.stack).toContain('renameTicket');
});

it.each(['erased author', 'deleted room'])(
  'sleeps while a list has lost its index, and then takes the rows of the %s from it',
  async (what) => {
    const indexed = topic('essays', { keep: 'latest', indexes: { byPoints: ['points'] } });
    const appOf = (essays: AnyTopic) =>
      defineApp({
        topics: { essays },
        authenticate: ({ headers }) => ({ id: headers.get('x-user')! }),
        rooms: { team: { read: () => true, write: { essays: () => true } } },
      });
    const object = await VirtualObject.start({ app: appOf(indexed) });
    const pupil = (await object.connect('pupil')).room('team');
    const write = await object.result(pupil.publish(indexed, { key: 'a', value: { points: 1 } }));
    await object.result(write.settled());
    const list = query((await object.connect('parent')).room('team'), indexed, {
      index: 'byPoints',
    });
    list.subscribe(() => {});
    await object.until(() => list.getSnapshot().rows.length === 1);
    await object.wait(60_000);

    object.deploy({ app: appOf(topic('essays', { keep: 'latest' })) });
    for (const link of object.links) link.close();
    await object.wait(120_000);
    expect(list.getSnapshot()).toMatchObject({ rows: [{ key: 'a' }], error: expect.anything() });

    async function expectSleep(): Promise<void> {
      const { events } = object;
      await object.wait(600_000);
      expect([object.timers.size, object.events]).toEqual([0, events]);
    }
    await expectSleep();
    const { instances, links } = object;
    const linkCount = links.length;
    const { rooms } = object.server;
    await object.result<unknown>(
      what === 'erased author' ? rooms.eraseAuthor('pupil') : rooms.room('team').delete(),
    );
    await object.wait(1000);
    expect(list.getSnapshot()).toMatchObject({ rows: [], error: expect.anything() });
    expect([object.instances, links.length]).toEqual([instances + 1, linkCount]);
    await object.wait(120_000);
    await expectSleep();
  },
);

it('notes how far it has read before it sleeps, so that a waking that only reads writes nothing', async () => {
  const object = await VirtualObject.start({ app: new Desk().app(), sleepAfterMs: 2000 });
  const room = () => object.server.rooms.room(ROOM);
  for (const key of ['a', 'b']) {
    await object.result(room().publish(TABLES.tickets, { key, value: { n: 1, owner: 'ann' } }));
    await object.until(() => object.timers.size === 0, 5000);
    const { writtenRows } = object;
    await object.wait(60_000);
    await object.result(room().read(TABLES.tickets));
    await object.until(() => object.timers.size === 0, 5000);
    expect(object.writtenRows).toBe(writtenRows);
  }
});
