/** Turns a question of the model into the options of the product. */
import { childCount, children, parent } from '@odradek/rooms';
import type { Relation, Relations } from '../relations.ts';
import type { Question } from './model.ts';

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

/** By the function that takes them. */
export function optionsOf(
  { with: relations, grouping, ...selection }: Question,
  tables: Descriptions,
): Record<'query' | 'count' | 'totals', object> {
  return {
    query: { ...selection, ...withOf(relations, tables) },
    count: selection,
    totals: { ...selection, ...grouping },
  };
}
