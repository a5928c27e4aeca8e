/** Tests queries over texts that differ only after a long beginning. */
import {
  count,
  defineApp,
  mutation,
  preloadedQuery,
  query,
  topic,
  totals,
} from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const links = topic<{ url: string; note?: string }>('links', {
  keep: 'latest',
  indexes: { byUrl: ['url'], byNote: ['url', 'note'] },
});
const index = 'byUrl';
const urlOf = (end: string, length = 300): string => 'x y'.repeat(length / 3) + end;
const after = mutation('after', {
  topic: links,
  async run(tx) {
    await tx.set('bb', { url: urlOf('bb') });
    return [...(await tx.query({ index, where: { url: { gt: urlOf('b') } }, limit: 2 })).keys()];
  },
});

const keysOf = (rows: readonly { key: string | null }[]): string =>
  rows.map(({ key }) => key).join();

async function start(keys: string, length: number, limits: object = {}, view = {}) {
  const app = defineApp({
    topics: { links },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { team: { read: () => true, write: { links: () => true }, mutations: [after], view } },
    limits,
  });
  const world = await startBoard(app);
  const server = world.servers[0]!.server!.room('team');
  const put = (key: string, end: string | null) =>
    world.result(server.publish(links, { key, value: end ? { url: urlOf(end, length) } : null }));
  for (const key of keys) await put(key, key);
  const page = new ClientPage(world, 'ann');
  await page.lead();
  const room = page.front().room('team');
  async function list(options: object, inRoom = room) {
    const snapshot = watched(query(inRoom, links, { index, ...options } as never));
    await world.until(() => snapshot().isReady);
    return (): string => keysOf(snapshot().rows) + (snapshot().isComplete ? '' : '?');
  }
  return { world, server, put, page, room, list };
}

it('pages, mutations and server code sort long texts, also live and offline', async () => {
  const { world, server, put, page, room, list } = await start('dgbeafc', 300);
  const url = { gte: urlOf('c'), lt: urlOf('f') };
  const lists = [
    await list({ limit: 3 }),
    await list({ limit: 3, order: 'desc' }),
    await list({ where: { url } }),
    await list({ where: { url: urlOf('e') } }),
    await list({ filter: { url } }),
    await list({ limit: 2, start: { key: 'd', value: { url: urlOf('d') } } }),
  ];
  const counted = watched(count(room, links, { index, where: { url } }));
  const groups = watched(totals(room, links, { by: 'url' } as never));
  await world.until(() => counted().isReady && groups().isReady);
  expect(lists.map((it) => it())).toEqual(['a,b,c', 'g,f,e', 'c,d,e', 'e', 'c,d,e', 'd,e']);
  expect(counted().count).toBe(3);
  expect([...groups().groups.keys()]).toEqual([...'abcdefg'].map((end) => urlOf(end)));
  await put('a', 'dd');
  await put('f', null);
  await world.wait(2000);
  expect(lists.map((it) => it())).toEqual(['b,c,d', 'g,e,a', 'c,d,a,e', 'e', 'c,d,a,e', 'd,a']);
  expect(counted().count).toBe(4);
  expect(keysOf(await world.result(server.query(links, { index, where: { url } })))).toBe(
    'c,d,a,e',
  );
  page.setOffline(true);
  await world.wait(1000);
  expect((await list({ where: { url: { gt: urlOf('c'), lte: urlOf('dd') } } }))()).toBe('d,a');
  expect((await world.result(server.mutate(after, undefined))).value).toEqual(['bb', 'c']);
  expect(page.errors).toEqual([]);
});

it('finds and counts huge texts by their hashes', async () => {
  const { world, put, page, room, list } = await start('abc', 90_000);
  const [a, b] = [urlOf('a', 90_000), urlOf('b', 90_000)];
  const all = await list({});
  const [one, two] = [
    await list({ where: { url: b } }),
    await list({ where: { url: { in: [a, b] } } }),
  ];
  const counted = watched(count(room, links, { index, where: { url: b } }));
  await put('c', 'b');
  await world.until(() => counted().count === 2 && one() === 'b,c' && all() === 'a,b,c');
  expect(two().split(',').sort()).toEqual(['a', 'b', 'c']);
  expect(page.errors).toEqual([]);
});

