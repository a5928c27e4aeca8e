/** A query in the form that stores and the wire use: ranges of index keys. */
import { checkOptions } from '@odradek/ports/options';
import type { Indexes, QueryOptions } from './api.ts';
import {
  INDEX_TYPES,
  problemOfType,
  type IndexType,
  type IndexValue,
  type RowFormat,
} from './field-types.ts';
import { ABOVE, partOf, partOfKey, valueOfPart } from './index-key.ts';
import { whyUnusable } from './index-problems.ts';
import { IndexedField, orderedValueOf } from './indexed-field.ts';
import { QUERY_OPTIONS } from './option-tables.ts';
import { indexingOf, type IndexOrder, type Indexing } from './row-keys.ts';
import { splitName } from './tables.ts';

export const QUERY_ROWS_MAX = 10_000;
/** Of a page's query that names no limit. */
export const PAGE_LIMIT = 100;
export const RANGES_MAX = 100;

/** `from` is included, and `to` is not. */
export type IndexRange = readonly [from: string, to: string];

export interface Selection extends IndexOrder {
  readonly table: string;
  /** Ascending and apart, and none is empty. There may be none. */
  readonly ranges: readonly IndexRange[];
  readonly isDescending: boolean;
  /** 0 asks for the number of the rows, and Infinity for all of them. */
  readonly limit: number;
}

export interface Indexed {
  readonly name: string;
  readonly keep?: unknown;
  readonly indexes?: Indexes | undefined;
  readonly value?: RowFormat;
}

export interface CheckedSelection {
  readonly selection: Selection;
  /** Set if the index cannot work, or if a value in `where` has a type that cannot match any row. */
  readonly mismatch: string | undefined;
}

export const wholeTable = (table: string): Selection => ({
  table,
  fields: [],
  ranges: [['', ABOVE]],
  isDescending: false,
  limit: Infinity,
});

const isDate = (value: unknown): value is { toJSON(): string | null } => 'toJSON' in Object(value);

// oxlint-disable-next-line no-restricted-globals -- it parses a text, and reads no clock
const DATE = Date;
const ISO_DATE = /^(\d{4}|[+-]\d{6})-\d\d-\d\d(T|$)/;

/** The form in which the index has a value of `where`. */
function comparedValueOf(field: IndexedField, indexing: Indexing, value: unknown): unknown {
  if (indexing !== 'output') return isDate(value) ? (value.toJSON() ?? NaN) : value;
  const isTextOfDate = typeof value === 'string' && ISO_DATE.test(value) && field.holdsDates;
  return orderedValueOf(isTextOfDate && DATE.parse(value) >= -Infinity ? new DATE(value) : value);
}

const problemOfValue = (
  { value: format }: Indexed,
  indexing: Indexing,
  field: string,
  value: IndexValue,
): string | undefined =>
  problemOfType(
    format,
    field,
    value,
    indexing === 'output' && IndexedField.of(format, field).isConverted,
  );

export const isWithin = (ranges: readonly IndexRange[], indexKey: string | undefined): boolean =>
  indexKey !== undefined && ranges.some(([from, to]) => from <= indexKey && indexKey < to);

/**
 * `usualLimit` applies if the options have none. With 0 it is a count, which ignores their order and limit.
 *
 * @throws RangeError when the options do not fit the topic
 */
export function selectionOf(of: Indexed, options: QueryOptions = {}, usualLimit = 0): Selection {
  const { selection, mismatch } = checkedSelectionOf(of, options, usualLimit);
  if (mismatch !== undefined) throw new RangeError(mismatch);
  return selection;
}

