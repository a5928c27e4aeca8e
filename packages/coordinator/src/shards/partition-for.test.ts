import { expect, it } from 'vitest';
import { partitionFor } from './partition-for.ts';

it.each([
  ['', 0],
  ['readers', 28],
  ['console-consumer-12345', 6],
  ['größe-😀', 21],
  // The hash of this string is -2^31, which has no positive counterpart.
  ['polygenelubricants', 0],
])('returns the same partition as Kafka for %j', (groupId, partition) => {
  expect(partitionFor(groupId, 50)).toBe(partition);
});
