/**
 * Tests that a TanStack DB collection loads only the rows that its queries need, and that the queries still return
 * complete results.
 */
import {
  BTreeIndex,
  and,
  createCollection,
  createLiveQueryCollection,
  eq,
  gt,
  inArray,
  like,
  not,
  or,
} from '@tanstack/db';
import type { Collection, LoadSubsetFn } from '@tanstack/db';
import { expect, it } from 'vitest';
import { toColumns } from '../table/columns.ts';
import { Table } from '../table/table.ts';
import { Subsets } from './subsets.ts';

interface Row {
  readonly id: string;
  readonly order: number;
  readonly isDone: boolean;
  readonly note: { readonly text: string } | null;
}

const rows: readonly Row[] = Array.from({ length: 500 }, (_, n) => ({
  id: `${n}`,
  // Many rows have the same order.
  order: Math.floor(((n * 7919) % 500) / 3),
  isDone: n % 4 === 0,
  note: n % 5 === 0 ? null : { text: `note ${n % 10}` },
}));

type Rows = Collection<Row, string>;

/** Loads only what `Subsets` selects. Returns the number of loaded rows with the collection. */
function partialCollection(): { readonly collection: Rows; readonly loaded: () => number } {
  const subsets = new Subsets<Row>();
  const table = new Table<Row>(4);
  for (const row of rows) table.apply({ key: row.id, value: row });
  // Half of the parts are as in a snapshot.
  for (const part of [0, 1]) table.stored.loadPart(part, toColumns([...table.stored.part(part)])!);
  const collection = createCollection<Row, string>({
    getKey: ({ id }) => id,
    syncMode: 'on-demand',
    autoIndex: 'eager',
    defaultIndexType: BTreeIndex,
    sync: {
      rowUpdateMode: 'full',
      sync({ begin, write, commit, markReady, collection: own }) {
        markReady();
        const loadSubset: LoadSubsetFn = (options) => {
          const selected = subsets.add(options, table.sources()).filter(([key]) => !own.has(key));
          begin();
          for (const [, value] of selected) write({ type: 'insert', value });
          commit();
          return true;
        };
        return { loadSubset };
      },
    },
  });
  return { collection, loaded: () => collection.size };
}

const wholeCollection = (): Rows =>
  createCollection<Row, string>({
    getKey: ({ id }) => id,
    autoIndex: 'eager',
    defaultIndexType: BTreeIndex,
    sync: {
      sync({ begin, write, commit, markReady }) {
        begin();
        for (const value of rows) write({ type: 'insert', value });
        commit();
        markReady();
      },
    },
  });

const queries = {
  'a value': (r: Rows) =>
    createLiveQueryCollection((q) => q.from({ r }).where((of) => eq(of.r.isDone, true))),
  'several conditions': (r: Rows) =>
    createLiveQueryCollection((q) =>
      q
        .from({ r })
        .where((of) =>
          and(gt(of.r.order, 100), or(eq(of.r.isDone, true), inArray(of.r.id, ['3', '7', '499']))),
        ),
    ),
  'a field of a field': (r: Rows) =>
    createLiveQueryCollection((q) => q.from({ r }).where((of) => eq(of.r.note?.text, 'note 3'))),
  'a pattern': (r: Rows) =>
    createLiveQueryCollection((q) => q.from({ r }).where((of) => like(of.r.note?.text, '%3'))),
  'a negation': (r: Rows) =>
    createLiveQueryCollection((q) => q.from({ r }).where((of) => not(eq(of.r.isDone, true)))),
  'an order and a limit': (r: Rows) =>
    createLiveQueryCollection((q) =>
      q
        .from({ r })
        .orderBy((of) => of.r.order, 'desc')
        .orderBy((of) => of.r.id)
        .limit(10),
    ),
  'a condition, an order, an offset and a limit': (r: Rows) =>
    createLiveQueryCollection((q) =>
      q
        .from({ r })
        .where((of) => eq(of.r.isDone, false))
        .orderBy((of) => of.r.order)
        .orderBy((of) => of.r.id)
        .limit(7)
        .offset(20),
    ),
};
/** Conditions that the module does not know load all rows. */
const ROWS_MAX: Readonly<Record<string, number>> = { 'a pattern': 500, 'a negation': 500 };

it.each(Object.entries(queries))(
  'a query with %s gets all rows that it needs, and few others',
  async (name, query) => {
    const { collection, loaded } = partialCollection();
    const idsOf = async (of: Rows): Promise<readonly string[]> =>
      (await query(of).toArrayWhenReady()).map(({ id }) => id);
    const expected = await idsOf(wholeCollection());
    expect(expected.length).toBeGreaterThan(0);
    expect(await idsOf(collection)).toEqual(expected);
    expect(loaded()).toBeLessThanOrEqual(ROWS_MAX[name] ?? 130);
  },
);
