import { expect, it } from 'vitest';
import { exactOf, roundedOf } from './exact-sum.ts';

const sumOf = (...values: number[]): number =>
  roundedOf(values.reduce((sum, it) => sum + exactOf(it), 0n));

it.each([0, 1, -0.1, 5e-324, 2.5e-308, 1e300, -Number.MAX_VALUE])('keeps %d', (value) => {
  expect(sumOf(value)).toBe(value);
});

it('keeps no rest of a number that is taken out again', () => {
  expect(sumOf(1e20, 1, 0.1, -1e20, -0.1)).toBe(1);
});

it('rounds once, to the nearest number', () => {
  expect(sumOf(0.1, 0.2)).toBe(0.1 + 0.2);
  expect(sumOf(...Array(10).fill(0.1))).toBe(1);
  expect(sumOf(2 ** 53, 1, 2 ** -100)).toBe(2 ** 53 + 2);
  expect(sumOf(Number.MAX_VALUE, Number.MAX_VALUE)).toBe(Number.MAX_VALUE);
});
