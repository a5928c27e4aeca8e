import { expect, it } from 'vitest';
import { joined, joinedCopy } from './joined.ts';

it.each([joined, joinedCopy])('puts the chunks together in their order', (join) => {
  const middle = Uint8Array.of(9, 2, 3, 9).subarray(1, 3);
  expect([...join([Uint8Array.of(1), new Uint8Array(), middle])]).toEqual([1, 2, 3]);
  expect(join([])).toHaveLength(0);
});

it('copies a single chunk only on request', () => {
  const chunk = Uint8Array.of(1, 2);
  expect(joined([chunk])).toBe(chunk);
  expect(joinedCopy([chunk])).toEqual(chunk);
  expect(joinedCopy([chunk]).buffer).not.toBe(chunk.buffer);
});
