import { runs } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { DeliveryState, StateBatch } from '../partitions/persister.ts';
import { mergeBatches } from './state-batches.ts';

const batch: fc.Arbitrary<StateBatch> = fc
  .record({
    firstOffset: fc.nat(30),
    length: fc.integer({ min: 1, max: 12 }),
    deliveryState: fc.constantFrom<DeliveryState>(0, 2, 4),
    deliveryCount: fc.integer({ min: 1, max: 2 }),
  })
  .map(({ length, ...it }) => ({ ...it, lastOffset: it.firstOffset + length - 1 }));

it('has the newest state of each record from the start offset on, in as few batches as possible', async () => {
  const write = fc.record({
    batches: fc.array(batch, { maxLength: 5 }),
    startOffset: fc.oneof(fc.constant(-1), fc.nat(40)),
  });
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 6 }), (writes) => {
      let merged: readonly StateBatch[] = [];
      const expected = new Map<number, string>();
      for (const { batches, startOffset } of writes) {
        merged = mergeBatches(merged, batches, startOffset);
        for (const it of batches)
          for (let at = it.firstOffset; at <= it.lastOffset; at++) expected.set(at, stateOf(it));
        for (const at of expected.keys()) if (at < startOffset) expected.delete(at);
      }
      const found = new Map<number, string>();
      for (const it of merged)
        for (let at = it.firstOffset; at <= it.lastOffset; at++) {
          expect(found.has(at)).toBe(false);
          found.set(at, stateOf(it));
        }
      expect([...found]).toEqual([...expected].sort(([a], [b]) => a - b));
      for (const [index, it] of merged.entries()) {
        const next = merged[index + 1];
        const isTouching = next?.firstOffset === it.lastOffset + 1;
        if (next !== undefined && isTouching) expect(stateOf(next)).not.toBe(stateOf(it));
      }
    }),
    { numRuns: runs(300) },
  );
});

const stateOf = ({ deliveryState, deliveryCount }: StateBatch): string =>
  `${deliveryState}/${deliveryCount}`;
