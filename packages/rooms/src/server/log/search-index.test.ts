/** Compares the index over words with a pass over all rows, and checks what a search costs. */
import { topic } from '@odradek/client';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import type { QueryOptions } from '../../queries/api.ts';
import { words } from '../../queries/search/words.ts';
import { selectionOf } from '../../queries/selection.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import { IndexCursor } from './index-cursor.ts';
import type { LogRecord } from './log-record.ts';
import { Partition, bytes, idle } from './partition.testing.ts';
import { placeIn } from './select-rows.ts';

const TABLE: IndexedTable = topic('t', {
  keep: 'latest',
  indexes: { byText: [words('text'), 'tags[]', 'n'] },
});
const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);
/** It has too many words for entries. */
const HUGE = upTo(6000)
  .map((n) => `h${n}`)
  .join(' ');

async function reopen(partition: Partition, tables: IndexedTable[]): Promise<Partition> {
  partition.tables = tables;
  await partition.open();
  await partition.catchUp();
  await idle();
  return partition;
}

const put = (partition: Partition, key: string, value: object | null): LogRecord =>
  partition.add({ key, value: value && bytes(JSON.stringify({ tags: ['x'], n: 0, ...value })) });

function search(
  { state }: Partition,
  text: string,
  more: QueryOptions = {},
  table = TABLE,
  count = 50,
) {
  const options = { index: 'byText', ...more, where: { words: text, tags: 'x', ...more.where } };
  const selection = selectionOf(table, options as QueryOptions, Infinity);
  const cursor = new IndexCursor('r', selection, table);
  const keys: string[] = [];
  let cost = 0;
  while (!cursor.isAll) {
    const step = cursor.read(state, count);
    for (const { row } of step.rows) keys.push(row.key!);
    cost += step.cost;
  }
  return { selection, keys, cost };
}

it.each(seeds(1))('finds what a pass over all rows finds, with seed %i', async (seed) => {
  const random = seededRandom(seed);
  const below = (end: number): number => random.uint32() % end;
  const pick = <T>(all: readonly T[]): T => all[below(all.length)]!;
  const word = (): string =>
    pick([
      `a${below(3)}`,
      `a${below(900)}`,
      `b${below(30)}`,
      'long'.repeat(6) + below(3),
      '東京',
      '京\uffa0都',
    ]);
  const partition = await reopen(new Partition(true), []);
  const rows = new Map<string, LogRecord>();
  for (const round of upTo(4)) {
    for (const _ of upTo(round === 0 ? 600 : 200)) {
      const key = `k${below(700)}${pick(['', '', '\u0001', '😀'])}`;
      const text = below(400) === 0 ? `${HUGE} a1` : upTo(below(12)).map(word).join(' ');
      const value = { text, tags: pick([['x'], ['y'], ['x', 'y']]), n: pick([0, below(100)]) };
      rows.set(key, put(partition, key, below(8) === 0 ? null : value));
    }
    await partition.advance();
    if (round !== 2) await partition.store.write();
    if (round === 0) await reopen(partition, [TABLE]);
    for (const _ of upTo(8)) {
      const text = [...upTo(below(3)).map(word), word().slice(0, pick([1, 2, 30]))].join(' ');
      const where = { tags: pick(['x', { in: ['x', 'y'] }]), ...pick([{}, { n: { gt: 20 } }]) };
      const order = pick(['asc', 'desc'] as const);
      const more = { index: 'byText', where, order } as QueryOptions;
      const { selection, keys } = search(partition, text, more, TABLE, pick([3, 100]));
      const right = [...rows]
        .map(([key, row]) => [placeIn(TABLE, selection, key, row), key] as const)
        .filter(([place]) => place !== undefined)
        .sort(([one], [other]) => (one! < other! === (order === 'asc') ? -1 : 1));
      expect({ text, keys }).toEqual({ text, keys: right.map(([, key]) => key) });
    }
  }
  for (const key of rows.keys()) put(partition, key, null);
  await partition.store.whenErased();
  expect(partition.written().filter((it) => it.startsWith('X'))).toEqual([]);
});

it('costs by the blocks that it passes, and by the length of the texts that it reads', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  for (const n of upTo(4000))
    put(partition, `k${n}`, { text: `common ${n % 2 ? 'odd' : 'even'} w${n}`, n });
  expect(search(partition, 'common w2345')).toMatchObject({ keys: ['k2345'] });
  expect(search(partition, 'common w2345').cost).toBeLessThan(30);
  expect(search(partition, 'w2345 comm').cost).toBeLessThan(30);
  expect(search(partition, 'z').cost).toBeLessThan(10);
  expect(search(partition, 'w3').keys).toHaveLength(1111);
  expect(search(partition, 'odd w').keys).toHaveLength(2000);
  put(partition, 'huge', { text: `${HUGE} `.repeat(30) + 'last' });
  expect(search(partition, 'h5999 last').keys).toEqual(['huge']);
  expect(search(partition, 'z').cost).toBeGreaterThan(1000);
});

