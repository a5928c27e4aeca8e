/** Tests queries over texts that differ only after a long beginning. */
import { count, defineApp, mutation, query, topic, totals } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const links = topic<{ url: string }>('links', { keep: 'latest', indexes: { byUrl: ['url'] } });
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

async function start(keys: string, length: number, limits: object = {}) {
  const app = defineApp({
    topics: { links },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { team: { read: () => true, write: { links: () => true }, mutations: [after] } },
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

it('finds and counts texts that are too long for the name of a query', async () => {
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
  expect(() => query(room, links, { index, where: { url: { gt: a } } })).toThrow(RangeError);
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
