/** A query in the form that stores and the wire use: ranges of index keys. */
import { checkOptions } from '@odradek/ports/options';
import type { Indexes, QueryOptions } from './api.ts';
import { Conditions, VALUES_MAX } from './conditions.ts';
import { END_OF_RUN } from './cut-keys.ts';
import type { RowFormat } from './field-types.ts';
import { predicateOf, testOf } from './filter.ts';
import { ABOVE, MISSING, TEXT_GOES_ON, partOfKey } from './index-key.ts';
import { whyUnusable } from './index-problems.ts';
import { IndexedField } from './indexed-field.ts';
import { QUERY_OPTIONS } from './option-tables.ts';
import { isList, nameInWhere, valueAt } from './paths.ts';
import type { Predicate } from './predicate.ts';
import { ALL_KEYS, commonRanges, withPrefixes, type IndexRange } from './ranges.ts';
import { indexingOf, type IndexOrder } from './row-keys.ts';
import { installed, isWords } from './search/hook.ts';
import { splitName } from './tables.ts';
import type { Grouping } from './totals/tally.ts';

export { isWithin, type IndexRange } from './ranges.ts';

export const QUERY_ROWS_MAX = 10_000;
/** Of a page's query that names no limit. */
export const PAGE_LIMIT = 100;

export interface Selection extends IndexOrder {
  readonly table: string;
  /** Ascending and apart, and none is empty. There may be none. */
  readonly ranges: readonly IndexRange[];
  readonly isDescending: boolean;
  /** 0 asks for the number of the rows, and Infinity for all of them. */
  readonly limit: number;
  /** Set if a count asks for totals. */
  readonly grouping?: Grouping | undefined;
}

export interface Indexed {
  readonly name: string;
  readonly keep?: unknown;
  readonly indexes?: Indexes | undefined;
  readonly value?: RowFormat;
}

export interface CheckedSelection {
  readonly selection: Selection;
  /** With the option `start`: the first row in front of it. */
  readonly previous: Selection | undefined;
  /** Set if the index cannot work, or if a value has a type that cannot match any row. */
  readonly mismatch: string | undefined;
}

/** Whether the answer depends on the values of rows, which cannot be read in a later version. */
export const needsValues = ({ fields, filter, grouping }: Selection): boolean =>
  fields.length > 0 || !!(filter ?? grouping);

export const wholeTable = (table: string): Selection => ({
  table,
  fields: [],
  ranges: ALL_KEYS,
  isDescending: false,
  limit: Infinity,
});

/**
 * `usualLimit` applies if the options have none. With 0 it is a count, which ignores their limit.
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
  cuts?: boolean,
): CheckedSelection {
  const conditions = new Conditions(`${of?.name ?? of}`, of?.value);
  conditions.cuts = cuts;
  const fields = checkedFieldsOf(conditions, of, options);
  const filtered: string[] = [];
  const noteField = (field: string): Predicate => ['in', filtered[filtered.push(field) - 1]!];
  if (options.filter !== undefined) predicateOf(conditions, options.filter, noteField);
  conditions.indexing = indexingOf(of.value, fields, filtered);
  conditions.mismatch = whyUnusable(of.value, fields) ?? whyUnusable(of.value, filtered, 'filter');
  const given =
    options.filter &&
    predicateOf(conditions, options.filter, (field, it) => testOf(conditions, field, it));
  const { prefixes, ranges, ordering, tests } = rangesOf(conditions, fields, options);
  // An empty filter is none.
  let filter = `${given}` === 'and' ? undefined : given;
  if (tests.length > 0) filter = filter ? ['and', filter, ...tests] : ['and', ...tests];
  if (isWords(fields[0])) {
    const { words } = Object(options.where);
    const combinations = prefixes.length * ranges.length;
    conditions.check(installed.search, 'its index must be made with words()');
    const test = installed.search!.testFor(conditions, fields[0]!, words, combinations);
    if (test) filter = filter ? ['and', test, filter] : test;
  }
  const isMerged = prefixes.length !== 1 || fields.some(isList);
  const selectionIn = (bounds: readonly IndexRange[], isReversed: boolean): Selection => ({
    table: splitName(of.name)[1],
    fields,
    indexing: conditions.indexing,
    ranges: prefixes.length === 0 ? [] : isMerged ? bounds : withPrefixes(prefixes, bounds),
    isDescending: usualLimit > 0 && isReversed,
    limit: usualLimit && (options.limit ?? usualLimit),
    ...(isMerged && { prefixes }),
    ...(filter && { filter }),
  });
  const isDescending = options.order === 'desc';
  const sides = options.start && sidesOf(conditions, ordering, options.start, isDescending);
  return {
    selection: selectionIn(sides ? commonRanges(ranges, [sides[0]]) : ranges, isDescending),
    previous: sides && {
      ...selectionIn(commonRanges(ranges, [sides[1]]), !isDescending),
      limit: 1,
    },
    mismatch: conditions.mismatch && `a query of ${of.name}: ${conditions.mismatch}`,
  };
}

/** Those of the index. */
function checkedFieldsOf(
  conditions: Conditions,
  of: Indexed,
  options: QueryOptions,
): readonly string[] {
  const { index, where = {}, order = 'asc', limit } = options;
  conditions.check(of?.keep === 'latest', "it needs a table, or a topic with keep: 'latest'");
  checkOptions(`a query of ${of.name}`, options, QUERY_OPTIONS);
  conditions.check(order === 'asc' || order === 'desc', "`order` must be 'asc' or 'desc'");
  conditions.check(
    limit === undefined || (Number.isInteger(limit) && limit > 0 && limit <= QUERY_ROWS_MAX),
    `\`limit\` must be from 1 to ${QUERY_ROWS_MAX}`,
  );
  const isByKey = index === undefined;
  const fields = isByKey ? [] : of.indexes?.[index];
  conditions.check(Array.isArray(fields), `there is no index ${index}`);
  conditions.check(
    !((isByKey ? 'where' : 'key') in options),
    'use `index` with `where`, or `key` alone',
  );
  conditions.check(typeof where === 'object', '`where` must be an object');
  return fields!;
}

