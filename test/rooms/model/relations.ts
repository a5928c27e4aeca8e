/** Which rows a query includes with each of its own, by plain loops over arrays. It imports nothing of the product. */
import { modelOf, valuesOf, type Question, type Row } from './questions.ts';

export interface Relation {
  readonly kind: 'parent' | 'children' | 'count';
  readonly table: string;
  /** Of a parent: the field that has its key. */
  readonly field?: string;
  /** Of children and their count. Its `where` lacks the first field of the index. */
  readonly question?: Question;
  readonly with?: Relations;
}

export type Relations = Readonly<Record<string, Relation>>;

/** By name, as one user sees them. */
export type Tables = Readonly<
  Record<
    string,
    {
      readonly indexes: Readonly<Record<string, readonly string[]>>;
      readonly rows: ReadonlyMap<string, object>;
    }
  >
>;

/** A row with its relations. */
export interface Tree {
  readonly key: string;
  readonly value: object;
  readonly related?: Readonly<Record<string, Tree | Tree[] | number | undefined>>;
}

/** All of them in their order, whatever the limit. */
export function rowsRelatedTo([key, value]: Row, relation: Relation, tables: Tables): Row[] {
  const { indexes, rows } = tables[relation.table]!;
  const { field, question } = relation;
  if (field !== undefined) return [...rows].filter(([it]) => it === valuesOf(value, field)[0]);
  const where = { ...question!.where, [indexes[question!.index!]![0]!]: key };
  return modelOf(indexes).answerTo({ ...question, where }, rows);
}

export function treeOf(row: Row, relations: Relations | undefined, tables: Tables): Tree {
  const [key, value] = row;
  if (relations === undefined) return { key, value };
  const related = Object.entries(relations).map(([name, relation]) => {
    const rows = rowsRelatedTo(row, relation, tables);
    if (relation.kind === 'count') return [name, rows.length];
    const trees = rows.map((it) => treeOf(it, relation.with, tables));
    return [name, relation.kind === 'parent' ? trees[0] : trees.slice(0, relation.question!.limit)];
  });
  return { key, value, related: Object.fromEntries(related) };
}

/** Leaves of a row of the product only what a `Tree` has. */
export function plainTreeOf(row: unknown): Tree {
  const { key, value, related } = row as Tree;
  if (related === undefined) return { key, value };
  const plain = Object.entries(related).map(([name, it]) => {
    if (typeof it !== 'object') return [name, it];
    return [name, Array.isArray(it) ? it.map(plainTreeOf) : plainTreeOf(it)];
  });
  return { key, value, related: Object.fromEntries(plain) };
}

/** What the relations have really found for the row. An empty result would prove little. */
export function featuresOfTree(row: Row, relations: Relations, tables: Tables): string[] {
  return Object.values(relations).flatMap((relation) => {
    const { kind, question, with: inner = {} } = relation;
    const rows = rowsRelatedTo(row, relation, tables);
    const shown = rows.slice(0, question?.limit);
    const isDeep = shown.some((it) => featuresOfTree(it, inner, tables).length > 0);
    return [
      ...(rows.length > 0 ? ['relations', kind] : []),
      ...(shown.length < rows.length ? [`limit of children, ${question!.order}`] : []),
      ...(isDeep ? ['second level'] : []),
    ];
  });
}
