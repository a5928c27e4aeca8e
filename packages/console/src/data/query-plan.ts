/** Chooses the index that serves the operator's filters, search and order best. */
import { isWords, nameInWhere } from '@odradek/rooms/operator';
import type { RowSelection, TableDescription } from '@odradek/rooms/operator';
import type { Filter, Subject } from './filters.ts';
import type { Wanted } from './place.ts';
import { hasKeys } from './values.ts';

export interface QueryPlan {
  readonly selection: RowSelection;
  readonly orderedBy: Subject;
  /** The orders that are possible with these filters and this search. */
  readonly sortable: ReadonlySet<Subject>;
  /** Whether the server reads rows only to test them. */
  readonly scans: boolean;
}

/** A way to read the table, with the filters that it answers without a scan. */
interface Access {
  readonly selection: RowSelection;
  readonly used: readonly Filter[];
  readonly orderedBy: Subject;
}

export const hasWordsIndex = ({ indexes }: TableDescription): boolean =>
  Object.values(indexes).some(([first]) => isWords(first));

/** At most one for each operator, because a condition is an object. */
const boundsOn = (subject: Subject, filters: readonly Filter[]): Filter[] =>
  ['gt', 'gte', 'lt', 'lte'].flatMap((operator) =>
    filters.filter((it) => it[0] === subject && it[1] === operator).slice(0, 1),
  );

const rangeOf = (bounds: readonly Filter[]): unknown =>
  Object.fromEntries(bounds.map(([, operator, value]) => [operator, value]));

const equalTo = (value: unknown): unknown => (Array.isArray(value) ? { in: value } : value);

function byKey(filters: readonly Filter[]): Access {
  const used = filters.filter(([subject]) => subject === null);
  if (used.length === 0) return { selection: {}, used, orderedBy: null };
  // The `filter` of a query cannot test the key, so one range has to hold all these conditions.
  const keys = (...operators: string[]): string[] =>
    used
      .filter((it) => operators.includes(it[1]))
      .map((it) => String(it[2]))
      .sort();
  const key = {
    gt: keys('gt').at(-1),
    gte: keys('gte', 'eq').at(-1),
    lt: keys('lt')[0],
    lte: keys('lte', 'eq')[0],
  };
  return { selection: { key }, used, orderedBy: null };
}

/** Undefined if the index goes through a list for which no filter names an item. */
function byIndex(
  index: string,
  fields: readonly string[],
  { filters, search }: Wanted,
): Access | undefined {
  const where: [string, unknown][] = isWords(fields[0]) ? [['words', search]] : [];
  const used: Filter[] = [];
  for (const field of fields.slice(where.length)) {
    const equal = filters.find(([subject, operator]) =>
      operator === 'has' ? `${subject}[]` === field : operator === 'eq' && subject === field,
    );
    if (equal === undefined) break;
    used.push(equal);
    where.push([nameInWhere(field), equalTo(equal[2])]);
  }
  const rest = fields.slice(where.length);
  if (rest.some((it) => it.includes('[]'))) return undefined;
  const orderedBy = rest[0] ?? null;
  const bounds = boundsOn(orderedBy, filters);
  if (orderedBy !== null && bounds.length > 0) where.push([orderedBy, rangeOf(bounds)]);
  return {
    selection: { index, where: Object.fromEntries(where) },
    used: [...used, ...bounds],
    orderedBy,
  };
}

function conditionOf([subject, operator, value]: Filter): object {
  if (operator === 'ne') return { NOT: { [subject!]: value } };
  return { [subject!]: operator === 'eq' ? equalTo(value) : { [operator]: value } };
}

export function planOf(table: TableDescription, wanted: Wanted): QueryPlan {
  const { filters, search, sort } = wanted;
  if (!hasKeys(table) && filters.length > 0)
    throw new Error('A topic of events cannot be filtered. Search it instead.');
  const keyed = byKey(filters);
  const indexes = (ofWords: boolean): Access[] =>
    Object.entries(keyed.used.length > 0 ? {} : table.indexes)
      .filter(([, [first]]) => Boolean(isWords(first)) === ofWords)
      .flatMap(([index, fields]) => byIndex(index, fields, wanted) ?? []);
  // An index of words would find every row for a text without a word.
  const searches = /[\p{L}\p{N}]/u.test(search) && !wanted.scansAllFields ? indexes(true) : [];
  const ways = (searches.length > 0 ? searches : [keyed, ...indexes(false)]).toSorted(
    (a, b) => b.used.length - a.used.length,
  );
  const { selection, used, orderedBy } = ways.find((it) => it.orderedBy === sort) ?? ways[0]!;
  const tested = filters.filter((it) => !used.includes(it));
  const contains = searches.length > 0 || search === '' ? undefined : search;
  return {
    selection: {
      ...selection,
      ...(tested.length > 0 && { filter: { AND: tested.map(conditionOf) } }),
      contains,
      order: wanted.order ?? (table.holds === 'events' ? 'desc' : 'asc'),
    },
    orderedBy,
    sortable: new Set(ways.map((it) => it.orderedBy)),
    scans: tested.length > 0 || contains !== undefined,
  };
}
