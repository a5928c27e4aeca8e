/** Counts the work of scans that merge many ranges, and of rows with very long lists. */
import { topic } from '@odradek/client';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it, vi } from 'vitest';
import { indexKeyOf } from '../../queries/index-key.ts';
import { isWithin, selectionOf, type Selection } from '../../queries/selection.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import { IndexCursor } from './index-cursor.ts';
import { Partition, bytes, idle } from './partition.testing.ts';
import { SelectionRead } from './selection-read.ts';

const indexes = { byGroup: ['group', 'n'], byTag: ['tags[]', 'n'] };
const TABLE: IndexedTable = { ...topic('t', { keep: 'latest' }), indexes };
/** Its hidden places let a row have only 62 items. */
const WIDE: IndexedTable = {
  ...TABLE,
  indexes: { byTag: ['tags[]', 'n', 'b', 'c', 'd', 'e', 'f', 'g'] },
  isViewed: true,
};

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);
const select = (options: object, limit = 10_000, table = TABLE): Selection =>
  selectionOf(table, options as never, limit);

async function reopen(partition: Partition, tables: IndexedTable[]): Promise<Partition> {
  partition.tables = tables;
  await partition.open();
  await partition.catchUp();
  return partition;
}

const put = (partition: Partition, key: string, value: object | null): unknown =>
  partition.add({ key, value: value && bytes(JSON.stringify(value)) });

function read({ state }: Partition, selection: Selection, table = TABLE, between = () => {}) {
  const reading = new SelectionRead(state, { room: 'r', table, selection, view: undefined });
  for (const costs: number[] = []; ; between()) {
    const answer = reading.step();
    costs.push(reading.cost);
    if (answer === undefined) continue;
    reading.close();
    const cost = costs.reduce((sum, it) => sum + it);
    return { keys: answer.rows.map(({ key }) => key), count: answer.count, cost, costs };
  }
}

const entriesIn = (partition: Partition): number =>
  partition.written().filter((it) => it.startsWith('X')).length;

it('seeks by the rows and the ranges of a merge, also between writes, and charges each seek', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  for (const n of upTo(5000)) put(partition, `k${n}`, { group: n % 1000, n });
  await partition.store.write();
  const scan = vi.spyOn(partition.table, 'scan');
  const where = { group: { in: upTo(1000) } };
  const selection = select({ index: 'byGroup', where, orderBy: 'n', filter: { price: 1 } }, 50);
  let n = 5000;
  const { cost } = read(partition, selection, TABLE, () => {
    put(partition, 'moved', { group: n % 1000, n: n++ });
  });
  const seeks = scan.mock.calls.length;
  expect(seeks).toBeLessThan(3200);
  expect(cost).toBeGreaterThanOrEqual(5000 + seeks);
  expect(cost).toBeLessThan(9000);
});

it('charges for ranges without rows', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  put(partition, 'k', { group: -1, n: 0 });
  const where = { group: { in: upTo(1000) } };
  expect(read(partition, select({ index: 'byGroup', where })).cost).toBe(1000);
});

it('charges for each entry of a row that lies in many ranges, and then makes short steps', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  for (const n of upTo(100)) put(partition, `k${n}`, { tags: upTo(200), n });
  const where = { tags: { in: upTo(200) } };
  const { count, cost, costs } = read(partition, select({ index: 'byTag', where }, 0));
  expect(count).toBe(100);
  expect(cost).toBeGreaterThan(2000);
  expect(Math.max(...costs)).toBeLessThan(1100);
});

it.each(seeds(3))('a merge meets all writes ahead of it, with seed %i', async (seed) => {
  const random = seededRandom(seed);
  const below = (end: number): number => random.uint32() % end;
  const partition = await reopen(new Partition(true), [WIDE]);
  const rows = new Map<string, { tags: number[]; n: number }>();
  function write(): void {
    const key = `k${100 + below(200)}`;
    const long = below(10) === 0 ? upTo(70).map((it) => 100 + it) : [];
    const row = { tags: [below(14), below(14), ...long], n: 1000 + below(1000) };
    if (below(5) === 0) rows.delete(key);
    else rows.set(key, row);
    put(partition, key, rows.get(key) ?? null);
  }
  /** The store then forgets which entries have changed. */
  function flood(): void {
    const long = 'x'.repeat(256);
    put(partition, 'flood', { tags: upTo(60).map((it) => -1 - it), n: long, b: long, c: long });
    put(partition, 'flood', null);
  }
  for (const round of upTo(8)) {
    upTo(60).forEach(write);
    if (round % 3 === 0) await partition.store.write();
    const order = round % 2 ? 'desc' : 'asc';
    const where = { tags: { in: upTo(10) } };
    const cursor = new IndexCursor('r', select({ index: 'byTag', where, order }, 1, WIDE), WIDE);
    while (!cursor.isAll) {
      upTo(below(8)).forEach(write);
      if (below(20) === 0) flood();
      const passed = cursor.ranges;
      const found = [...cursor.read(partition.state, 1 + below(9)).rows].map((it) => it.indexKey);
      const expected = [...rows]
        .filter(([, { tags }]) => tags.some((it) => it < 10))
        .map(([key, row]) => indexKeyOf(WIDE.indexes!.byTag!.slice(1), key, row))
        .filter((place) => cursor.covers(place) && !isWithin(passed, place))
        .sort();
      if (order === 'desc') expected.reverse();
      expect(found).toEqual(expected);
    }
  }
});

it.each([TABLE, WIDE])(
  'gives a very long list one entry, and finds it by each item',
  async (table) => {
    const partition = await reopen(new Partition(true), [table]);
    const others = { b: 1, c: 1, d: 1, e: 1, f: 1, g: 1 };
    const length = table === WIDE ? 63 : 20_000;
    const ask = (tags: unknown, limit?: number) =>
      read(partition, select({ index: 'byTag', where: { tags } }, limit, table), table);
    put(partition, 'long', { tags: upTo(length), n: 2, ...others });
    await partition.store.write();
    expect(entriesIn(partition)).toBe(table === WIDE ? 128 : 1);
    put(partition, 'first', { tags: [0, -1], n: 1 });
    put(partition, 'last', { tags: [0], n: 3 });
    await partition.store.write();
    await reopen(partition, [table]);
    expect(ask(0).keys).toEqual(['first', 'long', 'last']);
    expect(ask({ in: [1, length - 1] }).keys).toEqual(['long']);
    expect(ask(-1).keys).toEqual(['first']);
    expect([ask(0, 0).count, ask(length, 0).count]).toEqual([3, 0]);
    expect(ask(length).cost).toBeGreaterThan(length / 100);
    for (const key of ['first', 'long', 'last']) put(partition, key, null);
    await partition.store.write();
    expect(entriesIn(partition)).toBe(0);
  },
);

it('builds an index in short steps if its rows have many entries', async () => {
  const partition = await reopen(new Partition(true), []);
  for (const n of upTo(30)) put(partition, `k${n}`, { tags: upTo(1000), n });
  await partition.store.write();
  partition.tables = [TABLE];
  await partition.open();
  const onStep = vi.spyOn(partition.store, 'onBuildStep');
  await partition.catchUp();
  await idle();
  expect(onStep.mock.calls.length).toBeGreaterThan(2);
  expect(read(partition, select({ index: 'byTag', where: { tags: 7 } }, 0)).count).toBe(30);
});
