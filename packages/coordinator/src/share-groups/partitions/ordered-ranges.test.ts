import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runs } from '@odradek/ports/testing';
import { OrderedRanges, type OffsetRange } from './ordered-ranges.ts';

describe('ordered ranges', () => {
  it('find the same ranges as a sorted list', async () => {
    const step = fc.record({ offset: fc.integer({ min: 0, max: 2000 }), isRemoval: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 400, maxLength: 1500 }), (steps) => {
        const ranges = new OrderedRanges<OffsetRange>();
        const known = new Map<number, OffsetRange>();
        for (const { offset, isRemoval } of steps) {
          const found = known.get(offset);
          if (found === undefined) {
            // Ranges of two offsets, with gaps between them.
            const range = { first: offset * 3, last: offset * 3 + 1 };
            known.set(offset, range);
            ranges.add(range);
          } else if (isRemoval) {
            known.delete(offset);
            ranges.remove(found);
          }
        }
        const sorted = [...known.values()].toSorted((a, b) => a.first - b.first);
        expect([ranges.size, ranges.first, ranges.last]).toEqual([
          sorted.length,
          sorted[0],
          sorted.at(-1),
        ]);
        for (const { offset } of steps.slice(0, 50)) {
          for (const at of [offset * 3, offset * 3 + 1, offset * 3 + 2])
            expect(ranges.at(at)).toBe(sorted.find((it) => it.last >= at));
        }
      }),
      { numRuns: runs(20) },
    );
  });

  it('refuse to remove a range that is not there', () => {
    const ranges = new OrderedRanges<OffsetRange>();
    ranges.add({ first: 0, last: 4 });
    expect(() => ranges.remove({ first: 0, last: 4 })).toThrow('0 to 4 is not in the list');
  });
});
