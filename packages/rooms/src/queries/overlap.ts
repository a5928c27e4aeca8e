/** How two selections of one topic relate to each other. */
import type { Selection } from './selection.ts';

export const isSameIndex = ({ table, fields, indexing }: Selection, other: Selection): boolean =>
  table === other.table &&
  indexing === other.indexing &&
  fields.length === other.fields.length &&
  fields.every((field, at) => field === other.fields[at]);

/** Whether the answer to `held` may have rows that lie in the ranges of `wanted`. */
export const mayHaveRowsOf = (wanted: Selection, held: Selection): boolean =>
  held.limit > 0 &&
  held.table === wanted.table &&
  (!isSameIndex(held, wanted) ||
    held.ranges.some(([from, to]) =>
      wanted.ranges.some(([start, end]) => from < end && start < to),
    ));
