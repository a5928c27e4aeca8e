/** Turns a question of the model into the options of the product. */
import { childCount, children, hasChild, hasParent, parent } from '@odradek/rooms';
import type { Relation, Relations } from '../relations.ts';
import type { Question } from './model.ts';
import type { Sieve } from './sieves.ts';

/** The app's tables by name. */
type Descriptions = Readonly<Record<string, unknown>>;

function relationOf(relation: Relation, tables: Descriptions): unknown {
  const { kind, field, question } = relation;
  const of = tables[relation.table] as never;
  const inner = withOf(relation.with, tables);
  if (kind === 'parent') return parent(of, field!, inner as never);
  const options = { ...question, ...inner } as never;
  return kind === 'count' ? childCount(of, options) : children(of, options);
}

function withOf(relations: Relations | undefined, tables: Descriptions): object {
  if (relations === undefined) return {};
  const entries = Object.entries(relations).map(([name, it]) => [name, relationOf(it, tables)]);
  return { with: Object.fromEntries(entries) };
}

/** One object if no two have the same property. */
function allOf(filters: readonly object[]): object {
  const names = filters.flatMap((it) => Object.keys(it));
  return new Set(names).size === names.length ? Object.assign({}, ...filters) : { AND: filters };
}

function filterOf(sieve: Sieve, tables: Descriptions): object {
  const inner = (member: Sieve): object => filterOf(member, tables);
  if ('own' in sieve) return sieve.own;
  if ('NOT' in sieve) return { NOT: inner(sieve.NOT) };
  if ('OR' in sieve) return { OR: sieve.OR.map(inner) };
  if ('AND' in sieve) return { AND: sieve.AND.map(inner) };
  const { table, field, question, filter } = sieve.has;
  const of = tables[table] as never;
  return field ? hasParent(of, field, { filter } as never) : hasChild(of, question as never);
}

/** By the function that takes them. */
export function optionsOf(
  { with: relations, grouping, sieve, ...selection }: Question,
  tables: Descriptions,
): Record<'query' | 'count' | 'totals', object> {
  const sieved = sieve && { filter: allOf([selection.filter ?? {}, filterOf(sieve, tables)]) };
  return {
    query: { ...selection, ...sieved, ...withOf(relations, tables) },
    count: selection,
    totals: { ...selection, ...grouping },
  };
}
