import { expect, it } from 'vitest';
import { hashOfUser } from './user-hash.ts';

const hashOf = (rights: unknown): unknown => hashOfUser({ id: 'ann', ...{ rights } });
const all = (): unknown[] => [
  null,
  Infinity,
  1,
  '1',
  1n,
  new Date(1),
  new Set([1]),
  new Map([[1, 2]]),
  { a: [2] },
];

it('is equal only for equal data', () => {
  expect(all().map(hashOf)).toEqual(all().map(hashOf));
  expect(new Set([undefined, ...all().map(hashOf)]).size).toBe(all().length + 1);
});

it.each([() => true, new WeakSet(), { toJSON: () => 1 }])('says nothing of %o', (rights) => {
  expect(hashOf(rights)).toBeUndefined();
});
