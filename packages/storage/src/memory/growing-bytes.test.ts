import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { GrowingBytes } from './growing-bytes.ts';

const MIB = 1024 * 1024;
const LONGEST = 2.5 * MIB;
const bytesOfAllKinds = new Uint8Array(LONGEST + 256).map((_, index) => (index * 31) & 0xff);
const pattern = (length: number, seed: number): Uint8Array =>
  bytesOfAllKinds.subarray(seed & 0xff, (seed & 0xff) + length);

it('GrowingBytes returns the same bytes as a plain array after appends, truncates and bit flips', async () => {
  const size = fc.oneof(fc.integer({ min: 0, max: 600 }), fc.integer({ min: 0, max: LONGEST }));
  const step = fc.record({ kind: fc.constantFrom('append', 'append', 'truncate', 'flip'), size });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 8 }), size, size, (steps, from, to) => {
      const bytes = new GrowingBytes();
      let model = Buffer.alloc(0);
      for (const { kind, size: count } of steps) {
        if (kind === 'append') {
          const chunk = pattern(count, model.length);
          bytes.append(chunk);
          model = Buffer.concat([model, chunk]);
        } else if (kind === 'truncate') {
          bytes.truncate(count);
          model = model.subarray(0, count);
        } else if (count < model.length) {
          bytes.flip(count, 0x55);
          model[count]! ^= 0x55;
        }
      }
      expect(bytes.sizeBytes).toBe(model.length);
      expect(model.equals(bytes.slice(0))).toBe(true);
      expect(model.subarray(from, Math.max(from, to)).equals(bytes.slice(from, to))).toBe(true);
    }),
    { numRuns: 60 },
  );
});
