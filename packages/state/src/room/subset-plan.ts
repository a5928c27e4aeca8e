/** Turns a subset of TanStack DB into queries. They may have too many rows, but never too few. */
import type { Condition, IndexValue, QueryOptions } from '@odradek/rooms';
import type { LoadSubsetOptions } from '@tanstack/db';
import type { RowShape } from './row-shape.ts';
import { alternativesOf, fieldIn, withoutLists, type Term, type Terms } from './subset-terms.ts';

/** Those of one query. */
export const ROWS_MAX = 10_000;
const VALUES_MAX = 100;
const QUERIES_MAX = 50;
const FILTERED_VALUES_MAX = 1000;
/** The library's own properties, and the names that mean something else in a filter. */
const NO_FIELD = /^\$|[.[]|^(AND|OR|NOT)$/;

/** How far an index takes some terms. */
interface Fit {
  readonly index: string;
  readonly where: Record<string, Condition>;
  /** The fields behind those with equal values. */
  readonly ordered: readonly string[];
  /** Several values for the first of these. */
  readonly list: Term | undefined;
  readonly used: number;
}

/** A query without a limit stands for all of its rows. Undefined if the server can check nothing of the subset. */
export function queriesFor(subset: LoadSubsetOptions, shape: RowShape): QueryOptions[] | undefined {
  if (subset.limit === 0) return [];
  const queries = allOf(
    alternativesOf(subset.where),
    (terms) =>
      byKey(terms, shape) ??
      ((subset.limit && allOf(withoutLists(terms), (it) => windowOf(it, subset, shape))) ||
        rangeOf(terms, shape)),
  );
  return queries && queries.length <= QUERIES_MAX ? queries : undefined;
}

function allOf(
  alternatives: readonly Terms[],
  plan: (terms: Terms) => QueryOptions[] | undefined,
): QueryOptions[] | undefined {
  const plans = alternatives.map(plan);
  return plans.every((it) => it !== undefined) ? plans.flat() : undefined;
}

function byKey(terms: Terms, { keyField }: RowShape): QueryOptions[] | undefined {
  const term = terms.find((it) => it?.operator === 'in' && ['$key', keyField].includes(it.field));
  return term && listsOf(term).map((keys) => ({ key: { in: keys.map(String) } }));
}

function rangeOf(terms: Terms, shape: RowShape): QueryOptions[] | undefined {
  const [best] = fitsOf(terms, shape).sort((one, other) => other.used - one.used);
  if (!best?.used) {
    const filtered = filteredOf(terms, shape);
    return filtered.length > 0 ? [filterOf(filtered)] : undefined;
  }
  const { index, where, list } = best;
  const rest = filterOf(filteredOf(terms, shape, best));
  return list
    ? listsOf(list).map((values) => ({
        index,
        where: { ...where, [list.field]: { in: values } },
        ...rest,
      }))
    : [{ index, where, ...rest }];
}

/**
 * The first rows by the first field of the order. The library itself asks for those that tie with the last one, and for
 * all rows if it finds texts that it sorts by a locale.
 */
function windowOf(
  terms: Terms,
  { orderBy: [first] = [], limit = 0, offset = 0, cursor }: LoadSubsetOptions,
  shape: RowShape,
): QueryOptions[] | undefined {
  const field = fieldIn(first?.expression);
  // The library has its own place for null.
  if (field === undefined || !(shape.neverNull.has(field) || isNamed(field, terms)))
    return undefined;
  // So the alternatives of the cursor that ask for null do not matter.
  const [[from] = []] = alternativesOf(cursor?.whereFrom);
  const [ties = []] = alternativesOf(cursor?.whereCurrent);
  const all = cursor ? [...terms, from] : terms;
  const isExact = (it: Fit): boolean => it.used + filteredOf(all, shape, it).length === all.length;
  const [fit] = fitsOf(all, shape)
    .filter((it) => it.ordered[0] === field && isExact(it))
    .sort((one, other) => other.used - one.used);
  const count = cursor ? limit : limit + offset;
  const tied = cursor ? rangeOf([...terms, ...ties], shape) : [];
  if (!fit || !tied || count > ROWS_MAX) return undefined;
  const { index, where } = fit;
  const rest = filterOf(filteredOf(all, shape, fit));
  return [{ index, where, ...rest, order: first!.compareOptions.direction, limit: count }, ...tied];
}

/** The terms that a filter can check, without those of the fields that an index has taken. */
const filteredOf = (terms: Terms, { isFilterable }: RowShape, fit?: Fit): Term[] =>
  terms.filter(
    (it): it is Term =>
      isFilterable &&
      it !== undefined &&
      it.values.length <= FILTERED_VALUES_MAX &&
      !NO_FIELD.test(it.field) &&
      !(fit && (Object.hasOwn(fit.where, it.field) || fit.list?.field === it.field)),
  );

function filterOf(terms: readonly Term[]): Pick<QueryOptions, 'filter'> {
  const all = terms.map(({ field, operator, values }) => ({
    [field]: { [operator]: operator === 'in' ? values : values[0] },
  }));
  return all.length > 0 ? { filter: { AND: all } } : {};
}

/** A row that lacks the first field is not in the index. So that must be required, by the schema or by a term. */
const fitsOf = (terms: Terms, { indexes, required }: RowShape): Fit[] =>
  Object.entries(indexes)
    .filter(([, [first]]) => required.has(first!) || isNamed(first!, terms))
    .map(([index, fields]) => fitOf(terms, index, fields));

function fitOf(terms: Terms, index: string, fields: readonly string[]): Fit {
  const where: Fit['where'] = {};
  for (const [at, field] of fields.entries()) {
    const own = terms.filter((it): it is Term => it?.field === field);
    const list = own.find(({ operator }) => operator === 'in');
    if (list?.values.length === 1) {
      where[field] = list.values[0]!;
      continue;
    }
    if (!list && own.length > 0) where[field] = boundsOf(own);
    return { index, where, ordered: fields.slice(at), list, used: at + (list ? 1 : own.length) };
  }
  return { index, where, ordered: [], list: undefined, used: fields.length };
}

/** Of two bounds of one kind, the narrower. */
function boundsOf(terms: readonly Term[]): Condition {
  const bounds: Record<string, NonNullable<IndexValue>> = {};
  for (const {
    operator,
    values: [value],
  } of terms) {
    const known = bounds[operator];
    if (known === undefined || value! > known === operator.startsWith('g'))
      bounds[operator] = value!;
  }
  return bounds;
}

const isNamed = (field: string, terms: Terms): boolean => terms.some((it) => it?.field === field);

const listsOf = ({ values }: Term): IndexValue[][] =>
  Array.from({ length: Math.ceil(values.length / VALUES_MAX) }, (_, at) =>
    values.slice(at * VALUES_MAX, (at + 1) * VALUES_MAX),
  );
