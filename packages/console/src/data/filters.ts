/** The conditions that an operator puts on a table. */
import type { FieldKind } from '@odradek/rooms/operator';
import { parseJson } from './values.ts';

export const FILTERS_MAX = 20;
export const OPERATORS = {
  eq: '=',
  ne: '≠',
  gt: '>',
  gte: '≥',
  lt: '<',
  lte: '≤',
  has: 'has',
} as const;
export type Operator = keyof typeof OPERATORS;

/** The name of a field, or null for the key. */
export type Subject = string | null;
type Scalar = string | number | boolean | null;
/** A list stands for any of its values. */
export type Filter = readonly [subject: Subject, operator: Operator, value: Scalar | Scalar[]];

const isScalar = (value: unknown): value is Scalar =>
  value === null || ['string', 'number', 'boolean'].includes(typeof value);

export const operatorsFor = (subject: Subject): Operator[] =>
  (Object.keys(OPERATORS) as Operator[]).filter(
    (it) => subject !== null || (it !== 'ne' && it !== 'has'),
  );

const isFilter = (it: unknown): it is Filter =>
  Array.isArray(it) &&
  (it[0] === null
    ? typeof it[2] === 'string'
    : typeof it[0] === 'string' && (it[1] === 'eq' ? [it[2]].flat() : [it[2]]).every(isScalar)) &&
  operatorsFor(it[0]).includes(it[1]);

export function parseFilters(text: string): readonly Filter[] {
  const filters = parseJson(text, 'The filter in this address');
  if (Array.isArray(filters) && filters.length <= FILTERS_MAX && filters.every(isFilter))
    return filters;
  throw new Error('The filter in this address is not valid.');
}

/** Quotation marks make a text of what would be a number, a boolean or null. */
export function typedValue(text: string, kind: FieldKind): Scalar {
  try {
    const value = parseJson(text, 'The value');
    if (value === null || typeof value === 'string') return value;
    return kind !== 'string' && isScalar(value) ? value : text;
  } catch {
    return text;
  }
}

export const describeFilter = ([subject, operator, value]: Filter): string =>
  `${subject ?? 'Key'} ${OPERATORS[operator]} ${[value]
    .flat()
    .map((it) => JSON.stringify(it))
    .join(' or ')}`;

/** Finds the rows whose field refers to a key. A field may hold a key such as "7" as a number. */
export function referringTo(key: string, field: string, kind: FieldKind | undefined): Filter {
  const number = Number(key);
  if (kind === 'string' || !Number.isInteger(number) || String(number) !== key)
    return [field, 'eq', key];
  return [field, 'eq', kind === 'number' ? number : [key, number]];
}
