/** Text search as both ends know it: the field of an index that `words()` makes, and the test of a row. */
import type { Words } from '../api.ts';
import { outputTypesOf } from '../field-types.ts';
import { IndexedField } from '../indexed-field.ts';
import { valuesAt } from '../paths.ts';
import type { Predicate } from '../predicate.ts';
import { installed, type Search, type WordsTest } from './hook.ts';
import { WORDS_VERSION, needlesOf, plainFormOf } from './text.ts';

const SEARCHED_FIELDS_MAX = 8;
const FIELD_LENGTH_MAX = 64;
export const SEARCH_LENGTH_MAX = 256;
export const SEARCH_WORDS_MAX = 32;
/** Of the values of `in`. The words are looked up for each. */
export const SEARCH_COMBINATIONS_MAX = 32;

/**
 * As the first field of an index, it lets a query search these text fields with `where: { words: 'crash logi' }`. That finds
 * the rows with all the words, the last one as a prefix, whatever their case and accents. The other fields give the order.
 *
 * @example
 * ```js
 * import { topic, words } from 'odradek/app';
 *
 * export const issues = topic('issues', { keep: 'latest', indexes: { byText: [words('title', 'body'), 'modified'] } });
 * ```
 * @throws RangeError unless it gets 1 to 8 names of fields
 */
export function words<const F extends readonly [string, ...string[]]>(
  ...fields: F
): Words<F[number]> {
  const isField = (it: unknown): boolean =>
    typeof it === 'string' && it !== '' && it.length <= FIELD_LENGTH_MAX;
  if (fields.length === 0 || fields.length > SEARCHED_FIELDS_MAX || !fields.every(isField))
    throw new RangeError(
      `words() takes 1 to ${SEARCHED_FIELDS_MAX} fields, each with a name of at most ${FIELD_LENGTH_MAX} characters`,
    );
  installSearch();
  // Escapes keep the result from looking like a path. With the version, a page that finds other words asks for another index.
  const names = [...new Set(fields)].sort().map((it) => it.replace(/[%,.[\]]/g, escaped));
  return `words(${names.join()})v${WORDS_VERSION}` as never;
}

const escaped = (unit: string): string => `%${unit.charCodeAt(0).toString(16)}`;

/** The arguments of `words()`. */
export function searchedFieldsOf(field: string): string[] {
  const names = field.slice(field.indexOf('(') + 1, field.lastIndexOf(')')).split(',');
  return field.includes('%') ? names.map((it) => decodeURIComponent(it)) : names;
}

/** They are the stored ones, so no default of a schema can stand in for a hidden text. */
export function textsIn(field: string, json: object): string[] {
  const texts: string[] = [];
  for (const name of searchedFieldsOf(field))
    for (const value of valuesAt(json, name)) if (typeof value === 'string') texts.push(value);
  return texts;
}

/** The test of a search is the whole filter, or its first member. */
export function wordsTestIn(filter: Predicate | undefined): WordsTest | undefined {
  const first = filter?.[0] === 'and' ? filter[1] : filter;
  return first?.[0] === 'words' ? first : undefined;
}

const SEARCH: Search = {
  textsIn,

  testFor(conditions, field, given, combinations) {
    const text = (given ?? '') as string;
    conditions.check(typeof text === 'string', '`words` takes a text');
    conditions.check(
      combinations <= SEARCH_COMBINATIONS_MAX,
      `the lists of a search may have ${SEARCH_COMBINATIONS_MAX} combinations of values`,
    );
    const needles = needlesOf(text.slice(0, SEARCH_LENGTH_MAX));
    // Users type these texts, so a page gets an error in its store and no exception.
    if (text.length > SEARCH_LENGTH_MAX || needles.length > SEARCH_WORDS_MAX)
      conditions.mismatch ??= `a search may have ${SEARCH_LENGTH_MAX} characters and ${SEARCH_WORDS_MAX} words`;
    return needles.length > 0 ? ['words', field, ...needles] : undefined;
  },

  holdsFor([, field, ...needles], json) {
    const plainForms = textsIn(field, json).map(plainFormOf);
    return needles.every((needle) => plainForms.some((it) => it.includes(needle)));
  },

  problemOf(format, field) {
    for (const name of searchedFieldsOf(field)) {
      const { effect, isConverted } = IndexedField.of(format, name);
      if (effect === 'dropped')
        return `searches ${name}, which is not in the schema: check its spelling`;
      const types = format && !isConverted ? outputTypesOf(format, name) : undefined;
      if (types?.length && !types.includes('string'))
        return `searches ${name}, which is no text: name the items of a list as ${name}[]`;
    }
    return undefined;
  },
};

/** A server calls it too, because its app may have been bundled with another copy of this module. */
export function installSearch(): void {
  installed.search = SEARCH;
}
