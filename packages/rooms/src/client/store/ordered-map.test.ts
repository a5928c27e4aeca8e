import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { OrderedMap } from './ordered-map.ts';

const key = fc.integer({ min: 0, max: 3000 });
const bound = fc.option(key, { nil: undefined });
const run = fc.record({
  from: key,
  count: fc.oneof(fc.nat(3), fc.nat(1500)),
  stride: fc.constantFrom(1, 7, 3000),
  deletes: fc.boolean(),
  parent: fc.nat(),
  range: fc.record({ after: bound, before: bound, isReversed: fc.boolean() }),
});
const sorted = (keys: Iterable<number>): number[] => [...new Set(keys)].sort((a, b) => a - b);

it('gets, scans and compares as a plain map does, in every snapshot', async () => {
  await fc.assert(
    fc.property(fc.array(run, { minLength: 4, maxLength: 10 }), (runs) => {
      const all = [{ map: new OrderedMap<number, string>(), plain: new Map<number, string>() }];
      for (const [turn, { from, count, stride, deletes, parent }] of runs.entries()) {
        const { map, plain } = all[parent % all.length]!;
        all.push({ map: map.snapshot(), plain: new Map(plain) });
        for (let step = 0; step < count; step++) {
          const at = (from + step * stride) % 3001;
          map.set(at, deletes ? undefined : `${at}/${turn}`);
          if (deletes) plain.delete(at);
          else plain.set(at, `${at}/${turn}`);
        }
      }
      for (const [turn, { range, count, from }] of runs.entries()) {
        const [{ map, plain }, other] = [all[turn]!, all[turn + 1]!];
        const { after = -1, before = Infinity, isReversed } = range;
        const keys = sorted(plain.keys()).filter((at) => after < at && at < before);
        if (isReversed) keys.reverse();
        expect([map.size, map.get(from)]).toEqual([plain.size, plain.get(from)]);
        expect(map.scan(range, count)).toEqual(keys.slice(0, count).map((at) => plain.get(at)));
        expect(map.diff(other.map).join(' ')).toBe(
          sorted([...plain.keys(), ...other.plain.keys()])
            .map((at) => [at, plain.get(at), other.plain.get(at)])
            .filter(([, now, then]) => now !== then)
            .join(' '),
        );
      }
    }),
    { numRuns: 60 },
  );
});

it('finds a change among 50,000 keys with a few hundred comparisons', () => {
  let comparisons = 0;
  const keys = Array.from({ length: 50_000 }, (_, at) => ({ valueOf: () => (comparisons++, at) }));
  const map = new OrderedMap<number, string>();
  for (const each of keys) map.set(each as number, 'old');
  for (const [at, value] of [[0], [15], [255], [25_000, 'new'], [255, 'back']] as const) {
    const before = map.snapshot();
    comparisons = 0;
    map.set(keys[at] as number, value);
    expect(map.diff(before).map(([, now]) => now)).toEqual([value]);
    expect(comparisons).toBeLessThan(1000);
  }
});
