/** Tests filters, indexes over lists and nested fields, merged ranges and `start`, in pages, mutations and server code. */
import { count, defineApp, mutation, preloadedQuery, query, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const Issue = z.object({
  state: z.enum(['new', 'open', 'done']),
  modified: z.number(),
  labels: z.array(z.string().toLowerCase()).optional(),
  author: z.object({ name: z.string(), team: z.string().default('web') }).optional(),
  price: z.number().optional(),
  visits: z.array(z.object({ by: z.string(), at: z.coerce.date() })).optional(),
});
const issues = topic('issues', {
  keep: 'latest',
  value: Issue,
  indexes: {
    byModified: ['modified'],
    byState: ['state', 'modified'],
    byLabel: ['labels[]', 'state', 'modified'],
    byTeam: ['author.team', 'author.name'],
  },
});
const ask = mutation('ask', {
  topic: issues,
  args: z.any(),
  async run(tx, { limit, order, start, ...options }) {
    const rows = await tx.query({ ...options, limit, order, start });
    return { keys: [...rows.keys()].join(''), count: await tx.count(options) };
  },
});
const ROWS: Record<string, z.input<typeof Issue>> = {
  a: { state: 'open', modified: 1, labels: ['bug', 'UI'], author: { name: 'ann' }, price: 5 },
  b: { state: 'new', modified: 2, labels: ['bug'], author: { name: 'bob', team: 'ops' } },
  c: { state: 'done', modified: 3, labels: ['ui', 'bug', 'bug'], price: 9 },
  d: { state: 'open', modified: 4, labels: [], author: { name: 'abe' } },
  e: { state: 'new', modified: 5, visits: [{ by: 'ann', at: '2025-01-02' }] },
};
const keysOf = (rows: readonly { key: string | null }[]): string =>
  rows.map(({ key }) => key).join('');

async function start(user = 'ann', rows = ROWS) {
  const app = defineApp({
    topics: { issues },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      team: {
        read: () => true,
        write: { issues: () => true },
        mutations: [ask],
        view: { issues: ({ id }) => id !== 'guest' || { except: ['price', 'labels'] } },
      },
    },
  });
  const lines: string[] = [];
  const world = await startBoard(app, { print: ({ text }) => void lines.push(text) });
  const server = world.servers[0]!.server!.room('team');
  const put = (key: string, value: z.input<typeof Issue> | null) =>
    server.publish(issues, { key, value });
  await world.result(Promise.all(Object.entries(rows).map(([key, value]) => put(key, value))));
  const page = new ClientPage(world, user);
  await page.lead();
  const room = page.front().room('team');
  async function show(options: object) {
    const store = query(room, issues, options as never);
    const shown = watched(store);
    await world.wait(500);
    return Object.assign(() => keysOf(shown().rows), { store, all: shown.all });
  }
  async function change(key: string, value: z.input<typeof Issue> | null) {
    await world.result(put(key, value));
    await world.wait(500);
  }
  return { world, server, page, room, show, change, lines };
}

const active = { in: ['new', 'open'] };
const both = { in: ['bug', 'ui'] };

