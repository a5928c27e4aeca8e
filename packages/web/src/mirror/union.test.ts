import { expect, it } from 'vitest';
import { toSelection } from './selection.ts';
import { unionOf } from './union.ts';

it('wants every topic that a tab wants, each with the longest of its windows', () => {
  const union = unionOf([
    { topics: ['orders', 'news.*'], windowMs: 1_000 },
    { topics: ['orders'], windowMs: 5_000 },
    { topics: ['news.sport'] },
  ]);
  expect(union.topics).toBeNull();
  expect(['orders', 'news.art', 'other'].map(union.isWanted)).toEqual([true, true, false]);
  const windows = ['orders', 'news.art', 'news.sport'].map(union.windowMs);
  expect(windows).toEqual([5_000, 1_000, undefined]);
  expect(unionOf([{ topics: ['a', 'b'] }, { topics: ['b'] }]).topics).toEqual(['a', 'b']);
});

it.each([['orders'], [[7]], [{ topics: 'orders' }], [{ topics: [], windowMs: Number.NaN }]])(
  'refuses the selection %j, which would reach all tabs',
  (selection) => expect(() => toSelection(selection as never)).toThrow(RangeError),
);
