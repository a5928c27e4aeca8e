/** Counts what open queries cost the server at the writes of others. */
import { Producer } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { recordKeyOf } from '@odradek/rooms/records/keys';
import { children, count, defineApp, hasChild, query, table, topic } from '@odradek/rooms/strict';
import { ClientPage, startBoard, startClient, watched } from '@odradek/simulator/testing/rooms';
import { afterEach, expect, it, vi } from 'vitest';
import { IndexCursor } from '../../../packages/rooms/src/server/log/index-cursor.ts';
import { IntervalTree } from '../../../packages/rooms/src/server/readers/queries/interval-tree.ts';

const indexes = { byGroup: ['group', 'n'], byTag: ['tags[]', 'n'] };
const items = topic('items', { keep: 'latest', partitions: 1, indexes });
const notes = table(items, 'notes', { indexes: { byItem: ['item'] } });
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

afterEach(() => void vi.restoreAllMocks());

async function start(isViewed: boolean, scannedRowsPerSecond = 2000) {
  const view = {
    items: (_: unknown, { value }: { value: { isSecret?: true } }) => !value.isSecret,
  };
  const app = defineApp({
    topics: { items, notes },
    authenticate: (_: unknown, { token }: { token: string }) => ({ id: token }),
    rooms: { team: { read: () => true, ...(isViewed && { view }) } },
    limits: { user: { scannedRowsPerSecond } },
  } as never);
  const world = await startBoard(app);
  const server = world.servers[0]!.server!.room('team');
  const put = (key: string, value: object | null) =>
    world.result(server.publish(items, { key, value }));
  async function open(user: string) {
    const page = new ClientPage(world, user);
    await page.lead();
    const room = page.front().room('team');
    const keys = (options: object) => {
      const shown = watched(query(room, items, options as never));
      return () => (shown().isComplete ? shown().rows.map(({ key }) => key) : undefined)?.join('');
    };
    const counted = (options: object) => watched(count(room, items, options as never));
    return { page, room, keys, counted };
  }
  return { world, server, put, open };
}

/** It holds for the rows whose list has `item`. */
const costly = (item: number) => ({
  filter: { OR: numbers(20).map((n) => ({ list: { has: n === 0 ? item : -n } })) },
});

it.each([false, true])(
  'tests changes only within the rate of their reader, who ends with right answers (view: %s)',
  async (isViewed) => {
    const { world, put, open } = await start(isViewed);
    const [ann, bob] = [await open('ann'), await open('bob')];
    const windows = numbers(10).map((n) => ann.keys(costly(1000 + n)));
    const counter = ann.counted(costly(0));
    const ordinary = bob.keys({ filter: { n: { gte: 20 } } });
    await world.wait(1000);
    const find = vi.spyOn(IndexCursor.prototype, 'find');
    const startMs = world.scheduler.nowMs;
    for (const n of numbers(30)) {
      await put('abc'[n % 3]!, { n, list: [...numbers(200), 1000 + (n % 10)] });
      await world.wait(20);
    }
    // A test costs 160 rows, and half of the rate is for them. Bob's are free.
    const seconds = 1 + (world.scheduler.nowMs - startMs) / 1000;
    expect(find.mock.calls.length - 30).toBeLessThan((2 * seconds * 1000) / 160);
    expect(ordinary()).toBe('abc');
    expect(bob.page.received).not.toContain('behind');
    await put('a', isViewed ? { isSecret: true, list: numbers(2000) } : null);
    await world.wait(20_000);
    expect(windows.map((it) => it())).toEqual(
      numbers(10).map((n) => ({ 8: 'b', 9: 'c' })[n] ?? ''),
    );
    expect(counter()).toMatchObject({ count: 2, isComplete: true });
    expect(ann.page.errors).toEqual([]);
  },
);