describe.each<[string, object, string]>([
  ['a label', { index: 'byLabel', where: { labels: 'bug' } }, 'cba'],
  ['a label that the schema has converted', { index: 'byLabel', where: { labels: 'ui' } }, 'ca'],
  ['any of two labels, each row once', { index: 'byLabel', where: { labels: both } }, 'cba'],
  ['a label and a state', { index: 'byLabel', where: { labels: 'bug', state: 'new' } }, 'b'],
  ['a nested field with a default', { index: 'byTeam', where: { 'author.team': 'web' } }, 'da'],
  ['two states, one after the other', { index: 'byState', where: { state: active } }, 'bead'],
  [
    'two states, merged',
    { index: 'byState', where: { state: active }, orderBy: 'modified' },
    'abde',
  ],
  [
    'two merged lists with a range',
    {
      index: 'byLabel',
      where: { labels: both, state: active, modified: { lt: 9 } },
      orderBy: 'modified',
      order: 'desc',
    },
    'ba',
  ],
  ['no value', { index: 'byState', where: { state: { in: [] } }, orderBy: 'modified' }, ''],
  ['all of two labels', { filter: { labels: { hasEvery: ['bug', 'ui'] } } }, 'ac'],
  ['or', { filter: { OR: [{ price: { gt: 6 } }, { 'author.name': 'bob' }] } }, 'bc'],
  ['not, with missing fields', { index: 'byModified', filter: { NOT: { price: 5 } } }, 'bcde'],
  ['a filter beside keys', { key: { in: ['a', 'b', 'c'] }, filter: { state: active } }, 'ab'],
  ['a filter and a limit', { index: 'byModified', filter: { state: 'new' }, limit: 1 }, 'b'],
  ['the text of a nested date', { filter: { 'visits[].at': '2025-01-02' } }, 'e'],
  [
    'a start at a value',
    { index: 'byModified', order: 'desc', start: { value: { modified: 2 } } },
    'ba',
  ],
  ['a start', { index: 'byModified', start: { key: 'c', value: ROWS.c } }, 'cde'],
  [
    'a start whose row has gone',
    {
      index: 'byState',
      where: { state: active },
      orderBy: 'modified',
      order: 'desc',
      start: { key: 'x', value: { modified: 3 } },
    },
    'ba',
  ],
])('%s', (_, options, right) => {
  it('is the same everywhere', async () => {
    const { world, server, page, room, show } = await start();
    const {
      limit: _limit,
      order: _order,
      start: _start,
      ...counted
    } = options as never as Record<string, unknown>;
    const all = await world.result(server.query(issues, counted as never));
    expect(keysOf(await world.result(server.query(issues, options as never)))).toBe(right);
    expect(await world.result(server.count(issues, counted as never))).toBe(all.length);
    expect(await world.result(server.mutate(ask, options, { user: { id: 'ann' } }))).toMatchObject({
      value: { keys: right, count: all.length },
    });
    const user = { id: 'ann' };
    const preloaded = await world.result(server.preload(issues, { user, query: options }));
    const first = preloadedQuery(undefined, issues, preloaded, options as never).getSnapshot();
    expect([keysOf(first.rows), first.isComplete]).toEqual([right, true]);

    // Offline, it comes from the rows that another query has stored.
    const everything = watched(query(room, issues));
    await world.wait(2000);
    everything.stop();
    page.setOffline(true);
    await world.wait(2000);
    const shown = await show(options);
    const counter = watched(count(room, issues, counted as never));
    expect([shown(), shown.store.getSnapshot().isComplete]).toEqual([right, true]);
    page.setOffline(false);
    await world.wait(10_000);
    expect([shown(), shown.store.getSnapshot().isComplete]).toEqual([right, true]);
    expect(counter()).toMatchObject({ count: all.length, isComplete: true });
  });
});

it('keeps a merged and filtered window full, and shows pending writes in it', async () => {
  const { world, page, room, show, change } = await start();
  const options = {
    index: 'byLabel',
    where: { labels: both, state: active },
    orderBy: 'modified',
    filter: { NOT: { price: { gt: 6 } } },
  } as const;
  const shown = await show({ ...options, order: 'desc', limit: 1 });
  const counter = watched(count(room, issues, options as never));
  const seen = async () => (await world.wait(500), `${shown()} ${counter().count}`);
  expect(await seen()).toBe('b 2');
  await change('b', { ...ROWS.b!, price: 7 });
  expect(await seen()).toBe('a 1');
  await change('e', { ...ROWS.e!, labels: ['ui', 'bug'] });
  expect(await seen()).toBe('e 2');
  await change('e', { ...ROWS.e!, labels: ['ui'] });
  expect(await seen()).toBe('e 2');
  page.setOffline(true);
  void room.publish(issues, { key: 'f', value: { state: 'new', modified: 6, labels: ['BUG'] } });
  await world.wait(500);
  expect(shown()).toBe('f');
  page.setOffline(false);
  await world.wait(10_000);
  expect(await seen()).toBe('f 3');
});

it('lets no hidden field decide what a user gets', async () => {
  const { world, server, show, change } = await start('guest');
  const cases = [
    [{ index: 'byLabel', where: { labels: 'bug' } }, ''],
    [{ filter: { price: { gt: 0 } } }, ''],
    [{ filter: { labels: { has: 'bug' } } }, ''],
    [{ index: 'byModified', filter: { NOT: { price: 5 } } }, 'abcde'],
  ] as const;
  for (const [options, right] of cases) {
    const shown = await show(options);
    await change('e', { ...ROWS.e!, price: 5, labels: ['bug'] });
    expect(shown()).toBe(right);
    const rows = server.query(issues, { ...options, user: { id: 'guest' } } as never);
    expect(keysOf(await world.result(rows))).toBe(right);
  }
});

