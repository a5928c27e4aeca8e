/** Tests the indexes of a store whose schema converts their fields, or whose table has a view. */
import { topic } from '@odradek/client';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Indexing } from '../../queries/row-keys.ts';
import { selectionOf } from '../../queries/selection.ts';
import { HIDDEN_HEADER } from '../../records/keys.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import type { RowView } from './index-cursor.ts';
import { textHeader } from './log-record.ts';
import { Partition, bytes, idle } from './partition.testing.ts';
import { SelectionRead } from './selection-read.ts';

type Row = Partial<Record<'a' | 'b' | 'c', number | string | undefined>>;

const json = (value: unknown): Uint8Array => bytes(JSON.stringify(value));
const tableWith = (shape: z.ZodRawShape, fields = ['a'], isViewed = false): IndexedTable => ({
  ...topic('t', { keep: 'latest', value: z.object(shape), indexes: { all: fields } }),
  isViewed,
});

/** Returns whether that has built the index. */
async function deploy(partition: Partition, table: IndexedTable): Promise<boolean> {
  await partition.store?.write();
  partition.tables = [table];
  partition.logged.length = 0;
  await partition.open();
  await partition.catchUp();
  await idle();
  return partition.logged.includes('indexes are built');
}

function keysIn({ state, tables }: Partition, a: number): (string | null)[] {
  const selection = selectionOf(tables[0]!, { index: 'all', where: { a } }, 100);
  return state.indexes.scan('r', selection, { count: 100 }).rows.map(({ row }) => row.record.key);
}

describe('an index warns once', () => {
  const warningsOf = ({ logged }: Partition, text: string): number =>
    logged.filter((it) => it.includes(text)).length;

  it('of rows that it lacks because their migration fails', async () => {
    const partition = new Partition(true);
    const migrate = { 2: ({ a }: Row) => ({ a: z.int().parse(a) }) };
    await deploy(partition, { ...tableWith({ a: z.int() }), version: 2, migrate });
    await partition.addMany(1, { value: json({ a: 1 }) });
    expect(warningsOf(partition, 'cannot be migrated')).toBe(0);
    await partition.addMany(2, { value: json({ a: 'one' }) });
    expect(warningsOf(partition, 'cannot be migrated')).toBe(1);
  });
});

describe('an index over converted fields', () => {
  it('is built again when the effect on its fields changes, and only then', async () => {
    const partition = new Partition(true);
    await deploy(partition, tableWith({ a: z.int().optional() }));
    partition.add({ key: 'bare' });
    partition.add({ key: 'one', value: json({ a: 1 }) });
    await partition.advance();
    const stories = [
      [{ a: z.int().min(0).optional(), b: z.int().default(1) }, false, ['one']],
      [{ a: z.int().default(1) }, true, ['bare', 'one']],
      [{ a: z.int().default(1), c: z.string() }, false, ['bare', 'one']],
      [{ a: z.int().default(2) }, true, ['one']],
      [{ a: z.int().optional() }, true, ['one']],
    ] as const;
    for (const [shape, isBuilt, keys] of stories) {
      expect([await deploy(partition, tableWith(shape)), keysIn(partition, 1)]).toEqual([
        isBuilt,
        keys,
      ]);
      expect(partition.logged.join()).not.toContain('other values');
    }
  });

  const scaledBy = (factor: number, from = 0): IndexedTable =>
    tableWith({ a: z.int().transform((it) => (it === from ? it * factor : it)) });

  it("is built again at a start that finds a closure's variable changed", async () => {
    const partition = new Partition(true);
    await deploy(partition, scaledBy(1, 5));
    await partition.addMany(1, { value: json({ a: 5 }) });
    expect(await deploy(partition, scaledBy(2, 5))).toBe(true);
    expect(keysIn(partition, 10)).toEqual(['k0']);
  });

  const migratedBy = (factor: number): IndexedTable => ({
    ...tableWith({ a: z.int() }),
    version: 2,
    migrate: { 2: { convert: { a: (it: number) => (it === 150 ? it * factor : it) } } },
  });

  it.each([
    ['conversion', (factor: number) => scaledBy(factor, 150)],
    ['migration', migratedBy],
  ])('is not read before each row was compared with its %s', async (_, tableBy) => {
    const partition = new Partition(true);
    const selection = selectionOf(tableBy(1), { index: 'all' });
    const isBuilt = (): boolean => partition.state.indexes.isBuilt('r', selection);
    await deploy(partition, tableBy(1));
    for (let a = 0; a < 300; a++) partition.add({ key: `k${100 + a}`, value: json({ a }) });
    await partition.advance();
    expect(isBuilt()).toBe(true);

    expect([await deploy(partition, tableBy(1)), isBuilt()]).toEqual([false, false]);
    await idle();
    expect(isBuilt()).toBe(true);

    expect([await deploy(partition, tableBy(10)), isBuilt()]).toEqual([false, false]);
    await idle();
    expect(partition.store.isRetired).toBe(true);
    await partition.store.load();
    await partition.catchUp();
    while (!isBuilt()) await idle();
    expect([keysIn(partition, 150), keysIn(partition, 1500)]).toEqual([[], ['k250']]);
  });

  it('needs no such check without a function of the app', async () => {
    const table = tableWith({ a: z.string().min(1).trim().default('x'), b: z.coerce.date() }, [
      'a',
      'b',
    ]);
    const partition = new Partition(true);
    await deploy(partition, table);
    await partition.addMany(300, { value: json({ b: 0 }) });
    await deploy(partition, table);
    expect(partition.state.indexes.isBuilt('r', selectionOf(table, { index: 'all' }))).toBe(true);
  });

  it('is built again when the function of a default begins to give a value', async () => {
    const withDefault = (value?: number) => tableWith({ a: z.int().default(() => value!) });
    const partition = new Partition(true);
    await deploy(partition, withDefault());
    for (let a = 0; a < 20; a++)
      partition.add({ key: `k${a}`, value: json(a === 10 ? {} : { a }) });
    await partition.advance();
    expect([await deploy(partition, withDefault(99)), keysIn(partition, 99)]).toEqual([
      true,
      ['k10'],
    ]);
  });

  it('is built again when a read finds that, and is given up if it happens again', async () => {
    let factor = 1;
    const table = tableWith({ a: z.int().transform((it) => (it === 50 ? it * factor : it)) });
    const selection = selectionOf(table, { index: 'all' });
    const partition = new Partition(true);
    await deploy(partition, table);
    for (let a = 0; a < 100; a++) partition.add({ key: `k${a}`, value: json({ a }) });
    await partition.advance();
    await partition.store.write();
    factor = 10;
    expect(() => keysIn(partition, 50)).toThrow('built again');
    await partition.store.load();
    await partition.catchUp();
    await idle();
    expect([keysIn(partition, 50), keysIn(partition, 500)]).toEqual([[], ['k50']]);
    expect(partition.store.staleIndexes.whyUnstable(selection)).toBeUndefined();
    factor = 20;
    expect(() => keysIn(partition, 500)).toThrow('built again');
    expect(partition.store.staleIndexes.whyUnstable(selection)).toContain('each time');
  });

  it('keeps no entry of a deleted row, even if the schema never gives the same', async () => {
    let calls = 0;
    const changing = z.string().transform((it) => it + calls++);
    const partition = new Partition(true);
    await deploy(partition, tableWith({ a: changing, b: changing.optional() }, ['a', 'b'], true));
    await partition.addMany(20, { value: json({ a: 'secret', b: 'secret' }) });
    await partition.addMany(20, { value: json({ a: 'secret', b: 'other' }) });
    await partition.store.write();
    expect(partition.written().join()).toContain('H{"version":4,');
    await partition.addMany(20, { value: null });
    await partition.store.whenErased();
    expect(partition.written().filter((entry) => entry.startsWith('X'))).toEqual([]);
  });
});

