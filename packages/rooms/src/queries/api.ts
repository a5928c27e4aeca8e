/** The types of indexes, queries and tables. Pages, mutations and server code ask in the same way. */
import type { Topic, Versions } from '@odradek/client';

/** The names of the fields of a row, or of any kind of row in a union. */
export type FieldOf<V> = unknown extends V ? string : V extends unknown ? keyof V & string : never;

/** A field of a row, a nested one such as `author.name`, or each item of a list, as in `labels[]` and `items[].sku`. */
export type PathOf<V, Depth extends 0[] = []> = FieldOf<V> | NoInfer<NestedPathOf<V, Depth>>;

type NestedPathOf<V, Depth extends 0[]> = V extends unknown
  ? { [F in keyof V & string]: `${F}${PathWithin<V[F], Depth>}` }[keyof V & string]
  : never;

type PathWithin<T, Depth extends 0[]> = Depth['length'] extends 3
  ? never
  : unknown extends T
    ? '[]' | `${'' | '[]'}.${string}`
    : T extends readonly (infer Item)[]
      ? '[]' | `[]${PathWithin<Item, [...Depth, 0]>}`
      : T extends IndexValue | undefined
        ? never
        : `.${PathOf<T, [...Depth, 0]>}`;

type ItemOf<T> = unknown extends T ? unknown : T extends readonly (infer Item)[] ? Item : never;

type At<V, Path> = unknown extends V
  ? unknown
  : string extends Path
    ? unknown
    : V extends unknown
      ? Path extends keyof V
        ? V[Path]
        : Path extends `${infer First}.${infer Rest}`
          ? At<At<V, First>, Rest>
          : Path extends `${infer List}[]`
            ? ItemOf<At<V, List>>
            : never
      : never;

/** A result of `words()`, with the fields that it searches. */
export type Words<Field extends string = string> = `words(${Field})`;

/**
 * By name, the fields by which an index orders rows. It holds the schema's output. A row that lacks the first field is not in it.
 * One of the fields may go through a list, and the row is then found by each item. The first may be `words()`.
 */
export type Indexes<V = unknown> = Readonly<
  Record<string, readonly (PathOf<V> | NoInfer<Words<PathOf<V>>>)[]>
>;

/** Indexes of which a field is a path or `words()`. Such a field says nothing about the type of a row. */
export type IndexesWithPaths<Name extends string, Field extends string> = Readonly<
  Record<Name, readonly Field[]>
> &
  NoInfer<
    [Extract<Field, Words | `${string}${'.' | '[]'}${string}`>] extends [never] ? never : unknown
  >;

/** A row that has no type, except that it has the fields of its indexes. */
export type UntypedRow<Field extends string> = Record<Field, Unchecked> & Record<string, Unchecked>;

/** What an index can order. A date counts as its ISO text. */
export type IndexValue = string | number | boolean | null | Date;

/** An equal value, one of at most 1,000 values, or a range. A range takes only values of its bounds' type. */
export type Condition<T = IndexValue> =
  | T
  | { readonly in: readonly T[] }
  | { readonly [Bound in 'gt' | 'gte' | 'lt' | 'lte']?: NonNullable<T> | undefined };

type ValueOf<V, Path> = Path extends Words
  ? string
  : unknown extends At<V, Path>
    ? IndexValue
    : Extract<At<V, Path>, IndexValue>;

type NameOf<Path> = Path extends Words
  ? 'words'
  : Path extends `${infer Front}[]${infer Rest}`
    ? `${Front}${NameOf<Rest>}`
    : Path & string;

type Equal<T> = T | { readonly in: readonly T[] };

/** Equal values or `in` for the first fields of an index, and then any condition for one more. A list is named without `[]`. */
export type Where<V, Fields extends readonly string[]> = Fields extends readonly [
  infer First extends string,
  ...infer Rest extends readonly string[],
]
  ? [First] extends [Words]
    ? { readonly words?: string | undefined } & (Rest extends readonly []
        ? unknown
        : Where<V, Rest>)
    : | ({ readonly [F in First as NameOf<F>]?: Condition<ValueOf<V, F>> } & {
          readonly [F in Rest[number] as NameOf<F>]?: never;
        })
      | ({ readonly [F in First as NameOf<F>]: Equal<ValueOf<V, F>> } & Where<V, Rest>)
  : Fields extends readonly []
    ? never
    : { readonly [F in Fields[number] as NameOf<F>]?: Condition<ValueOf<V, F>> };

/** The compiler allows a property that any member of a union has, so the fields of the other indexes are ruled out by name. */
type NoOtherFields<I extends Indexes, Name extends keyof I> = {
  readonly [F in Exclude<NameOf<I[keyof I][number]>, NameOf<I[Name][number]>>]?: never;
};

/** A list has an item, at least one of some items, or all of them. */
export interface ListCondition<T = IndexValue> {
  readonly has?: T;
  readonly hasSome?: readonly T[];
  readonly hasEvery?: readonly T[];
}

/** A result of `hasChild` or `hasParent`. It can be a query's `filter`, stand in `AND`, `OR` and `NOT`, or be spread into a filter. */
export type RelationFilter<Field extends string = string> = {
  /** Exists only in the type. */
  readonly RELATION?: { readonly field?: Field };
};

/** Conditions on any fields, which must all hold. No condition holds for a missing field, so `NOT` finds the rows that lack one. */
export type RowFilter<V = unknown, More = unknown> =
  string extends FieldOf<V>
    ? Readonly<Record<string, unknown>>
    : {
        readonly [P in PathOf<V>]?:
          | ([ValueOf<V, P>] extends [never] ? never : Condition<ValueOf<V, P>>)
          | ([ValueOf<V, `${P}[]`>] extends [never] ? never : ListCondition<ValueOf<V, `${P}[]`>>);
      } & {
        readonly AND?: readonly RowFilter<V, More>[];
        readonly OR?: readonly RowFilter<V, More>[];
        readonly NOT?: RowFilter<V, More>;
      } & More;

/** Which rows are meant: those of an index, or without one those with some keys, or all. */
export type Filter<V = unknown, I extends Indexes = Indexes, More = unknown> = (
  | {
      [Name in keyof I]: {
        readonly index: Name;
        readonly where?: Where<Exclude<V, null>, I[Name]> & NoOtherFields<I, Name>;
        /** The field of the index with which the order begins. Each earlier one needs a value or `in`, whose rows are merged. */
        readonly orderBy?: I[Name][number] | undefined;
        readonly key?: never;
      };
    }[keyof I]
  | {
      readonly key?: Condition<string>;
      readonly index?: never;
      readonly where?: never;
      readonly orderBy?: never;
    }
) & {
  /** Of these rows, only those that pass. The server reads the others too, which counts for `scannedRowsPerSecond`. */
  readonly filter?: RowFilter<Exclude<V, null>, More> | undefined;
};

type PartOf<V> = V extends IndexValue | readonly unknown[]
  ? V
  : { readonly [F in keyof V]?: PartOf<V[F]> };

/** A filter with a direction and a limit. */
export type QueryOptions<V = unknown, I extends Indexes = Indexes> = Filter<
  V,
  I,
  RelationFilter<PathOf<Exclude<V, null>>>
> & {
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
  /** The rows begin at the place of this one, whether or not it still exists. Its value needs only the fields that order them. Without a key, they begin at that value. */
  readonly start?: { readonly key?: string | null; readonly value?: PartOf<V> | null } | undefined;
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

// oxlint-disable-next-line typescript/no-explicit-any -- for rows without a type, and a table does not depend on the rows of its topic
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
  /** As in a topic. */
  readonly files?: readonly string[];
}
