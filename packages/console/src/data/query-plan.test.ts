import { expect, it } from 'vitest';
import type { Filter } from './filters.ts';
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
  expect(planOf(TABLE, wantedOf({ sort: 'value.state' })).needsField).toBe('state');
});

it('leaves to a scan what the index cannot answer', () => {
  expect(plan(['due', 'gt', 1], ['state', 'eq', 'open'], ['due', 'gt', 5]).selection).toEqual({
    index: 'byState',
    where: { state: 'open', due: { gt: 1 } },
    filter: { AND: [{ due: { gt: 5 } }] },
    order: 'asc',
  });
});

it('keeps all conditions on the key', () => {
  expect(plan([null, 'eq', 'b'], [null, 'gte', 'c'], ['state', 'eq', 'open']).selection).toEqual({
    key: { gte: 'c', lte: 'b' },
    filter: { AND: [{ state: 'open' }] },
    order: 'asc',
  });
});
