/** Ranges of index keys. In each list they are ascending and apart, but some may be empty. */
import { ABOVE } from './index-key.ts';

/** `from` is included, and `to` is not. */
export type IndexRange = readonly [from: string, to: string];

/** The number of the first items for which `isInFront` holds. */
export function countInFront<T>(items: readonly T[], isInFront: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >> 1;
    if (isInFront(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export const isWithin = (ranges: readonly IndexRange[], indexKey: string | undefined): boolean =>
  indexKey !== undefined &&
  indexKey < (ranges[countInFront(ranges, ([from]) => from <= indexKey) - 1]?.[1] ?? '');

/** The result has no empty range. */
export function commonRanges(
  some: readonly IndexRange[],
  others: readonly IndexRange[],
): IndexRange[] {
  const common: IndexRange[] = [];
  let at = 0;
  for (const [start, end] of some)
    for (; at < others.length; at++) {
      const [from, to] = others[at]!;
      const range = [from > start ? from : start, to < end ? to : end] as const;
      if (range[0] < range[1]) common.push(range);
      if (to > end) break;
    }
  return common;
}

/** Each range behind each prefix. Without prefixes they stay as they are. */
export const withPrefixes = (
  prefixes: readonly string[] | undefined,
  ranges: readonly IndexRange[],
): readonly IndexRange[] =>
  prefixes?.flatMap((it) => ranges.map(([from, to]): IndexRange => [it + from, it + to])) ?? ranges;

export const ALL_KEYS: readonly IndexRange[] = [['', ABOVE]];