/** As `selectionOf`, but a value of the wrong type does not throw. In a page it often comes from a URL or a form. */
export function checkedSelectionOf(
  of: Indexed,
  options: QueryOptions = {},
  usualLimit = 0,
): CheckedSelection {
  const check = (isRight: unknown, problem: string): void => {
    if (!isRight) throw new RangeError(`a query of ${of?.name ?? of}: ${problem}`);
  };
  const { index, key, where = {}, order = 'asc', limit } = options;
  check(of?.keep === 'latest', "it needs a table, or a topic with keep: 'latest'");
  checkOptions(`a query of ${of.name}`, options, QUERY_OPTIONS);
  check(order === 'asc' || order === 'desc', "`order` must be 'asc' or 'desc'");
  check(
    limit === undefined || (Number.isInteger(limit) && limit > 0 && limit <= QUERY_ROWS_MAX),
    `\`limit\` must be from 1 to ${QUERY_ROWS_MAX}`,
  );
  const isByKey = index === undefined;
  const fields = isByKey ? [] : of.indexes?.[index];
  check(Array.isArray(fields), `there is no index ${index}`);
  check(!((isByKey ? 'where' : 'key') in options), 'use `index` with `where`, or `key` alone');
  check(typeof where === 'object', '`where` must be an object');

  const conditions: Record<string, unknown> = 'key' in options ? { key } : where;
  const names = isByKey ? ['key'] : fields!;
  let ranges: IndexRange[] = [['', ABOVE]];
  let prefix: string | undefined = '';
  const indexing = indexingOf(of.value, fields!);
  let mismatch = whyUnusable(of.value, fields!);
  for (const name of Object.keys(conditions).map((_, at) => names[at]!)) {
    check(
      name in conditions && prefix !== undefined,
      `\`where\` needs equal values for the first of ${names.join(', ')}, then at most one range or list`,
    );
    const start = prefix!;
    const types = new Set<IndexType>();
    const equal = (value: unknown): IndexRange => {
      const part = isByKey
        ? typeof value === 'string' && partOfKey(value)
        : partOf(comparedValueOf(IndexedField.of(of.value, name), indexing, value));
      check(part, `${name} cannot be compared with ${String(value)}, of the type ${typeof value}`);
      const type = INDEX_TYPES[Number((part as string)[0])]!;
      if (!isByKey && !types.has(type))
        mismatch ??= problemOfValue(of, indexing, name, valueOfPart(part as string));
      types.add(type);
      return [start + part, start + part + ABOVE];
    };
    const condition = conditions[name];
    const isEqual = !condition || typeof condition !== 'object' || isDate(condition);
    const found = isEqual ? [equal(condition)] : rangesOf(condition, start, equal);
    check(found, `${name} takes gt, gte, lt and lte, or \`in\` with at most ${RANGES_MAX} values`);
    if (types.size > 1 && !Object.hasOwn(condition as object, 'in'))
      mismatch ??= `the bounds of ${name} must have one type, but have ${[...types].join(' and ')}`;
    ranges = found!;
    prefix = isEqual ? ranges[0]![0] : undefined;
  }
  const selection = {
    table: splitName(of.name)[1],
    fields: fields!,
    indexing,
    ranges,
    isDescending: usualLimit > 0 && order === 'desc',
    limit: usualLimit && (limit ?? usualLimit),
  };
  return { selection, mismatch: mismatch && `a query of ${of.name}: ${mismatch}` };
}

/** Matches one value at the start of an index key, or the digit of a type with which a range begins. */
const PART = /0|1[01]?|[23][^ ]* ?/gy;

/** A selection compares a field with values of a type. */
export interface Comparison {
  readonly field: string;
  readonly type: IndexType;
  /** One of the values, or a bound. */
  readonly value: IndexValue;
  /** The beginning of an index key, with the values of the earlier fields. */
  readonly prefix: string;
}

/** Reads the comparisons back from the ranges. There is one for each field and type. */
export function comparisonsIn({ fields, ranges }: Selection): Comparison[] {
  const found = new Map<string, Comparison>();
  for (const [from, to] of ranges) {
    let prefix = '';
    for (const [at, part] of (from.match(PART) ?? []).slice(0, fields.length).entries()) {
      const type = INDEX_TYPES[Number(part[0])]!;
      // A range without a lower bound has its value in the upper one.
      const upper = part.length === 1 ? to.match(PART)?.[at] : undefined;
      const value = valueOfPart(upper?.[0] === part ? upper : part);
      found.set(`${at} ${type}`, { field: fields[at]!, type, value, prefix });
      prefix += part;
    }
  }
  return [...found.values()];
}

/** The `mismatch` of a selection that a page has sent. The page may describe the topic without its schema. */
export function mismatchIn(of: Indexed, selection: Selection): string | undefined {
  // A page that has the asynchronous schema does not ask. Others can do with the stored values.
  const fields = selection.fields.filter((name) => !IndexedField.of(of.value, name).isAsync);
  let problem = whyUnusable(of.value, fields);
  for (const { field, value } of comparisonsIn(selection))
    problem ??= problemOfValue(of, selection.indexing, field, value);
  return problem && `a query of ${of.name}: ${problem}`;
}

/** Undefined if the condition is invalid. */
function rangesOf(
  condition: object,
  start: string,
  equal: (value: unknown) => IndexRange,
): IndexRange[] | undefined {
  const bounds: [string, unknown][] = Object.entries(condition);
  const [froms, tos] = [[start], [start + ABOVE]];
  for (const [bound, value] of bounds) {
    if (bound === 'in' && bounds.length === 1 && Array.isArray(value) && value.length <= RANGES_MAX)
      return [...new Map(value.map(equal))].sort(([one], [other]) => (one < other ? -1 : 1));
    if (!/^[gl]te?$/.test(bound)) return undefined;
    if (value === undefined) continue;
    const [at, behind] = equal(value);
    const type = +at[start.length]!;
    froms.push(bound === 'gt' ? behind : bound === 'gte' ? at : start + type);
    tos.push(bound === 'lt' ? at : bound === 'lte' ? behind : start + (type + 1));
  }
  const [from, to] = [froms.sort().at(-1)!, tos.sort()[0]!];
  return Array.isArray(condition) ? undefined : from < to ? [[from, to]] : [];
}
