import { expect, it } from 'vitest';
import { TokenBucket } from './token-bucket.ts';

it('is full at first, may get into debt, and fills again up to its size', () => {
  const bucket = new TokenBucket(11_000);
  expect(bucket.waitMs(22, 2, 5)).toBeLessThanOrEqual(0);
  bucket.take(32, 2, 5);
  // The full bucket had 22 tokens: 2 per second for 11 seconds.
  expect([5, 2_005, 5_005].map((nowMs) => bucket.waitMs(0, 2, nowMs))).toEqual([5_000, 3_000, 0]);
  expect(bucket.waitMs(22, 2, 5_005)).toBe(11_000);
  bucket.take(22, 2, 60_000);
  expect(bucket.waitMs(1, 2, 60_000)).toBe(500);
});

it('pays a debt at the new rate, and forgets it without a limit', () => {
  const bucket = new TokenBucket(1_000);
  bucket.take(30, 10, 0);
  expect(bucket.waitMs(0, 20, 0)).toBe(1_000);
  bucket.take(1e9, Infinity, 0);
  expect(bucket.waitMs(1, Infinity, 0)).toBeLessThan(0);
  bucket.take(10, 10, 0);
  expect(bucket.waitMs(0, 10, 0)).toBe(0);
});

it('gives a token in the end, even if it holds less than one', () => {
  const bucket = new TokenBucket(1_000);
  bucket.take(1, 0.25, 0);
  expect(bucket.waitMs(1, 0.25, 7_000)).toBe(0);
});
