import { expect, it } from 'vitest';
import { NOTHING_READ, isInLog } from './checkpoint.ts';
import type { PartitionClient } from './partition-client.ts';

it('notices a restored log, although retention had left no batch to read', async () => {
  const endingAt = (end: number): PartitionClient =>
    ({ offsetAt: () => Promise.resolve(end) }) as unknown as PartitionClient;
  const checkpoint = { ...NOTHING_READ, nextOffset: 10 };
  expect(await isInLog(endingAt(10), checkpoint)).toBe(true);
  expect(await isInLog(endingAt(9), checkpoint)).toBe(false);
});
