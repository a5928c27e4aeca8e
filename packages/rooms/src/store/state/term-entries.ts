/** Writes the entries by which an index over words finds a row: each of the row's usual entries again behind each of its terms. */
import { partOfKey } from '../../queries/index-key.ts';
import { termsOf } from '../../queries/search/terms.ts';
import type { BufferedTable } from '../table/buffered-table.ts';
import { BYTES, integersCodec, type Codec } from '../table/codecs.ts';
import { textKey } from '../table/keys.ts';
import { OF_INDEX } from './layout.ts';

/** Where the row's key begins in the index key. It has no offset, so a change of other fields leaves the entry alone. */
export const ENTRY: Codec<[keyAt: number]> = integersCodec(1);

/** The only term of a row that would have too many entries. No word has this character. */
export const ANY_TERM = '*';

/** Of the entries of one row, in characters. Long index keys, lists and hidden places multiply them. */
const SIZE_MAX = 400_000;
const ENTRY_SIZE = 24;

export type Entry = readonly [space: string, indexKey: string];

export interface Entered {
  readonly entries: readonly Entry[];
  /** A result of `termListOf`. */
  readonly terms: readonly string[] | undefined;
}

export const termListOf = (field: string, json: object): string[] => [
  ...(termsOf(field, json) ?? [ANY_TERM]),
];

/** The entries of a space lie by term behind this. `ofRoom` is the prefix of the index and the room. */
export const prefixOfTerms = (ofRoom: string, space: string): string =>
  ofRoom + OF_INDEX.terms + space;

function enteredTerms({ entries, terms = [] }: Entered): readonly string[] {
  const size = entries.reduce((sum, [, indexKey]) => sum + ENTRY_SIZE + indexKey.length, 0);
  return size * terms.length > SIZE_MAX ? [ANY_TERM] : terms;
}

/** With `keepsCommon`, the earlier entries are known to exist and to have the same index keys, so only the difference is written. */
export function changeTermEntries(
  table: BufferedTable,
  ofRoom: string,
  key: string,
  [earlier, now]: readonly [Entered, Entered],
  keepsCommon: boolean,
): void {
  const before = enteredTerms(earlier);
  const after = enteredTerms(now);
  const without = (terms: readonly string[], others: readonly string[]): string[] => {
    const common = new Set(keepsCommon ? others : []);
    return terms.filter((it) => !common.has(it)).map(textKey);
  };
  const removed = without(before, after);
  const added = without(after, before);
  for (const [space, indexKey] of earlier.entries) {
    const front = prefixOfTerms(ofRoom, space);
    const end = ` ${textKey(indexKey)}`;
    for (const term of removed) table.delete(front + term + end);
  }
  for (const [space, indexKey] of now.entries) {
    const front = prefixOfTerms(ofRoom, space);
    const end = ` ${textKey(indexKey)}`;
    const value = ENTRY.encode([indexKey.length - partOfKey(key).length]);
    for (const term of added) table.put(front + term + end, value, BYTES);
  }
}
