/** The entries that one row has in one index. */
import { ANY_ITEM, eachKeyIn, partsOf } from '../../queries/index-key.ts';
import { isList } from '../../queries/paths.ts';
import { hiddenPlacesOf } from '../../queries/row-keys.ts';
import { integersCodec, type Codec } from '../table/codecs.ts';
import { OF_INDEX } from './layout.ts';

/**
 * Where the row's key begins in the index key. It has no offset, so a change of other fields leaves the entry alone. The second
 * number is set for a cut key whose whole key is entered too (long-entries.ts).
 */
export const ENTRY: Codec<[keyAt: number, hasWholeKey?: 1] & readonly number[]> = integersCodec(1);

export type Entry = readonly [space: string, indexKey: string];

/** The results of `indexKeyOf` for a row, by its stored values and by its schema's output. */
export interface KeyPair {
  readonly stored?: string | undefined;
  readonly output?: string | undefined;
}

/** Its own pair is cut (queries/cut-keys.ts). */
export interface RowKeys extends KeyPair {
  /** Set if the row has a long text. */
  readonly whole?: KeyPair | undefined;
  /** Only in the note of a migrated row, in an index over words. */
  readonly terms?: readonly string[] | undefined;
}

export const areSameKeys = (one: KeyPair | undefined, other: KeyPair | undefined): boolean =>
  one?.stored === other?.stored && one?.output === other?.output;

export const isChangedBySchema = ({ stored, output, whole }: RowKeys): boolean =>
  stored !== output || whole?.stored !== whole?.output;

/** The keys of a row's entries, behind the prefix of the index and the room. `hideable` is as in `IndexTraits`. */
export function entriesOf({ stored, output }: KeyPair, hideable: readonly number[]): Entry[] {
  const entries: Entry[] = [];
  for (const indexKey of eachKeyIn(output))
    entries.push([output === stored ? OF_INDEX.entries : OF_INDEX.output, indexKey]);
  if (stored !== output)
    for (const indexKey of eachKeyIn(stored)) entries.push([OF_INDEX.stored, indexKey]);
  if (hideable.length === 0) return entries;
  const places = new Set(entries.flatMap(([, indexKey]) => hiddenPlacesOf(indexKey, hideable)));
  for (const place of places) entries.push([OF_INDEX.hidden, place]);
  return entries;
}

/** Takes a result of `indexKeyOf`. */
export function hasAnyItem(fields: readonly string[], indexKeys: string | undefined): boolean {
  const at = fields.findIndex(isList);
  return at >= 0 && !!indexKeys && partsOf(indexKeys.split('\n', 1)[0]!)[at] === ANY_ITEM;
}
