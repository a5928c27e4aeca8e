/** Compares the order of an index over long texts with that of the texts themselves. */
import { topic } from '@odradek/client';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import type { QueryOptions } from '../../queries/api.ts';
import { selectionOf } from '../../queries/selection.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import { Partition, bytes } from './partition.testing.ts';

interface Row {
  readonly text: string;
  readonly more: string;
  readonly tags: readonly string[];
}

const TABLE: IndexedTable = topic('t', {
  keep: 'latest',
  indexes: { byText: ['text', 'more'], byTag: ['tags[]', 'text'] },
});

async function open(): Promise<Partition> {
  const partition = new Partition(true);
  partition.tables = [TABLE];
  return partition.open();
}

function put(partition: Partition, key: string, row: Row | undefined): void {
  partition.add({ key, value: row ? bytes(JSON.stringify(row)) : null });
}

function keysIn({ state }: Partition, options: QueryOptions, count: number): string[] {
  const selection = selectionOf(TABLE, options, Infinity);
  const keys: string[] = [];
  for (let after: string | undefined; ;) {
    const step = state.indexes.scan('r', selection, { after, count });
    expect(state.indexes.count('r', selection, { after, count }).count).toBe(step.rows.length);
    keys.push(...step.rows.map(({ row }) => row.record.key!));
    if (step.isAll) return keys;
    after = step.reached;
  }
}

function compare(one: readonly string[], other: readonly string[]): number {
  const at = one.findIndex((it, place) => it !== other[place]);
  return at < 0 ? 0 : one[at]! < other[at]! ? -1 : 1;
}

it.each(seeds(1))('an index sorts whole texts, with seed %i', async (seed) => {
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]): T => all[random.uint32() % all.length]!;
  const ends = ['', '', ' ', '!', 'E', '0', '7-7', 'z', '😀', '\uffff'];
  // Some keys end right at the end of a piece.
  const lengths = [0, 255, 256, 300, 2039, 2040, 2041, 2044, 2045, 4500];
  const text = (): string => 'x'.repeat(pick(lengths)) + pick(ends) + pick(ends);
  const partition = await open();
  const rows = new Map<string, Row>();
  for (let round = 0; round < 12; round++) {
    for (let left = 10; left > 0; left--) {
      const key = `${random.uint32() % 60}`;
      const row = pick([undefined, 1, 1]) && { text: text(), more: text(), tags: ['a', text()] };
      if (row) rows.set(key, row);
      else rows.delete(key);
      put(partition, key, row || undefined);
    }
    if (round % 5 === 0) await partition.store.write();
    const [gt, lte] = [text(), text()].sort() as [string, string];
    const [key, value] = pick([...rows]);
    const placeOf = ([own, row]: [string, Row]): string[] => [row.text, row.more, own];
    const all = [...rows].sort((one, other) => compare(placeOf(one), placeOf(other)));
    const byText = [...rows].sort(([a, one], [b, other]) =>
      compare([one.text, a], [other.text, b]),
    );
    const index = 'byText';
    const cases: [QueryOptions, [string, Row][]][] = [
      [{ index }, all],
      [{ index, order: 'desc' }, all.toReversed()],
      [
        { index, where: { text: { gt, lte } } },
        all.filter(([, it]) => gt < it.text && it.text <= lte),
      ],
      [
        { index, where: { text: value.text, more: { lt: lte } }, order: 'desc' },
        all.filter(([, it]) => it.text === value.text && it.more < lte).reverse(),
      ],
      [{ index, start: { key, value } }, all.slice(all.findIndex(([own]) => own === key))],
      [{ index: 'byTag', where: { tags: { in: ['a', gt] } } }, byText],
      [{ index: 'byTag', where: { tags: gt } }, byText.filter(([, it]) => it.tags.includes(gt))],
    ];
    for (const [options, expected] of cases)
      expect(keysIn(partition, options, pick([1, 5, 100]))).toEqual(expected.map(([own]) => own));
  }
  for (const key of rows.keys()) put(partition, key, undefined);
  await partition.store.write();
  expect(partition.written().filter((it) => it.startsWith('X'))).toEqual([]);
});

it('the items of a list do not each repeat a huge text, and no key of the engine has it', async () => {
  const partition = await open();
  const tags = Array.from({ length: 100 }, (_, at) => `tag ${at}`);
  for (const end of 'bac') put(partition, end, { text: 'x'.repeat(200_000) + end, more: '', tags });
  await partition.store.write();
  const written = partition.written().filter((it) => it.startsWith('X'));
  expect(Math.max(...written.map((it) => it.length))).toBeLessThan(2100);
  expect(written.join('').length).toBeLessThan(2_000_000);
  const found = (wanted: string[]): string[] =>
    keysIn(partition, { index: 'byTag', where: { tags: { in: wanted } } }, 100);
  expect([found(tags.slice(-3)), found(['other'])]).toEqual([['a', 'b', 'c'], []]);
});