it('ends a step that finds nothing, and goes on behind it', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  // Ten of these fill a block, and all pages of its dictionary have terms that begin with w.
  const long = upTo(4000)
    .map((n) => `w${n}`.padEnd(24, 'x'))
    .join(' ');
  for (const n of upTo(32)) {
    put(partition, `e${n}`, { text: n % 31 ? 'rare' : 'rare w', n });
    put(partition, `k${n}`, { text: long, n });
  }
  const { selection, keys } = search(partition, 'rare w', {}, TABLE, 5);
  expect(keys).toEqual(['e0', 'e31']);
  expect(search(partition, 'rare w', { order: 'desc' }).keys).toEqual(['e31', 'e0']);
  expect(partition.state.indexes.scan('r', selection, { count: 50 }).isAll).toBe(false);
});

it('finds a row by another item of its list, although a block begins with the one that it has lost', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  put(partition, 'a', { text: 'word', tags: ['x', 'y'] });
  for (const n of upTo(3))
    put(partition, `${n}`.padEnd(40_000, 'k'), { text: 'other', tags: ['z'] });
  put(partition, 'a', { text: 'word', tags: ['y'] });
  const merged = { index: 'byText', where: { tags: { in: ['x', 'y'] } }, orderBy: 'n' };
  expect(search(partition, 'word', merged as QueryOptions).keys).toEqual(['a']);
});

it.each(['at once', 'after a kill'])('erases replaced and deleted words %s', async (when) => {
  const partition = await reopen(new Partition(true), [TABLE]);
  const isKept = (): boolean => partition.written().join().includes('secret');
  put(partition, 'edited', { text: 'secret1 stays' });
  put(partition, 'secret2', { text: 'secret3', n: -1 });
  partition.add({ room: 'gone', key: 'a', value: bytes('{"text":"secret4","tags":["secret5"]}') });
  partition.add({ room: 'gone', key: 'a', value: null });
  for (const n of upTo(2000)) put(partition, `k${n}`, { text: `w${n}` });
  put(partition, 'edited', { text: 'secret6 stays' });
  put(partition, 'edited', { text: 'stays' });
  put(partition, 'secret2', null);
  put(partition, 'late', { text: 'secret7' });
  put(partition, 'late', null);
  partition.add({ room: 'gone', mark: 'deleted', value: null });
  if (when === 'after a kill') {
    await partition.store.write();
    expect(isKept()).toBe(true);
    await partition.open();
    expect(partition.store.needsErasure).toBe(true);
    await partition.advance();
    await idle();
  } else await partition.store.whenErased();
  expect(partition.store.needsErasure).toBe(false);
  const entries = partition.written().filter((it) => it.startsWith('X'));
  expect(entries.filter((it) => it.includes('secret'))).toEqual([]);
  expect(search(partition, 'stays').keys).toEqual(['edited']);
});

it('follows migrations, and removes the terms that an earlier result of one has made', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  put(partition, 'a', { text: 'first', old: 'second' });
  await partition.advance();
  await partition.store.write();
  const renamed: IndexedTable = { ...TABLE, version: 2, migrate: { 2: { remove: ['text'] } } };
  await reopen(partition, [renamed]);
  expect(partition.written().join()).toContain('first');
  await partition.store.write();
  expect(partition.written().filter((it) => it.startsWith('X') && it.includes('first'))).toEqual(
    [],
  );

  let text = 'third';
  const converted: IndexedTable = {
    ...TABLE,
    version: 2,
    migrate: { 2: (row: object) => ({ ...row, text }) },
  };
  await reopen(partition, [converted]);
  expect(search(partition, 'third', {}, converted).keys).toEqual(['a']);
  text = 'fourth';
  put(partition, 'a', null);
  await partition.store.whenErased();
  expect(partition.written().filter((it) => it.startsWith('X'))).toEqual([]);
});

it('charges a filter by the items of the lists that it tests, and then makes short steps', async () => {
  const partition = await reopen(new Partition(true), [TABLE]);
  for (const n of upTo(4)) put(partition, `k${n}`, { long: upTo(4000), n });
  const costOf = (filter: Record<string, unknown>): number =>
    search(partition, '', { filter }).cost;
  const filter = { OR: upTo(10).map((n) => ({ long: { has: -1 - n }, n: 0 })) };
  expect(costOf({ n: 1 })).toBeLessThan(10);
  expect(costOf({ tags: { has: 'y' } })).toBeLessThan(10);
  expect(costOf({ long: { has: -1 } })).toBeGreaterThan(80);
  expect(costOf(filter)).toBeGreaterThan(800);
  const cursor = new IndexCursor('r', search(partition, '', { filter }).selection, TABLE);
  cursor.read(partition.state, 50);
  expect(cursor.isAll).toBe(false);
});
