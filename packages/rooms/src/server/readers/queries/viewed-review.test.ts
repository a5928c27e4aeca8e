import { expect, it } from 'vitest';
import type { Position } from '../../../records/room-record.ts';
import { CHANGES_MAX } from '../../log/taken-back.ts';
import { ViewedReview } from './viewed-review.ts';

const OWN = 'ann|1';

const positionAt = (offset: number): Position => ({ offset, timestampMs: 1000 + offset });

/** In the log, each of `count` rows is followed by its tombstone. `isOwn` tells which rows the page has written. */
function start(count: number, isOwn: (offset: number) => boolean, logStart = 0) {
  const recordAt = (offset: number) => ({
    ...positionAt(offset),
    key: String(offset - (offset % 2)),
    writer: isOwn(offset) ? OWN : 'bob|1',
  });
  const store = {
    rows: {
      between(_: string, { after }: { after: number }, options: { count: number }) {
        const rows = [];
        let offset = (after + 1) | 1;
        for (; offset < 2 * count && rows.length < options.count; offset += 2)
          rows.push({ record: recordAt(offset) });
        return { rows, isAll: offset >= 2 * count };
      },
    },
    writes: { following: () => [] },
    versions: (_: string, [key]: string[], visit: (offset: number) => void) => visit(Number(key)),
  };
  const partition = {
    hasRows: true,
    logStart,
    nextOffset: 0,
    sync: async () => void (partition.nextOffset = 2 * count),
    ask: async (read: (it: typeof store) => unknown) => read(store),
    read: async (_: string, offsets: number[]) => ({
      records: offsets.map(recordAt),
      count: offsets.length,
    }),
    async readAll(offsets: number[]) {
      if (offsets.some((offset) => offset < logStart || offset >= 2 * count))
        throw new RangeError('the log does not have this offset');
      return offsets.map(recordAt);
    },
  };
  const charges: number[] = [];
  const pauses: number[] = [];
  const rate = { scannedRowsPerSecond: 1000 };
  const page = {
    services: { app: { limits: { user: rate, connection: rate } } },
    allowance: { waitMs: () => 7, take: (_: string, rows: number) => charges.push(rows) },
    changes: {
      async pause(waitMs: number) {
        if (pauses.push(waitMs) > 100) throw new RangeError('the review does not end');
      },
    },
  };
  async function review(after?: Position): Promise<ViewedReview> {
    const question = { room: 'firm', writer: OWN, from: 0, after };
    const result = new ViewedReview(page as never, partition as never, question);
    await result.find();
    return result;
  }
  return { review, charges, pauses };
}

it("goes to the end of the log in one answer, however many of others' rows were deleted", async () => {
  const { review, charges, pauses } = start(250, (offset) => offset === 2 || offset === 498);
  const { gone, position, hasMore, edited } = await review();
  expect([...gone]).toEqual([2, 498]);
  expect({ position, hasMore, edited }).toEqual({
    position: positionAt(499),
    hasMore: false,
    edited: [],
  });
  expect(pauses).toEqual([7, 7, 7]);
  expect(charges).toEqual([100, 100, 50].map((read) => read + CHANGES_MAX + 1));
});

it("ends an answer after 2000 of the page's own writes, and goes on from there", async () => {
  const { review } = start(2001, () => true);
  const first = await review();
  expect([first.gone.size, first.position, first.hasMore]).toEqual([2000, positionAt(3999), true]);
  const second = await review(first.position);
  expect([[...second.gone], second.hasMore]).toEqual([[4000], false]);
});

it.each<[string, Position, number[]]>([
  ['the first of the log', positionAt(3), [4]],
  ['the last of the log', positionAt(5), []],
  ['that of another record since a restore', { offset: 3, timestampMs: 1 }, [0, 2, 4]],
  ['behind the log', positionAt(6), [0, 2, 4]],
  ['in front of the log', positionAt(2), [0, 2, 4]],
])('skips only what the page has passed if its position is %s', async (_, after, expected) => {
  const { gone } = await start(3, () => true, 3).review(after);
  expect([...gone]).toEqual(expected);
});

it('has no position in an empty log, and costs one row', async () => {
  const { review, charges } = start(0, () => true);
  expect(await review()).toMatchObject({ position: undefined, hasMore: false });
  expect(charges).toEqual([1]);
});
