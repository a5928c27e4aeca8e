/** Checks the form of a selection that a page has sent. */
import { VALUES_MAX } from '../../../queries/conditions.ts';
import { ANY_ITEM, MISSING, partsOf } from '../../../queries/index-key.ts';
import { isList } from '../../../queries/paths.ts';
import { CONDITIONS_MAX, type Predicate } from '../../../queries/predicate.ts';
import { isWords } from '../../../queries/search/hook.ts';
import { isUnspaced, wordsIn } from '../../../queries/search/text.ts';
import {
  SEARCH_COMBINATIONS_MAX,
  SEARCH_LENGTH_MAX,
  SEARCH_WORDS_MAX,
  wordsTestIn,
} from '../../../queries/search/words.ts';
import { QUERY_ROWS_MAX, type Selection } from '../../../queries/selection.ts';
import { TABLE_NAME } from '../../../queries/tables.ts';
import { isGrouping } from '../../../queries/totals/selection.ts';

const FILTERED_LENGTH_MAX = 256;

const isText = (it: unknown): boolean => typeof it === 'string';

const areAscending = (texts: readonly string[]): boolean =>
  texts.every((it, at) => isText(it) && (at === 0 || texts[at - 1]! < it));

/** It may also throw for an invalid one. */
export function isValid(selection: Selection): boolean {
  const { table, fields, indexing, ranges, limit, prefixes, filter, grouping, ...rest } = selection;
  const hasValues = fields.length > 0 || filter !== undefined;
  return (
    Object.keys(rest).join() === 'isDescending' &&
    Array.isArray(fields) &&
    (indexing === undefined || (hasValues && ['output', 'stored'].includes(indexing))) &&
    [table, ...fields, ...ranges.flat()].every(isText) &&
    (table === '' || TABLE_NAME.test(table)) &&
    ranges.length * (prefixes?.length ?? 1) <= VALUES_MAX &&
    ranges.every(([from, to], at) => (ranges[at - 1]?.[1] ?? '') <= from && from < to) &&
    (limit === Infinity || (Number.isInteger(limit) && limit >= 0 && limit <= QUERY_ROWS_MAX)) &&
    (prefixes === undefined ? !fields.some(isList) : arePrefixes(prefixes, fields)) &&
    (grouping === undefined || (limit === 0 && isGrouping(grouping))) &&
    (filter === undefined || isPredicate(filter)) &&
    isSearchValid(selection)
  );
}

function isSearchValid({ fields, filter, ranges, prefixes }: Selection): boolean {
  const test = wordsTestIn(filter);
  if (test === undefined) return true;
  const [, field, ...needles] = test;
  return (
    field === fields[0] &&
    isWords(field) &&
    ranges.length * (prefixes?.length ?? 1) <= SEARCH_COMBINATIONS_MAX &&
    needles.length > 0 &&
    needles.length <= SEARCH_WORDS_MAX &&
    areAscending(needles) &&
    // The plain form of a letter has up to three, and a needle has its spaces.
    needles.join('').length <= 4 * SEARCH_LENGTH_MAX &&
    needles.every(isNeedle)
  );
}

function isNeedle(needle: string): boolean {
  const [word] = wordsIn(needle);
  if (word === undefined) return false;
  const isInForm = isUnspaced(word) ? /^[^ ]+$/ : /^ [^ ]+ ?$/;
  return isInForm.test(needle);
}

/** Each has whole values for the same fields, among them any list. So a row has one place in the answer. */
function arePrefixes(prefixes: readonly string[], fields: readonly string[]): boolean {
  if (!Array.isArray(prefixes) || prefixes.length > VALUES_MAX || !areAscending(prefixes))
    return false;
  const all = prefixes.map(partsOf);
  return all.every(
    (parts, at) =>
      parts.join('') === prefixes[at] &&
      !parts.includes(MISSING) &&
      !parts.includes(ANY_ITEM) &&
      parts.length === all[0]!.length &&
      parts.length <= fields.length &&
      !fields.slice(parts.length).some(isList),
  );
}

function isPredicate(filter: unknown): boolean {
  const open = [filter];
  const search = wordsTestIn(filter as Predicate);
  // A page counts an `OR` or a `NOT` together with its members.
  for (let count = 0; open.length > 0; count++) {
    const next = open.pop();
    if (!Array.isArray(next) || count > 3 * CONDITIONS_MAX) return false;
    const [operator, ...members] = next as unknown[];
    if (operator === 'and' || operator === 'or' || operator === 'not') open.push(...members);
    else if (next !== (search as unknown) && !isTest(operator, members as string[])) return false;
  }
  return true;
}

const isTest = (operator: unknown, [field, ...parts]: readonly string[]): boolean =>
  isText(field) &&
  field!.length <= FILTERED_LENGTH_MAX &&
  areAscending(parts) &&
  (operator === 'in' ? parts.length <= VALUES_MAX : operator === 'range' && parts.length === 2);
