import { expect, it } from 'vitest';
import { wholeTable } from '../../../queries/selection.ts';
import type { SearchedCopy } from '../../link.ts';
import type { AnyTopic } from '../messages.ts';
import { Pass } from './search.ts';

const selection = wholeTable('');
const copyOf = (id: number, completeAtMs: number, atMs: number): SearchedCopy => ({
  ...{ id, name: `jobs?${id}`, selection, offset: 5, heardOffset: 5, ownSequence: 0 },
  completeAtMs,
  reached: { offset: 5, timestampMs: 0, atMs },
});

// Both copies have one offset, and only the first has the row.
it.each([
  ["the server's clock if the device's was put back", copyOf(1, 900, 10), copyOf(2, 100, 20), 0],
  ["the server's clock if the device's was put forward", copyOf(1, 100, 20), copyOf(2, 900, 10), 1],
  ["the device's clock if one has no other time", copyOf(1, 800, Infinity), copyOf(2, 900, 20), 0],
])('orders two stored answers by %s', (_, first, second, size) => {
  const pass = new Pass({ name: 'jobs' } as AnyTopic, selection, '', [first, second]);
  const value = Uint8Array.of(0x7b, 0x7d);
  const row = { key: 'b', value, offset: 1, timestampMs: 0, author: null, headers: [] };
  pass.add({ key: 'b', row, holders: [1], offset: 5, ownSequence: 0 } as never);
  expect(pass.end({ type: 'end', torn: [], isPartial: false }).rows.size).toBe(size);
});
