/** The types of relations: the rows of the same topic that a query includes with each of its own. */
import type { Indexes, PathOf, RowFilter, Where } from '../api.ts';

/** A result of `parent`, `children` or `childCount`. */
export interface Relation<
  Kind extends 'parent' | 'children' | 'count' = 'parent' | 'children' | 'count',
  V = unknown,
  W = unknown,
  Field extends string = string,
> {
  readonly kind: Kind;
  /** Of a parent: the field that holds its key. */
  readonly field?: Field;
  /** Exists only in the type. */
  readonly holds?: readonly [V, W];
  /** @internal It comes with the relation, so a page without relations does not have it. */
  readonly code: object;
}

/** By names of your choice, the relations of rows of the type `V`. */
export type Relations<V = unknown> = Readonly<
  Record<string, Relation<Relation['kind'], unknown, unknown, PathOf<Exclude<V, null>>>>
>;

/** The option that includes related rows. */
export interface WithOption<W> {
  /** Each row gets a property `related` with the same names. */
  readonly with?: W | undefined;
}

/** What a row gets from the relations `W`. `Row` has what each related row has besides its key and value. */
export type Related<W, Row = unknown> = [W] extends [never]
  ? unknown
  : { readonly related: { readonly [Name in keyof W]: RelatedBy<W[Name], Row> } };

type RelatedBy<R, Row> =
  R extends Relation<infer Kind, infer V, infer W>
    ? Kind extends 'count'
      ? number
      : Kind extends 'parent'
        ? RelatedRow<V, W, Row> | undefined
        : readonly RelatedRow<V, W, Row>[]
    : never;

/** A related row, with its own relations `W`. */
export type RelatedRow<V, W = never, Row = unknown> = Row & {
  readonly key: string;
  readonly value: NonNullable<V>;
} & Related<W, Row>;

type Behind<Fields> = Fields extends readonly [string, ...infer Rest extends readonly string[]]
  ? Rest
  : readonly string[];

/** Which rows are the children of a row. */
export type ChildFilter<V = unknown, I extends Indexes = Indexes> = {
  [Name in keyof I]: {
    /** Its first field holds the key of the parent. None of its fields may go through a list. */
    readonly index: Name;
    /** For the fields behind the first. */
    readonly where?: Where<Exclude<V, null>, Behind<I[Name]>>;
  };
}[keyof I] & {
  readonly filter?: RowFilter<Exclude<V, null>> | undefined;
  /**
   * Whether the children hold the key '7' as that text, or as the number 7.
   *
   * @defaultValue 'number' if the schema gives the field numbers and no texts, and otherwise 'string'
   */
  readonly keyType?: 'string' | 'number' | undefined;
};

/** The options of `children`. */
export type ChildOptions<V = unknown, I extends Indexes = Indexes> = ChildFilter<V, I> & {
  /** @defaultValue 'asc' */
  readonly order?: 'asc' | 'desc' | undefined;
  /** The most rows for each parent. */
  readonly limit: number;
};
