import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { QueryOptions } from './api.ts';
import { indexKeyOf } from './index-key.ts';
import { isWithin, selectionOf } from './selection.ts';
import { nameOf, selectionIn } from './virtual-topic.ts';

const rows = { name: 'work/rows', keep: 'latest', indexes: { both: ['a', 'b'] } };
const text = fc.string({
  unit: fc.constantFrom(...'\0\u001f !"#3a~\uffff', '\ud83d'),
  maxLength: 3,
});
const number = fc.oneof(fc.integer({ min: -2, max: 2 }), fc.double({ noNaN: true }));
const value = fc.oneof(fc.constant(null), fc.boolean(), number, text);
const TYPES = ['object', 'boolean', 'number', 'string'];
const RUNS = { numRuns: 2000 };

const compare = (one: unknown, other: unknown): number =>
  Math.sign(TYPES.indexOf(typeof one) - TYPES.indexOf(typeof other)) ||
  +(one! > other!) - +(one! < other!);

const selects = (where: object, row: object): boolean =>
  isWithin(
    selectionOf(rows, { index: 'both', where } as never).ranges,
    indexKeyOf(['a', 'b'], 'k', row),
  );

describe('index keys', () => {
  it('sort by each field, and then by key', async () => {
    const row = fc.record({ a: value, b: value, key: text });
    await fc.assert(
      fc.property(row, row, (one, other) => {
        const [first, second] = [one, other].map((it) => indexKeyOf(['a', 'b'], it.key, it));
        expect(compare(first, second)).toBe(
          compare(one.a, other.a) || compare(one.b, other.b) || compare(one.key, other.key),
        );
      }),
      RUNS,
    );
  });

  it.each([{}, { a: [] }, { a: {} }, undefined])('leave out the row %j', (row) => {
    expect(indexKeyOf(['a'], 'k', row)).toBeUndefined();
  });

  it('put a row that lacks a later field in front of null', () => {
    const keys = [undefined, null, false].map((b) => indexKeyOf(['a', 'b'], 'k', { a: 1, b })!);
    expect(keys.toSorted()).toEqual(keys);
    expect(
      [{ a: 1 }, { a: 1, b: null }, { a: 1, b: { lte: 0 } }].map((where) =>
        selects(where, { a: 1 }),
      ),
    ).toEqual([true, false, false]);
  });

  it('tell long texts apart, and stay short if they are cut', () => {
    const long = 'x'.repeat(10_000);
    expect(indexKeyOf(['a'], 'k', { a: long }, { cuts: true })!.length).toBeLessThan(300);
    expect(['1', '2'].map((end) => selects({ a: `${long}1` }, { a: long + end, b: 0 }))).toEqual([
      true,
      false,
    ]);
  });
});

describe('a selection', () => {
  it('has the values of its bound’s type on one side of it', async () => {
    const signs = { gt: [1], gte: [0, 1], lt: [-1], lte: [-1, 0] };
    await fc.assert(
      fc.property(
        value,
        value,
        value,
        fc.constantFrom(...Object.entries(signs)),
        (a, b, bound, [name, allowed]) => {
          expect(selects({ b: { [name]: bound }, a }, { a, b })).toBe(
            typeof b === typeof bound && allowed.includes(compare(b, bound)),
          );
        },
      ),
      RUNS,
    );
  });

  it('is the same after the way through its name', async () => {
    await fc.assert(
      fc.property(fc.array(value), value, (list, a) => {
        const selection = selectionOf(rows, { index: 'both', where: { a: { in: list } } }, 5);
        expect(selectionIn(nameOf('work', selection))).toEqual(selection);
        expect(selects({ a: { in: list } }, { a, b: 0 })).toBe(list.includes(a));
      }),
    );
  });

  it.each<[object, string]>([
    [{ index: 'other' }, 'no index other'],
    [{ index: 'both', where: { b: 1 } }, 'the first of a, b'],
    [{ index: 'both', where: { a: { gt: 1 }, b: 1 } }, 'at most one range'],
    [{ index: 'both', where: { a: undefined } }, 'a cannot be compared'],
    [{ index: 'both', where: { a: { above: 1 } } }, 'takes gt'],
    [{ index: 'both', where: { a: [] } }, 'takes gt'],
    [{ where: { a: 1 } }, 'use `index`'],
    [{ key: undefined }, 'key cannot be compared'],
    [{ key: 7 }, '7, of the type number'],
    [{ limit: 10_001 }, '`limit`'],
    [{ sortBy: 'a' }, 'is unknown: use index, where'],
  ])('refuses %j', (options, message) => {
    expect(() => selectionOf(rows, options as QueryOptions, 1)).toThrow(message);
  });
});
