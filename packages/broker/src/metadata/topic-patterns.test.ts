import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { nameSelector, overlap, topicSelector } from './topic-patterns.ts';

const text = fc.string({ unit: fc.constantFrom('a', 'b', '*'), maxLength: 6 });
const name = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 6 });

it('selects names as a regular expression would', async () => {
  await fc.assert(
    fc.property(text, name, (pattern, candidate) => {
      const expected = new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(candidate);
      expect(nameSelector([pattern])(candidate)).toBe(expected);
    }),
  );
});

it('never selects internal topics', () => {
  expect(['a', '__consumer_offsets', 'odradek.outbox.a'].filter(topicSelector(['*']))).toEqual([
    'a',
  ]);
});

it('finds out whether two patterns can select the same name', async () => {
  expect(overlap('orders.*', '*.new')).toBe(true);
  expect(overlap('orders', 'orders')).toBe(true);
  expect(overlap('*', '')).toBe(true);
  expect(overlap('orders.*', 'orders')).toBe(false);
  expect(overlap('a*b', 'b*a')).toBe(false);
  await fc.assert(
    fc.property(text, text, name, (one, other, candidate) => {
      if (nameSelector([one])(candidate) && nameSelector([other])(candidate))
        expect(overlap(one, other)).toBe(true);
    }),
  );
});
