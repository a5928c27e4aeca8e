import { expect, it } from 'vitest';
import { withUnknownFields } from './merge-unknown.ts';

type Item = Record<string, unknown>;

const known = (items: Item[]): Item[] => items.map(({ pin: _, ...rest }) => rest);
const a = { n: 'a', pin: 1 };
const b = { n: 'b', pin: 2 };

it.each<[string, Item[], Item[], unknown[]]>([
  ['moves', [a, b], [{ n: 'b' }, { n: 'a' }], [2, 1]],
  ['is edited in its place', [a, b], [{ n: 'c' }, { n: 'b' }], [1, 2]],
  ['follows a deleted one', [a, b], [{ n: 'b' }, { n: 'c' }], [2, undefined]],
  ['moves and gains a default', [a, b], [{ n: 'b', done: false }], [2]],
  ['equals another', [a, { ...b, n: 'a' }], [{ n: 'a' }, { n: 'a' }], [1, 2]],
  [
    'moves, is edited, and has an id',
    [
      { ...a, id: 1 },
      { ...b, id: 2 },
    ],
    [{ id: 2, n: 'c' }],
    [2],
  ],
  ['is replaced by one with another id', [{ ...a, id: 1 }], [{ id: 2, n: 'a' }], [undefined]],
])('finds the unknown field of an item that %s', (_, whole, written, pins) => {
  const merged = withUnknownFields(whole, known(whole), written) as Item[];
  expect(merged.map(({ pin }) => pin)).toEqual(pins);
  expect(known(merged)).toEqual(written);
});

it('does not bring back an object or a known field that the write has removed', () => {
  const whole = { home: a, note: 'x', salary: 5 };
  expect(withUnknownFields(whole, { home: { n: 'a' }, note: 'x' }, {})).toEqual({ salary: 5 });
});
