/** Totals are a count whose selection has a `grouping`. */
import { checkOptions } from '@odradek/ports/options';
import type { Filter } from '../api.ts';
import { problemOfValue } from '../conditions.ts';
import { whyUnusable } from '../index-problems.ts';
import { IndexedField } from '../indexed-field.ts';
import { QUERY_OPTIONS } from '../option-tables.ts';
import { isList } from '../paths.ts';
import { checkedSelectionOf, type CheckedSelection, type Indexed } from '../selection.ts';
import type { TotalsOptions } from './api.ts';
import type { Grouping } from './tally.ts';

const SUMS_MAX = 8;
const FIELD_LENGTH_MAX = 256;

const isField = (it: unknown): boolean =>
  typeof it === 'string' && it !== '' && it.length <= FIELD_LENGTH_MAX;

/** The path of the outermost list. */
const listIn = (field: string): string | undefined => field.match(/^.*?\[\]/)?.[0];

export const isGrouping = ({ by, sums, ...rest }: Grouping): boolean =>
  Object.keys(rest).length === 0 &&
  (by === undefined || isField(by)) &&
  Array.isArray(sums) &&
  sums.length <= SUMS_MAX &&
  sums.every(isField);

/** As `mismatch` in `CheckedSelection`. */
export function mismatchOfGrouping(
  { name, value }: Indexed,
  { by, sums }: Grouping,
): string | undefined {
  let problem = whyUnusable(value, by === undefined ? sums : [by, ...sums], 'grouping');
  for (const field of sums) {
    if (by !== undefined && isList(by) && listIn(field) === listIn(by))
      problem ??= `${field} and ${by} are in one list, but totals are of whole rows: store each item as a row`;
    if (
      IndexedField.of(value, field)
        .outputsFor([1, '1'])
        .some((it) => typeof it === 'bigint')
    )
      problem ??= `${field} is a bigint, and has no sum`;
    if (problemOfValue(value, 'output', field, 0))
      problem ??= `${field} is no number, and has no sum`;
  }
  return problem && `a query of ${name}: ${problem}`;
}

/** @throws RangeError when the options do not fit the topic */
export function checkedTotalsOf(of: Indexed, options: TotalsOptions = {}): CheckedSelection {
  checkOptions(`a query of ${of?.name}`, options, { ...QUERY_OPTIONS, by: 'any', sum: 'any' });
  const { by, sum: sums = [], ...filter } = options;
  const checked = checkedSelectionOf(of, filter as Filter);
  const grouping = { by, sums };
  if (!isGrouping(grouping))
    throw new RangeError(
      `a query of ${of.name}: \`by\` takes a field, and \`sum\` a list of at most ${SUMS_MAX} fields`,
    );
  return {
    ...checked,
    selection: { ...checked.selection, grouping },
    mismatch: checked.mismatch ?? mismatchOfGrouping(of, grouping),
  };
}
