/** Helps a scan of an index with its ranges, and with the lists of places that it finds in them. */
import { ANY_ITEM, partsOf } from '../../queries/index-key.ts';
import type { IndexRange, Selection } from '../../queries/selection.ts';
import type { Place } from './prefix-merge.ts';

/** Adds the prefixes behind which the rows lie that have one entry for their whole list. */
export function withAnyItem(prefixes: readonly string[], listAt: number): string[] {
  const replaced = (part: string, at: number): string => (at === listAt ? ANY_ITEM : part);
  const more = new Set(prefixes.map((it) => partsOf(it).map(replaced).join('')));
  return [...prefixes, ...more].sort();
}

export function* shortened(
  places: Iterable<Place>,
  length: number,
  isOfAnyItem: boolean,
): Generator<Place> {
  for (const [indexKey, keyAt, isHiddenPlace = false] of places) {
    const shortKeyAt = keyAt === undefined ? keyAt : keyAt - length;
    yield [indexKey.slice(length), shortKeyAt, isHiddenPlace, isOfAnyItem];
  }
}

/** Takes two lists in the same order. Of two places with one index key, it gives the first that has a row. */
export function* merged(
  first: Iterator<Place>,
  second: Iterator<Place>,
  isDescending: boolean,
): Generator<Place> {
  let one: Place | undefined = first.next().value;
  let other: Place | undefined = second.next().value;
  while (one !== undefined || other !== undefined) {
    if (one !== undefined && one[0] === other?.[0]) {
      if (one[1] === undefined) one = other;
      other = second.next().value;
    }
    if (one !== undefined && (other === undefined || one[0] < other[0] !== isDescending)) {
      yield one;
      one = first.next().value;
    } else {
      yield other!;
      other = second.next().value;
    }
  }
}

/** In the direction of the selection. */
export function rangesBehind(
  { ranges, isDescending }: Pick<Selection, 'ranges' | 'isDescending'>,
  after: string | undefined,
): IndexRange[] {
  const cut = ([from, to]: IndexRange): IndexRange => {
    if (after === undefined) return [from, to];
    return isDescending
      ? [from, after < to ? after : to]
      : [after < from ? from : `${after}\u0000`, to];
  };
  const rest = ranges.map(cut).filter(([from, to]) => from < to);
  if (isDescending) rest.reverse();
  return rest;
}
