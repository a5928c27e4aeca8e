import { offset, utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { RowDifferences, type Holder } from './row-differences.ts';

/** A key, whether the record has a value, and the logs that have the record. */
type Entry = readonly [key: string, hasValue: boolean, holder: Holder];

/** The number of keys that differ, in each pass. */
const passesOf = (entries: readonly Entry[], keysMax = 100): readonly number[] => {
  const rows = new RowDifferences(keysMax);
  const counts: number[] = [];
  do {
    entries.forEach(([key, hasValue, holder], at) => {
      const value = hasValue ? new Uint8Array(0) : null;
      rows.add({ key: utf8Encode(key), value, offset: offset(at) }, holder);
    });
    counts.push(rows.count);
  } while (rows.beginNextPass());
  return counts;
};

it.each<[string, number, ...(readonly [boolean, Holder])[]]>([
  ['a row that only the mirror has', 1, [true, 'mirror']],
  ['a row that only the source has', 1, [true, 'source']],
  ['a row that a later record replaces', 0, [true, 'mirror'], [true, 'both']],
  ['a row whose tombstone is yet to be copied', 0, [true, 'mirror'], [false, 'ahead']],
  ['a row whose tombstone has expired at the source', 0, [true, 'mirror'], [false, 'mirror']],
  ['a row whose tombstone the source has lost', 1, [true, 'both'], [false, 'mirror']],
  ['a row whose update the source has lost', 1, [true, 'both'], [true, 'mirror']],
])('%s makes %i difference', (_, count, ...records) => {
  expect(passesOf(records.map((it) => ['key', ...it]))).toEqual([count]);
});

it('compares more keys than fit into memory in several passes', () => {
  const entries = Array.from({ length: 1_000 }, (_, at): Entry => [
    `key ${at}`,
    true,
    at % 100 === 0 ? 'mirror' : 'both',
  ]);
  const passes = passesOf(entries);
  expect(passes.length).toBeGreaterThanOrEqual(10);
  expect(passes.reduce((sum, it) => sum + it)).toBe(10);
});