it('does the same for the filters of relations', async () => {
  const { world, server, put, open } = await start(false);
  const ann = await open('ann');
  for (const key of 'ab') await put(key, {});
  const related = { index: 'byItem', ...costly(0) };
  const withNotes = { with: { notes: children(notes, { ...related, limit: 5 } as never) } };
  const joined = watched(query(ann.room, items, withNotes as never));
  const sieved = ann.keys({ filter: hasChild(notes, related as never) });
  await world.wait(1000);
  const find = vi.spyOn(IndexCursor.prototype, 'find');
  const value = { item: 'b', list: numbers(2000) };
  await world.result(server.publish(notes, { key: 'n', value }));
  await world.wait(20_000);
  expect(find).not.toHaveBeenCalled();
  expect(sieved()).toBe('b');
  expect(joined()).toMatchObject({
    isComplete: true,
    rows: [{ related: { notes: [] } }, { related: { notes: [{ key: 'n' }] } }],
  });
});

it('tells a reader whose answer cannot keep up that it is behind', async () => {
  const { world, put, open } = await start(false, 20);
  const ann = await open('ann');
  const shown = ann.keys(costly(0));
  await world.wait(1000);
  for (const key of 'abcd') await put(key, { list: numbers(1000) });
  await world.wait(1000);
  expect(shown()).toBeUndefined();
  await world.wait(200_000);
  expect(shown()).toBe('abcd');
});

it('charges nothing for ordinary filters on a busy topic', async () => {
  const { world, put, open } = await start(false, 10);
  const ann = await open('ann');
  const filters = numbers(5).map((n) => ({ n: { gte: n }, list: { has: 2 }, title: { gt: '' } }));
  const windows = filters.map((filter) => ann.keys({ filter }));
  await world.wait(5000);
  const read = vi.spyOn(IndexCursor.prototype, 'read');
  const row = { list: numbers(5), title: 'x'.repeat(80), body: 'x'.repeat(5000) };
  for (const n of numbers(30)) await put('ab'[n % 2]!, { ...row, n });
  await world.wait(100);
  expect(windows.map((it) => it())).toEqual(filters.map(() => 'ab'));
  expect(read).not.toHaveBeenCalled();
});

it('moves no intervals when a write moves the edge of a window over many ranges', async () => {
  const { world, put, open } = await start(false);
  const where = { group: { in: numbers(200) } };
  const options = { index: 'byGroup', where, orderBy: 'n', order: 'desc', limit: 2 };
  const shown = (await open('ann')).keys(options);
  await world.wait(1000);
  const add = vi.spyOn(IntervalTree.prototype, 'add');
  for (const n of numbers(10)) await put(`${n}`, { group: n, n });
  await world.wait(500);
  expect(shown()).toBe('98');
  expect(add).not.toHaveBeenCalled();
});

it.each([false, true])(
  'follows a very long list from a Kafka program (view: %s)',
  async (isViewed) => {
    const { world, put, open } = await start(isViewed, 50_000);
    const producer = new Producer(startClient(world.environment, 'import', 'import').cluster);
    const ann = await open('ann');
    const [early, late] = [7, 5000].map((tags) => ({ index: 'byTag', where: { tags } }));
    const shown = [ann.keys(early!), ann.keys(late!)];
    const counter = ann.counted(late!);
    async function send(length: number): Promise<unknown[]> {
      const value = utf8Encode(JSON.stringify({ tags: numbers(length), n: 1 }));
      await world.result(producer.send('items', { key: recordKeyOf('team', 'a'), value }));
      await world.wait(1000);
      return [...shown.map((it) => it()), counter().count];
    }
    await put('b', { tags: [7], n: 2 });
    await world.wait(1000);
    expect(await send(5001)).toEqual(['ab', 'a', 1]);
    expect(await send(5000)).toEqual(['ab', '', 0]);
    expect(await send(8)).toEqual(['ab', '', 0]);
    expect(await send(6000)).toEqual(['ab', 'a', 1]);
    expect(await send(1)).toEqual(['b', '', 0]);
  },
);
