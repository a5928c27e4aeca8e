import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { pack, unpack } from './packed-offsets.ts';

const rising = fc
  .uniqueArray(fc.oneof(fc.nat(40), fc.maxSafeNat()))
  .map((offsets) => offsets.sort((a, b) => a - b));

describe('encoded offsets', () => {
  it('are decoded to the original offsets', async () => {
    await fc.assert(
      fc.property(rising, (offsets) => {
        expect(unpack(pack(offsets) as string)).toEqual(offsets);
      }),
    );
  });

  it('are short when they follow each other', () => {
    const offsets = Array.from({ length: 1000 }, (_, index) => 170_000 + index);
    expect(pack([...offsets, 171_005])).toBe('170000,-999,6');
  });

  it('are not encoded when they do not rise', () => {
    expect(pack([3, 2])).toEqual([3, 2]);
  });
});