interface Ranges {
  /** The combinations of the values of the first fields, which do not order the rows. */
  readonly prefixes: readonly string[];
  /** The other fields. */
  readonly ordering: readonly string[];
  /** Of the index keys behind a prefix. */
  readonly ranges: readonly IndexRange[];
  /** The conditions that the ranges do not express exactly. */
  readonly tests: readonly Predicate[];
}

function rangesOf(
  conditions: Conditions,
  fields: readonly string[],
  options: QueryOptions,
): Ranges {
  const { key, where = {}, orderBy } = options;
  const given: Record<string, unknown> = 'key' in options ? { key } : { ...where };
  if (isWords(fields[0])) given.words = null;
  const names = fields.length > 0 ? fields.map(nameInWhere) : ['key'];
  const afterList = fields.findLastIndex(isList) + 1;
  const merged = orderBy === undefined ? afterList : fields.indexOf(orderBy);
  conditions.check(merged >= afterList, '`orderBy` must be a field of the index, behind any list');
  const problem = `\`where\` needs equal values for the first of ${names.join(', ')}, then at most one range`;
  const unknown = Object.keys(given).find((it) => !names.includes(it));
  conditions.check(!unknown, `${problem}. Put ${unknown} into \`filter\`, or check its spelling`);
  let prefixes = [''];
  let ranges = ALL_KEYS;
  let prefixed = 0;
  let isEqual = true;
  const tests: Predicate[] = [];
  for (const at of Object.keys(given).keys()) {
    conditions.check(isEqual && names[at]! in given, problem);
    const compared = conditions.compare(fields[at], given[names[at]!]);
    conditions.check(
      prefixes.length * ranges.length * compared.ranges.length <= VALUES_MAX,
      `the lists of \`where\` may have ${VALUES_MAX} combinations of values`,
    );
    isEqual = compared.isEqual;
    const mayCut = conditions.cuts && isEqual && at >= merged && !options.start;
    const isCut = mayCut && compared.ranges.some(([part]) => part.includes(TEXT_GOES_ON));
    if (isCut || tests.length > 0) {
      if (tests.length === 0) ranges = withPrefixes(startsOf(ranges), runsOf(compared.ranges));
      tests.push(testOf(conditions, fields[at]!, given[names[at]!]));
      continue;
    }
    ranges = withPrefixes(startsOf(ranges), compared.ranges);
    const isSingle = at === prefixed && at < fields.length && ranges.length === 1;
    if (!isEqual || !(at < merged || isSingle)) continue;
    prefixes = startsOf(withPrefixes(prefixes, ranges));
    ranges = ALL_KEYS;
    prefixed++;
  }
  conditions.check(
    prefixed >= merged,
    `\`where\` needs a value or \`in\` for ${names.slice(0, merged).join(' and ')}`,
  );
  return { prefixes, ordering: fields.slice(prefixed), ranges, tests };
}

/** Takes ranges of single values, and widens that of a long text to all long texts with the same beginning. */
const runsOf = (ranges: readonly IndexRange[]): IndexRange[] => [
  ...new Map(
    ranges.map(([from, to]): IndexRange => {
      const [beginning, rest] = from.split(TEXT_GOES_ON);
      return rest ? [beginning + TEXT_GOES_ON, beginning + END_OF_RUN] : [from, to];
    }),
  ),
];

const startsOf = (ranges: readonly IndexRange[]): string[] => ranges.map(([from]) => from);

/** The keys from a row on, in the query's direction, and those in front of it. */
function sidesOf(
  conditions: Conditions,
  fields: readonly string[],
  { key, value }: NonNullable<QueryOptions['start']>,
  isDescending: boolean,
): readonly [IndexRange, IndexRange] {
  const hasKey = typeof key === 'string';
  const isRow = fields.length === 0 ? hasKey : (hasKey || key == null) && Object(value) === value;
  conditions.check(isRow, '`start` must be a row, with its `key` and `value`');
  const parts = fields.map((field) => {
    const given = valueAt(value, field);
    if (conditions.partOf(field, given)) return conditions.compare(field, given).ranges[0]![0];
    const isRequired = IndexedField.of(conditions.format, field).isRequired;
    conditions.check(!isRequired, `the value of \`start\` needs ${field}`);
    return MISSING;
  });
  const edge = parts.join('') + (hasKey ? partOfKey(key) : '') + (isDescending ? ABOVE : '');
  const lower = ['', edge] as const;
  const upper = [edge, ABOVE] as const;
  return isDescending ? [lower, upper] : [upper, lower];
}
