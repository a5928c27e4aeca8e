import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SmallMap } from './small-map.ts';

it('behaves as a Map does, also in its order', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), fc.nat(3))), (steps) => {
      const [small, map] = [new SmallMap<number, object>(), new Map<number, object>()];
      for (const [step, [isSet, key]] of steps.entries()) {
        for (const each of [small, map])
          if (isSet) each.set(key, { step });
          else each.delete(key);
        expect([small.size, small.get(key), small.values()]).toEqual([
          map.size,
          map.get(key),
          [...map.values()],
        ]);
      }
    }),
  );
});

it('keeps its entries and their order while many come and go', () => {
  const small = new SmallMap<number, { key: number }>();
  for (let key = 0; key < 300; key++) {
    small.set(key, { key });
    small.delete(key - 3);
  }
  expect(small.values()).toEqual([{ key: 297 }, { key: 298 }, { key: 299 }]);
});