it('grows in both directions from its start', async () => {
  const { world, show, change } = await start();
  const options = { index: 'byModified', start: { key: 'd', value: ROWS.d }, limit: 1 };
  const shown = await show(options);
  const { store } = shown;
  expect(store).toBe((await show(options)).store);
  expect([shown(), store.getSnapshot()]).toMatchObject(['d', { hasPrevious: true, hasMore: true }]);
  store.loadPrevious(2);
  store.loadMore();
  await world.wait(500);
  expect([shown(), store.getSnapshot()]).toMatchObject([
    'bcde',
    { hasPrevious: true, isComplete: true },
  ]);
  const before = shown.all.length;
  await change('c', { ...ROWS.c!, modified: 4.5 });
  expect(new Set(shown.all.slice(before).map(({ rows }) => keysOf(rows)))).toEqual(
    new Set(['abdc']),
  );
  expect(store.getSnapshot().hasPrevious).toBe(false);
});

it('takes 1,000 values, and names an index for a filter that reads too much', async () => {
  const keyOf = (n: number): string => `${n}`.padStart(36, '0');
  const value = (n: number) => ({ state: 'open' as const, modified: n, labels: [`l${n}`] });
  const rows = Object.fromEntries(numbers(1200).map((n) => [keyOf(n), value(n)]));
  const { world, show, room, lines } = await start('ann', rows);
  const byKey = await show({ key: { in: numbers(1000).map(keyOf) }, limit: 1000 });
  const labels = { in: numbers(1000).map((n) => `l${n}`) };
  const where = { labels, state: 'open' };
  const merged = await show({ index: 'byLabel', where, order: 'desc', limit: 2 });
  await show({ index: 'byState', where: { state: 'open' }, filter: { price: 1 } });
  await world.wait(10_000);
  expect(byKey.store.getSnapshot().rows).toHaveLength(1000);
  expect(merged()).toBe(keyOf(999) + keyOf(998));
  expect(lines.join()).toMatch(/add the index .*state.*price.*modified/);
  expect(() => query(room, issues, { key: { in: numbers(1001).map(keyOf) } })).toThrow(
    '1000 values',
  );
});

it.each<[object, string]>([
  [{ index: 'byLabel' }, 'needs a value or `in` for labels'],
  [{ index: 'byLabel', where: { labels: { gt: 'a' } } }, 'needs a value or `in` for labels'],
  [{ index: 'byState', orderBy: 'modified' }, 'needs a value or `in` for state'],
  [{ index: 'byState', orderBy: 'price' }, '`orderBy` must be a field of the index'],
  [{ filter: { price: undefined } }, 'price cannot be compared with undefined'],
  [{ filter: { price: '5' } }, 'cannot be compared with a string'],
  [{ filter: { prize: 5 } }, 'prize is not in the schema'],
  [{ filter: { 'author.nam': 'x' } }, 'author.nam is not in the schema'],
  [{ filter: { labels: 'bug' } }, 'name its items as labels[]'],
  [{ filter: { labels: { has: 'a', gt: 'b' } } }, 'a list takes has'],
  [{ filter: { OR: { price: 5 } } }, 'OR takes a list'],
  [{ filter: { state: { has: 'open' } } }, 'state[] is in no list'],
  [{ filter: { or: [{ price: 5 }] } }, 'OR in capitals'],
  [{ index: 'byModified', where: { price: 5 } }, 'Put price into `filter`'],
  [{ index: 'byModified', start: { key: 'a', value: {} } }, '`start` needs modified'],
  [{ index: 'byModified', start: { value: { modified: '1' } } }, 'compared with a string'],
  [{ filter: null }, 'a filter must be an object'],
  [{ filter: { OR: numbers(60).map((price) => ({ price })) } }, 'may have 100 conditions'],
  [{ index: 'byModified', start: { key: 'a' } }, '`start` must be a row'],
])('refuses %j', async (options, message) => {
  const { world, server } = await start('ann', {});
  await expect(world.result(server.query(issues, options as never))).rejects.toThrow(message);
});

it('allows fewer items in an indexed list if a view can hide many other fields of its index', async () => {
  const indexes = { wide: ['labels[]', 'a', 'b', 'c', 'd', 'e', 'f', 'g'] };
  const [viewed, plain] = ['viewed', 'plain'].map((name) =>
    topic(name, { keep: 'latest', indexes }),
  );
  const app = defineApp({
    topics: { viewed: viewed!, plain: plain! },
    authenticate: () => undefined,
    rooms: { team: { read: () => true, view: { viewed: () => true } } },
  } as never);
  const world = await startBoard(app);
  const write = (name: string, length: number) =>
    world.result(
      world.servers[0]!.server!.room('team').publish(name, {
        key: 'a',
        value: { labels: numbers(length) },
      }),
    );
  await write('viewed', 62);
  await expect(write('viewed', 63)).rejects.toThrow(/labels\[\] has 63 items.*62/);
  await write('plain', 1000);
});
