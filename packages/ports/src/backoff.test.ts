import { expect, it } from 'vitest';
import { backoffMs } from './backoff.ts';
import type { Random } from './random.ts';

const always = (value: number): Random => ({ uint32: () => value }) as Random;

it('doubles the pause up to its limit, however many failures there are', () => {
  const pauses = [0, 1, 2, 3, 4, 5_000].map((it) => backoffMs({ firstMs: 100, maxMs: 1_000 }, it));
  expect(pauses).toEqual([100, 200, 400, 800, 1_000, 1_000]);
  expect(backoffMs({ firstMs: 0, maxMs: 1_000 }, 5_000)).toBe(0);
});

it('lets chance take away a part of the pause, also at the limit, but never all of it', () => {
  const pausesWith = (jitter: number): number[] =>
    [0, 2 ** 31, 2 ** 32 - 1].map((it) =>
      backoffMs({ firstMs: 100, maxMs: 1_000, jitter }, 9, always(it)),
    );
  expect(pausesWith(0.5)).toEqual([1_000, 750, 501]);
  expect(pausesWith(1)).toEqual([1_000, 500, 1]);
});
