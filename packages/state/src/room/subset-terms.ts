/** Reads from a `where` of TanStack DB what an index can use. */
import type { IndexValue } from '@odradek/rooms';
import type { LoadSubsetOptions } from '@tanstack/db';

type Expression = NonNullable<LoadSubsetOptions['where']>;

export interface Term {
  readonly field: string;
  readonly operator: 'in' | 'gt' | 'gte' | 'lt' | 'lte';
  readonly values: readonly IndexValue[];
}

/** All of them hold. Undefined stands for a condition that only the page can check. */
export type Terms = readonly (Term | undefined)[];

const ALTERNATIVES_MAX = 16;
/** An index does not order longer texts. */
const BOUND_LENGTH_MAX = 255;
const MIRRORED: Readonly<Record<string, string>> = {
  eq: 'eq',
  gt: 'lt',
  gte: 'lte',
  lt: 'gt',
  lte: 'gte',
};

export const fieldIn = (it: Expression | undefined): string | undefined =>
  it?.type === 'ref' && it.path.length === 1 ? it.path[0] : undefined;

/** A row that matches fulfils one of the results. */
export function alternativesOf(where: Expression | undefined): Terms[] {
  if (where === undefined) return [[]];
  if (where.type !== 'func') return [[undefined]];
  const { name, args } = where;
  if (name === 'and') return args.map(alternativesOf).reduce(both, [[]]);
  if (name === 'or') return args.flatMap(alternativesOf);
  return [[termOf(name, args[0], args[1]) ?? termOf(MIRRORED[name], args[1], args[0])]];
}

/** One alternative for each value of a short list, because an index orders rows only behind equal values. */
export const withoutLists = (terms: Terms): Terms[] =>
  terms
    .map((term): Terms[] => term?.values.map((it) => [{ ...term, values: [it] }]) ?? [[term]])
    .reduce(both, [[]]);

const both = (ones: Terms[], others: Terms[]): Terms[] =>
  ones.length * others.length > ALTERNATIVES_MAX
    ? ones.map((one) => [...one, undefined])
    : ones.flatMap((one) => others.map((other) => [...one, ...other]));

function termOf(name = '', left?: Expression, right?: Expression): Term | undefined {
  const field = fieldIn(left);
  if (field === undefined || right?.type !== 'val') return undefined;
  const given: unknown = name === 'in' ? right.value : [right.value];
  if (!Array.isArray(given)) return undefined;
  // As in SQL, null matches nothing.
  const values = given.filter((it) => it != null);
  if (!values.every(hasOrder)) return undefined;
  if (name === 'eq' || name === 'in') return { field, operator: 'in', values };
  const isBound = name in MIRRORED && values.length > 0 && `${values}`.length <= BOUND_LENGTH_MAX;
  return isBound ? { field, operator: name as Term['operator'], values } : undefined;
}

const hasOrder = (value: unknown): value is IndexValue =>
  ['string', 'boolean'].includes(typeof value) ||
  Number.isFinite(value instanceof Date ? +value : value);
