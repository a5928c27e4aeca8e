/** Tests the order in which the console lists the records of several partitions. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ReadingOrder } from './reading-order.ts';

/** Returns cuts (see reading-order.ts). `sizes` has the number of records between two cuts, for each partition. */
const cutsOf = (start: readonly number[], sizes: readonly (readonly number[])[]) => {
  const cuts = [start];
  for (const section of sizes)
    cuts.push(cuts.at(-1)!.map((offset, index) => offset + (section[index] ?? 0)));
  return cuts;
};

describe('the reading order', () => {
  it('contains each offset of each partition exactly once, and finds the piece of a row', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.nat(1000), { minLength: 1, maxLength: 5 }),
        fc.array(fc.array(fc.nat(900), { minLength: 5, maxLength: 5 }), { maxLength: 3 }),
        fc.integer({ min: 10, max: 300 }),
        (start, sizes, pieceRows) => {
          const cuts = cutsOf(start, sizes);
          const partitions = start.map((_, index) => index * 2);
          const order = new ReadingOrder(partitions, cuts, pieceRows);
          const next = new Map(partitions.map((partition, index) => [partition, start[index]!]));
          let row = 0;
          for (let number = 0; number < order.pieces; number += 1) {
            const piece = order.piece(number);
            expect(piece.firstRow).toBe(row);
            for (const { partition, from, until } of piece.ranges) {
              expect(from).toBe(next.get(partition));
              next.set(partition, until);
              row += until - from;
            }
            expect(piece.firstRow + piece.rows).toBe(row);
            if (piece.rows > 0) {
              expect(order.pieceAt(piece.firstRow)).toBe(number);
              expect(order.pieceAt(row - 1)).toBe(number);
            }
          }
          expect(row).toBe(order.rows);
          expect([...next.values()]).toEqual(cuts.at(-1));
        },
      ),
      { numRuns: 40 },
    );
  });

  it('starts a new piece at every cut', () => {
    const order = new ReadingOrder(
      [0, 1],
      [
        [0, 0],
        [700, 10],
        [1000, 1000],
      ],
    );
    const piece = order.piece(order.pieceAt(710));
    expect(piece.firstRow).toBe(710);
    expect(piece.ranges.map(({ from }) => from)).toEqual([700, 10]);
  });

  it('finds a piece of a topic with a billion records', () => {
    const order = new ReadingOrder([0], [[0], [1_000_000_000]]);
    expect(order.piece(order.pieceAt(123_456_789)).ranges[0]!.from).toBeLessThan(123_456_790);
  });
});
