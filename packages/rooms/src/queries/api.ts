/** The types of indexes, queries and tables. Pages, mutations and server code ask in the same way. */
import type { Topic, Versions } from '@odradek/client';

/** The names of the fields of a row, or of any kind of row in a union. */
export type FieldOf<V> = unknown extends V ? string : V extends unknown ? keyof V & string : never;

/** By name, the fields by which an index orders rows. It holds the schema's output. A row that lacks the first field is not in it. */
export type Indexes<V = unknown> = Readonly<Record<string, readonly FieldOf<V>[]>>;

/** What an index can order. A date counts as its ISO text. */
export type IndexValue = string | number | boolean | null | Date;

/** An equal value, one of at most 100 values, or a range. A range takes only values of its bounds' type. */
export type Condition<T = IndexValue> =
  | T
  | { readonly in: readonly T[] }
  | { readonly [Bound in 'gt' | 'gte' | 'lt' | 'lte']?: NonNullable<T> | undefined };

type ValueOf<V, Field> = unknown extends V
  ? IndexValue
  : V extends unknown
    ? unknown extends V[Field & keyof V]
      ? IndexValue
      : Extract<V[Field & keyof V], IndexValue>
    : never;

/** Equal values for the first fields of an index, and then any condition for one more. */
export type Where<V, Fields extends readonly string[]> = Fields extends readonly [
  infer First extends string,
  ...infer Rest extends readonly string[],
]
  ? | ({ readonly [F in First]?: Condition<ValueOf<V, F>> } & {
        readonly [F in Rest[number]]?: never;
      })
    | ({ readonly [F in First]: ValueOf<V, F> } & Where<V, Rest>)
  : Fields extends readonly []
    ? never
    : { readonly [F in Fields[number]]?: Condition<ValueOf<V, F>> };

/** Which rows are meant: those of an index, or without one those with some keys, or all. */
export type Filter<V = unknown, I extends Indexes = Indexes> =
  | {
      [Name in keyof I]: {
        readonly index: Name;
        readonly where?: Where<Exclude<V, null>, I[Name]>;
        readonly key?: never;
      };
    }[keyof I]
  | { readonly key?: Condition<string>; readonly index?: never; readonly where?: never };

/** A filter with a direction and a limit. */
export type QueryOptions<V = unknown, I extends Indexes = Indexes> = Filter<V, I> & {
  /**
   * By the fields of the index, and then by key.
   *
   * @defaultValue 'asc'
   */
  readonly order?: 'asc' | 'desc' | undefined;
  /**
   * At most 10,000.
   *
   * @defaultValue 100 in a page. Elsewhere all rows, and more than 10,000 are an error.
   */
  readonly limit?: number | undefined;
};

/** A topic of rows, or a table. */
export interface Queryable<In, Out = In, I extends Indexes = Indexes> extends Topic<
  string,
  In | null,
  string,
  Out | null
> {
  readonly indexes?: I;
  /** Exists only in the type. */
  readonly holds?: 'rows';
}

// oxlint-disable-next-line typescript/no-explicit-any -- a table does not depend on the rows of its topic
type Unchecked = any;

/** A result of `table()`. Its `name` is `TOPIC/TABLE`. */
export interface Table<In = Unchecked, Out = In, I extends Indexes = Indexes> extends Queryable<
  In,
  Out,
  I
> {
  /** The topic that stores its rows. */
  readonly topic: Queryable<Unchecked>;
  readonly events: boolean;
}

/** The options of `table`. */
export interface TableOptions<I extends Indexes = Indexes> extends Versions {
  readonly indexes?: I;
  /** Its rows are events: `append` gives each a key behind all others, and no user changes them. */
  readonly events?: boolean;
  /** As in a topic. */
  readonly merge?: 'fields';
}