it('compares with huge bounds, and with several huge values', async () => {
  const { world, server, page, room, list } = await start('abcd', 30_000);
  const [a, b, c] = [...'abc'].map((end) => urlOf(end, 30_000)) as [string, string, string];
  const url = { gt: a, lte: c };
  expect((await list({ where: { url } }))()).toBe('b,c');
  expect((await list({ start: { key: 'c', value: { url: c } } }))()).toBe('c,d');
  const counted = watched(count(room, links, { index, where: { url } }));
  await world.until(() => counted().count === 2);
  const many = [...'bde'].map((end) => urlOf(end, 30_000));
  expect((await list({ where: { url: { in: [...many, 'short'] } } }))()).toBe('b,d');
  expect((await list({ filter: { url: { in: many } } }))()).toBe('b,d');

  for (const key of 'zxyw')
    await world.result(server.publish(links, { key, value: { url: b, note: urlOf(key) } }));
  const where = { url: b, note: { gte: urlOf('x') } };
  expect((await list({ index: 'byNote', where, order: 'desc' }))()).toBe('z,y,x');
  expect(page.errors).toEqual([]);
});

it('takes any value that fits into a record as a bound, and fails for a longer one', async () => {
  const { world, server, page, room, list } = await start('', 0, { recordBytes: 550_000 });
  const [a, b] = [...'ab'].map((end) => ' '.repeat(540_000) + end) as [string, string];
  for (const url of [a, b])
    await world.result(server.publish(links, { key: url.trim(), value: { url } }));
  const tooLong = watched(query(room, links, { index, where: { url: { gt: a.repeat(3) } } }));
  expect((await list({ start: { key: 'b', value: { url: b } } }))()).toBe('b');
  expect((await list({ where: { url: { gt: a, lte: b } } }))()).toBe('b');
  expect(tooLong().error?.message).toContain('too long for limits.recordBytes');
  expect(page.dialedAtMs).toHaveLength(1);
});

it('many lists of huge texts cost little memory, also while they are read', async () => {
  const limits = {
    user: { memoryBytes: 500_000, scannedRowsPerSecond: 1e6 },
    connection: { scannedRowsPerSecond: 1e6 },
  };
  const { world, page, room } = await start('hdgbeafc', 60_000, limits);
  const lists = Array.from({ length: 12 }, (_, at) => {
    const where = { url: { gte: 'a'.repeat(at) } };
    return watched(query(room, links, { index, where, limit: 6, order: at % 2 ? 'desc' : 'asc' }));
  });
  await world.until(() => lists.every((it) => it().isReady));
  expect(lists.map((it) => [keysOf(it().rows), it().isComplete, it().hasMore])).toEqual(
    lists.map((_, at) => [at % 2 ? 'h,g,f,e,d,c' : 'a,b,c,d,e,f', true, true]),
  );
  expect(page.errors).toEqual([]);
});

it('huge texts do not use up the memory of those who list them', async () => {
  const limits = { user: { memoryBytes: 1_500_000 } };
  const { world, put, page, list } = await start('jdgbiehafc', 90_000, limits);
  const shown = await list({ limit: 8 });
  expect(shown()).toBe('a,b,c,d,e,f,g,h');
  for (const [key, end, keys] of [
    ['j', 'bb', 'a,b,j,c,d,e,f,g'],
    ['c', null, 'a,b,j,d,e,f,g,h'],
    ['a', 'z', 'b,j,d,e,f,g,h,i'],
  ] as const) {
    await put(key, end);
    await world.until(() => shown() === keys);
  }
  expect(page.errors).toEqual([]);
});

it('a preloaded list under a view goes on behind a huge text', async () => {
  const view = { links: () => ({ except: ['note'] }) };
  const { world, server, page, room } = await start('', 0, {}, view);
  for (const key of 'dbeac') {
    const value = { url: urlOf(key, 60_000), note: key };
    await world.result(server.publish(links, { key, value }));
  }
  const asked = { index: 'byNote', limit: 3 } as const;
  const preloaded = await world.result(
    server.preload(links, { user: { id: 'ann' }, query: asked }),
  );
  const store = preloadedQuery(room, links, preloaded, asked);
  const shown = watched(store);
  expect([keysOf(shown().rows), shown().hasMore]).toEqual(['a,b,c', true]);
  await world.wait(2000);
  expect([keysOf(shown().rows), shown().isComplete]).toEqual(['a,b,c', true]);
  store.loadMore();
  await world.until(() => keysOf(shown().rows) === 'a,b,c,d,e' && !shown().hasMore);
  expect(page.errors).toEqual([]);
});
