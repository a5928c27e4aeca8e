/**
 * With `syncMode: 'on-demand'`, a TanStack DB collection loads only the rows that its live queries need, so that a
 * query does not have to wait for the whole of a large table. This file selects those rows.
 */
import { makeComparator } from '@tanstack/db';
import type { LoadSubsetOptions } from '@tanstack/db';
import { propertyOf } from '../table/columns.ts';
import type { RowSource } from '../table/parted-map.ts';
import type { RowsToSearch } from '../table/table.ts';
import { conditionOf } from './conditions.ts';
import type { Condition } from './conditions.ts';

type Entry<Row> = readonly [key: string, row: Row];
type Compare = (one: unknown, other: unknown) => number;

export class Subsets<Row extends object> {
  readonly #conditions = new Map<LoadSubsetOptions, Condition<Row>>();

  /** Whether a query needs the row. */
  isNeeded(row: Row): boolean {
    for (const { test } of this.#conditions.values()) if (test(row) !== false) return true;
    return false;
  }

  /** Remembers the query, and selects its rows. */
  add(
    options: LoadSubsetOptions,
    { stored, hidden, changed }: RowsToSearch<Row>,
  ): readonly Entry<Row>[] {
    const { where } = options;
    const condition = conditionOf<Row>(where, (path) => (row) => propertyOf(row, path));
    this.#conditions.set(options, condition);
    const selected = selectionFor<Row>(options, condition.isExact);
    for (const source of [...stored, changed]) {
      const { test } = conditionOf<number>(where, source.read);
      const mayHide = source !== changed && hidden.size > 0;
      const isReversed = selected.begin(source);
      for (let n = 0; n < source.count; n++) {
        const at = isReversed ? source.count - 1 - n : n;
        if (test(at) !== false && !(mayHide && hidden.has(source.keyAt(at)))) selected.consider(at);
      }
    }
    return selected.rows;
  }

  remove(options: LoadSubsetOptions): void {
    this.#conditions.delete(options);
  }
}

interface Selection<Row> {
  /** The next rows are from this source. Returns whether it is better to begin with the last row. */
  begin(source: RowSource<Row>): boolean;
  consider(at: number): void;
  readonly rows: readonly Entry<Row>[];
}

function selectionFor<Row>(
  { limit, offset = 0, orderBy, cursor }: LoadSubsetOptions,
  isExact: boolean,
): Selection<Row> {
  // The first rows by the order are the rows of the query only if the query has no cursor and every condition is known.
  if (limit === undefined || orderBy === undefined || !isExact || cursor !== undefined)
    return new AllRows();
  const paths = orderBy.map(({ expression }) =>
    expression.type === 'ref' ? (expression.path as readonly string[]) : undefined,
  );
  if (paths.includes(undefined)) return new AllRows();
  const { compareOptions } = orderBy[0]!;
  return new FirstRows(limit + offset, paths[0]!, withFastNumbers(compareOptions));
}

/** The library's comparison is slow for numbers, and a large table needs many comparisons. */
function withFastNumbers(options: Parameters<typeof makeComparator>[0]): Compare {
  const compare = makeComparator(options);
  const sign = options.direction === 'asc' ? 1 : -1;
  return (one, other) => {
    const difference =
      typeof one === 'number' && typeof other === 'number' ? (one - other) * sign : NaN;
    return Number.isNaN(difference) ? compare(one, other) : difference;
  };
}

class AllRows<Row> implements Selection<Row> {
  readonly rows: Entry<Row>[] = [];
  #source: RowSource<Row> | undefined;

  begin(source: RowSource<Row>): boolean {
    this.#source = source;
    return false;
  }

  consider(at: number): void {
    this.rows.push(this.#source!.take(at));
  }
}

/** Collects this many rows more than needed before it sorts them, so that it sorts less often. */
const SORTED_AT_ONCE = 100;

interface Found<Row> {
  readonly source: RowSource<Row>;
  readonly at: number;
  /** The value of the first field of the order. */
  readonly value: unknown;
}

/** The first rows by the first field of the order, with all rows that are equal to the last of them. */
class FirstRows<Row> implements Selection<Row> {
  readonly #count: number;
  readonly #path: readonly string[];
  readonly #compare: Compare;
  #source: RowSource<Row> | undefined;
  #read: (at: number) => unknown = () => undefined;
  #best: Found<Row>[] = [];
  #last: Found<Row> | undefined;

  constructor(count: number, path: readonly string[], compare: Compare) {
    this.#count = count;
    this.#path = path;
    this.#compare = compare;
  }

  begin(source: RowSource<Row>): boolean {
    this.#source = source;
    this.#read = source.read(this.#path);
    // Rows are often in the order of their creation. When the best rows come first, most others need one comparison.
    return source.count > 1 && this.#compare(this.#read(0), this.#read(source.count - 1)) > 0;
  }

  consider(at: number): void {
    if (this.#count === 0) return;
    const value = this.#read(at);
    if (this.#last !== undefined && this.#compare(value, this.#last.value) > 0) return;
    this.#best.push({ source: this.#source!, at, value });
    if (this.#best.length >= 2 * this.#count + SORTED_AT_ONCE) this.#shorten();
  }

  get rows(): readonly Entry<Row>[] {
    this.#shorten();
    return this.#best.map(({ source, at }) => source.take(at));
  }

  #shorten(): void {
    this.#best.sort((one, other) => this.#compare(one.value, other.value));
    const last = this.#best[this.#count - 1];
    if (last === undefined) return;
    this.#last = last;
    this.#best = this.#best.filter(
      ({ value }, at) => at < this.#count || this.#compare(value, last.value) === 0,
    );
  }
}
