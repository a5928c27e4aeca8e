/** How two selections of one topic relate to each other. */
import { commonRanges } from './ranges.ts';
import type { Selection } from './selection.ts';
import { chainIn } from './virtual-topic.ts';

const texts = /*@__PURE__*/ new WeakMap<object, string>();

function textOf(data: object | undefined): string | undefined {
  if (data && !texts.has(data)) texts.set(data, JSON.stringify(data));
  return data && texts.get(data);
}

/** Whether a row that both have has the same index key in them. */
const isSameOrder = ({ table, fields, indexing, prefixes }: Selection, other: Selection): boolean =>
  table === other.table &&
  indexing === other.indexing &&
  fields.length === other.fields.length &&
  fields.every((field, at) => field === other.fields[at]) &&
  textOf(prefixes) === textOf(other.prefixes);

/** A filter makes another index, which lacks the rows that do not pass. */
export const isSameIndex = (one: Selection, other: Selection): boolean =>
  isSameOrder(one, other) && textOf(one.filter) === textOf(other.filter);

/** Whether each range of the index of `held` has all rows that the same range has in that of `wanted`. */
export const includesIndex = (held: Selection, wanted: Selection): boolean =>
  held.filter ? isSameIndex(held, wanted) : isSameOrder(held, wanted);

/** Whether the answer to `held` may have rows that lie in the ranges of `wanted`. */
export const mayHaveRowsOf = (wanted: Selection, held: Selection): boolean =>
  held.limit > 0 &&
  held.table === wanted.table &&
  (!!(chainIn(held) ?? chainIn(wanted)) ||
    !isSameOrder(held, wanted) ||
    commonRanges(held.ranges, wanted.ranges).length > 0);
