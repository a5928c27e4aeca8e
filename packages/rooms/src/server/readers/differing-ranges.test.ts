import { seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { EMPTY_DIGEST, toggleRow } from '../../records/digest.ts';
import { RANGES_MAX, differingRanges } from './differing-ranges.ts';

/** Both sides have the timestamp of each offset's row, or 0. */
async function repair(server: Uint8Array, copy: Uint8Array, asksOnce = false) {
  const cost = { questions: 0, bounds: 0, scanned: 0, sent: 0 };
  const all = { from: 0, to: server.length, rows: server.filter(Boolean).length };
  const ranges = await differingRanges(all, {
    asksOnce,
    async scan({ from, to, rows }, visit) {
      cost.scanned += rows;
      for (let offset = from; offset < to; offset++)
        if (server[offset]) visit({ offset, timestampMs: server[offset]! });
    },
    async ask(bounds) {
      cost.questions++;
      cost.bounds += bounds.length;
      let [at, digest] = [0, EMPTY_DIGEST];
      return bounds.map((bound) => {
        for (; at < bound; at++) if (copy[at]) digest = toggleRow(digest, at, copy[at]!);
        return digest;
      });
    },
  });
  for (const { from, to, rows } of ranges!) {
    copy.set(server.subarray(from, to), from);
    cost.sent += rows;
  }
  expect(copy.findIndex((stamp, at) => stamp !== server[at])).toBe(-1);
  return { ...cost, ranges: ranges!.length };
}

it('finds all that differs, and no row that both have', async () => {
  const random = seededRandom(1);
  for (let size = 1; size < 200; size++) {
    const server = random.bytes(size).map((it) => it % 3);
    const copy = server.map((it) =>
      random.uint32() % (1 + (size % 9)) ? it : random.uint32() % 3,
    );
    const lacking = server.filter((it, at) => it > 0 && it !== copy[at]).length;
    expect((await repair(server, copy)).sent).toBe(lacking);
  }
});

it.each([1, 100])('costs by the difference: %i of 100,000', async (count) => {
  const copy = new Uint8Array(100_000).fill(1);
  const cost = await repair(
    copy.map((_, at) => Number(at % (copy.length / count) !== 7)),
    copy,
  );
  expect(cost.sent).toBe(0);
  expect(cost.bounds).toBeLessThan(260 + 32 * count);
  expect(cost.scanned).toBeLessThan(150_000);
});

it('holds a limited number of ranges if all differ', async () => {
  const copy = new Uint8Array(100_000).fill(1);
  const { ranges } = await repair(
    copy.map(() => 2),
    copy,
  );
  expect(ranges).toBeLessThanOrEqual(RANGES_MAX);
});

it('counts the ranges that it has found against that limit', async () => {
  const server = new Uint8Array(4 * RANGES_MAX).fill(1);
  // The copy lacks four rows, has other versions of the next four, and so on.
  const copy = server.map((_, at) => (at % 8 < 4 ? 0 : 2));
  expect((await repair(server, copy)).ranges).toBe(RANGES_MAX);
});

it.each([
  ['the copy has no rows', 1, 0],
  ['the server has no rows', 0, 1],
])('asks no further question about a range in which %s', async (_, ofServer, ofCopy) => {
  const cost = await repair(new Uint8Array(100).fill(ofServer), new Uint8Array(100).fill(ofCopy));
  expect(cost.questions).toBe(1);
});

it('finds each row with one question if it is to ask once', async () => {
  const server = new Uint8Array(300).map((_, at) => Number(at % 3 === 0));
  const copy = server.slice();
  copy[30] = 2;
  copy[61] = 1;
  expect(await repair(server, copy, true)).toMatchObject({ questions: 1, sent: 1, ranges: 2 });
});

it('gives up if the copy does not answer', async () => {
  const sides = { scan: async () => {}, ask: async () => undefined };
  expect(await differingRanges({ from: 0, to: 9, rows: 0 }, sides)).toBeUndefined();
});
