import { expect, it } from 'vitest';
import { referringTo, type Filter } from './filters.ts';
import { wantedOf } from './place.ts';
import { planOf } from './query-plan.ts';

const indexes = { byLabel: ['labels[]', 'due'], byState: ['state', 'due'] };
const TABLE = {
  name: 't',
  holds: 'rows',
  fields: [],
  indexes,
  files: [],
  whyReadOnly: undefined,
} as const;
const plan = (...filters: Filter[]) => planOf(TABLE, { ...wantedOf({}), filters });

it('offers only the orders that an index can give', () => {
  expect([...plan().sortable]).toEqual([null, 'state']);
  expect(plan(['labels', 'has', 'bug'])).toMatchObject({ orderedBy: 'due', scans: false });
});

it('leaves to a scan what the index cannot answer', () => {
  expect(plan(['due', 'gt', 1], ['state', 'eq', 'open'], ['due', 'gt', 5]).selection).toEqual({
    index: 'byState',
    where: { state: 'open', due: { gt: 1 } },
    filter: { AND: [{ due: { gt: 5 } }] },
    order: 'asc',
  });
});

it('finds the children of a numeric key, whether they store it as a number or as a text', () => {
  expect(plan(referringTo('7', 'state', 'number')).selection.where).toEqual({ state: 7 });
  expect(plan(referringTo('7', 'state', undefined)).selection.where).toEqual({
    state: { in: ['7', 7] },
  });
});

it('keeps all conditions on the key', () => {
  expect(plan([null, 'eq', 'b'], [null, 'gte', 'c'], ['state', 'eq', 'open']).selection).toEqual({
    key: { gte: 'c', lte: 'b' },
    filter: { AND: [{ state: 'open' }] },
    order: 'asc',
  });
});
