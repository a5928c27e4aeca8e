import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { IntervalTree, type Interval } from './interval-tree.ts';

const key = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 3 });

it('finds the ranges that contain a key, while ranges come and go', async () =>
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(key, key, key, fc.option(fc.nat(), { freq: 2 })), {
        maxLength: 150,
        size: 'max',
      }),
      (steps) => {
        const tree = new IntervalTree<number>();
        const all: Interval<number>[] = [];
        for (const [at, [from, to, asked, removed]] of steps.entries()) {
          all.push(tree.add([from, to], at));
          if (removed !== null) tree.remove(all.splice(removed % all.length, 1)[0]!);
          const found = new Set<number>();
          tree.collect(asked, found);
          const within = all.filter((it) => it.from <= asked && asked < it.to);
          expect([...found].sort((a, b) => a - b)).toEqual(within.map(({ value }) => value));
        }
      },
    ),
  ));

it('looks at few of 10,000 ranges that were added in their order', () => {
  const tree = new IntervalTree<number>();
  let looks = 0;
  for (let at = 10_000; at < 20_000; at++)
    Object.defineProperty(tree.add([`${at}`, `${at}~`], at), 'from', {
      get: () => (looks++, `${at}`),
    });
  for (const at of [10_000, 14_321, 19_999]) {
    const found = new Set<number>();
    looks = 0;
    tree.collect(`${at} `, found);
    expect([[...found], looks < 30]).toEqual([[at], true]);
  }
});
