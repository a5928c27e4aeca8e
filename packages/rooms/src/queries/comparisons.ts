/** Reads the values back from a selection that a page has sent, to check them against the server's schema. */
import { problemOfValue } from './conditions.ts';
import { INDEX_TYPES, type IndexType, type IndexValue } from './field-types.ts';
import { valueOfPart } from './index-key.ts';
import { whyUnusable } from './index-problems.ts';
import { IndexedField } from './indexed-field.ts';
import { testsIn } from './predicate.ts';
import { withPrefixes } from './ranges.ts';
import type { Indexed, Selection } from './selection.ts';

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

/** Those of the index. There is one for each field and type. */
export function comparisonsIn({ fields, prefixes, ranges }: Selection): Comparison[] {
  const found = new Map<string, Comparison>();
  for (const [from, to] of withPrefixes(prefixes, ranges)) {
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

/** The `mismatch` of a selection. The page may describe the topic without its schema. */
export function mismatchIn(
  { name, value: format }: Indexed,
  selection: Selection,
): string | undefined {
  const { fields, filter, indexing } = selection;
  const tests = filter ? testsIn(filter) : [];
  // A page that has the asynchronous schema does not ask. Others can do with the stored values.
  const synchronous = (names: readonly string[]): string[] =>
    names.filter((it) => !IndexedField.of(format, it).isAsync);
  const filtered = synchronous(tests.map(([, field]) => field));
  let problem = whyUnusable(format, synchronous(fields)) ?? whyUnusable(format, filtered, 'filter');
  for (const { field, value } of comparisonsIn(selection))
    problem ??= problemOfValue(format, indexing, field, value);
  for (const [operator, field, ...parts] of tests) {
    // Only the lower bound of a range is sure to have its type.
    const typed = operator === 'in' ? parts : parts.slice(0, 1).filter(Boolean);
    for (const part of new Map(typed.map((it) => [it[0], it])).values())
      problem ??= problemOfValue(format, indexing, field, valueOfPart(part));
  }
  return problem && `a query of ${name}: ${problem}`;
}