it.each(seeds(3))('each reader finds the rows where it sees them, with seed %i', async (seed) => {
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]): T => all[random.uint32() % all.length]!;
  const shape = { a: z.coerce.number().optional(), b: z.int().default(2), c: z.int().optional() };
  const table = tableWith(shape, ['a', 'b', 'c'], true);
  const partition = new Partition(true);
  await deploy(partition, table);
  const rows = new Map<string, Row>();
  function write(): void {
    const key = `k${random.uint32() % 40}`;
    const some = () => pick([undefined, 1, 2, 3]);
    const row = pick([
      undefined,
      ...[1, 2, '1', undefined].map((a) => ({ a, b: some(), c: some() })),
    ]);
    if (row) rows.set(key, row);
    else rows.delete(key);
    partition.add({ key, value: row ? json(row) : null });
  }
  const hiddenIn = (key: string): string[] =>
    [[], ['b'], ['c'], ['b', 'c'], ['a']][Number(key.slice(1)) % 5]!;
  const without = (row: Row, names: string[]): Row =>
    Object.fromEntries(Object.entries(row).filter(([name]) => !names.includes(name)));
  const view: RowView = (row) => {
    const names = hiddenIn(row.key!);
    if (names.length === 0) return row;
    const value = json(without(JSON.parse(new TextDecoder().decode(row.value!)) as Row, names));
    return row.with({ value, headers: [textHeader(HIDDEN_HEADER, JSON.stringify(names))] });
  };

  for (let round = 0; round < 60; round++) {
    const indexing = pick<Indexing>(['output', 'output', 'stored', undefined]);
    const isViewed = pick([true, true, false]);
    const where = pick([{ a: 1 }, { a: 1, b: 2 }, { a: 2, b: { gte: 2 } }]);
    const options = { index: 'all', where, order: pick(['asc', 'desc'] as const) };
    const selection = { ...selectionOf(table, options, 1), indexing, limit: pick([0, 1, 3, 50]) };
    const request = { room: 'r', table, selection, view: isViewed ? view : undefined };
    const read = new SelectionRead(partition.state, request);
    for (let answers = 0; answers < 3;) {
      for (let left = pick([1, 30]); left > 0; left--) write();
      const answer = read.step();
      if (answer === undefined) continue;
      answers++;
      const seen = [...rows].map(([key, row]) => {
        const value = indexing === 'output' ? z.object(shape).parse(row) : row;
        return { key, ...without(value, isViewed ? hiddenIn(key) : []) };
      });
      const expected = seen
        .filter(({ a, b }) => a === where.a && (!where.b || (where.b === 2 ? b === 2 : +b! >= 2)))
        .filter(({ b, c }) => indexing !== undefined || (b && c))
        .map(({ b = 0, c = 0, key }) => `${b}${c}${key}`)
        .sort()
        .map((text) => text.slice(2));
      if (options.order === 'desc') expected.reverse();
      expect(answer.rows.map(({ key }) => key)).toEqual(expected.slice(0, selection.limit));
      expect(answer.count).toBe(selection.limit === 0 ? expected.length : 0);
    }
    read.close();
  }
});
