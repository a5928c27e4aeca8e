/** The types of counts and sums by group. */
import type { Filter, Indexes, PathOf } from '../api.ts';

/** Which rows are meant, and what is told of them. */
export type TotalsOptions<V = unknown, I extends Indexes = Indexes, Sum = PathOf<V>> = Filter<
  V,
  I
> & {
  /** Rows with the same value in this field form a group. With a list such as `labels[]`, a row is in the group of each item. */
  readonly by?: PathOf<Exclude<V, null>> | undefined;
  /** At most 8 fields, whose numbers are added up. */
  readonly sum?: readonly (Sum & PathOf<Exclude<V, null>>)[] | undefined;
};

/** The totals of one group. */
export interface Group<Sum extends string = string> {
  readonly count: number;
  readonly sums: Readonly<Record<Sum, number>>;
}

/** By their value, in ascending order. A date is its ISO text. `undefined` has the rows without a value, or without `by` all rows. */
export type Groups<Sum extends string = string> = ReadonlyMap<
  string | number | boolean | null | undefined,
  Group<Sum>
>;
