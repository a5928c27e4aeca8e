/**
 * A table holds one row for each key of a topic. This module stores those rows as columns: one array of values for each
 * property. A web page saves snapshots of its tables in this form, because a few long arrays load several times faster
 * than many objects. A query can search the columns directly, and create objects only for the matching rows.
 */

/** All rows have the same properties, in the same order. */
export interface Columns {
  readonly count: number;
  /** The number of the property that contains the keys of the rows. If there is none, the keys come last. */
  readonly keyColumn: number;
  readonly names: readonly string[];
  readonly columns: readonly Column[];
}

/** The values of one property. If all are texts, they are one long text, which needs far fewer objects. */
type Column = readonly unknown[] | Texts;

interface Texts {
  readonly text: string;
  readonly lengths: readonly number[];
}

type Entry = readonly [key: string, row: unknown];

/** Returns undefined if the rows are not plain objects with the same properties. */
export function toColumns(entries: readonly Entry[]): Columns | undefined {
  const [first] = entries;
  if (first === undefined || !isPlain(first[1])) return undefined;
  const names = Object.keys(first[1]);
  // An assignment to this name would change the prototype of the row.
  if (names.includes('__proto__')) return undefined;
  const values: unknown[][] = names.map(() => []);
  const keys: string[] = [];
  for (const [key, row] of entries) {
    if (!isPlain(row)) return undefined;
    const own = Object.keys(row);
    if (own.length !== names.length || own.some((name, at) => name !== names[at])) return undefined;
    keys.push(key);
    names.forEach((name, at) => values[at]!.push(row[name]));
  }
  const found = values.findIndex((column) => column.every((value, at) => value === keys[at]));
  const isFound = found >= 0;
  return {
    count: keys.length,
    keyColumn: isFound ? found : names.length,
    names,
    columns: (isFound ? values : [...values, keys]).map(toColumn),
  };
}

const toColumn = (values: readonly unknown[]): Column =>
  values.every((value) => typeof value === 'string')
    ? { text: values.join(''), lengths: values.map(({ length }) => length) }
    : values;

/** Reads rows that are stored as columns. */
export class ColumnRows {
  readonly count: number;
  readonly #columns: Columns;
  readonly #readers: readonly ((at: number) => unknown)[];

  constructor(columns: Columns) {
    this.count = columns.count;
    this.#columns = columns;
    this.#readers = columns.columns.map(readerOf);
  }

  keyAt(at: number): string {
    return this.#readers[this.#columns.keyColumn]!(at) as string;
  }

  rowAt(at: number): object {
    const { names } = this.#columns;
    const row: Record<string, unknown> = {};
    for (let n = 0; n < names.length; n++) row[names[n]!] = this.#readers[n]!(at);
    return row;
  }

  /** Returns a function that reads a property of a row. */
  read([name, ...inner]: readonly string[]): (at: number) => unknown {
    const column = this.#readers[this.#columns.names.indexOf(name!)];
    if (column === undefined) return () => undefined;
    return inner.length === 0 ? column : (at) => propertyOf(column(at), inner);
  }
}

function readerOf(column: Column): (at: number) => unknown {
  if (!('text' in column)) return (at) => column[at];
  const { text, lengths } = column;
  let ends: Int32Array | undefined;
  return (at) => {
    ends ??= endsOf(lengths);
    return text.slice(at === 0 ? 0 : ends[at - 1], ends[at]);
  };
}

function endsOf(lengths: readonly number[]): Int32Array {
  const ends = new Int32Array(lengths.length);
  let end = 0;
  for (let at = 0; at < lengths.length; at++) ends[at] = end += lengths[at]!;
  return ends;
}

/** The value behind a path of property names. Undefined if a part of the path is missing. */
export function propertyOf(value: unknown, path: readonly string[]): unknown {
  let found = value;
  for (const name of path) found = (found as Readonly<Record<string, unknown>> | null)?.[name];
  return found;
}

const isPlain = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' &&
  value !== null &&
  (Object.getPrototypeOf(value) === Object.prototype || Object.getPrototypeOf(value) === null);
