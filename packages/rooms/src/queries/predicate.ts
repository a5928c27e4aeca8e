/** A *predicate* is a query's `filter` in the form that the wire uses. It compares parts (index-key.ts), as an index does. */
import { SHORT_LENGTH_MAX, cutPartOf, partOf } from './index-key.ts';
import { valuesAt } from './paths.ts';
import { countInFront } from './ranges.ts';
import { installed, type WordsTest } from './search/hook.ts';

/** It holds if any value of the field passes. The parts of `in` are ascending, and may be cut (cut-keys.ts). `to` is not included. */
export type FieldTest =
  | readonly [operator: 'in', field: string, ...parts: string[]]
  | readonly [operator: 'range', field: string, from: string, to: string];

/** 'not' holds unless all of its members do. */
export type Predicate =
  | FieldTest
  | WordsTest
  | readonly [operator: 'and' | 'or' | 'not', ...Predicate[]];

/** Of one filter: its tests of fields, and its groups. */
export const CONDITIONS_MAX = 100;

const isTest = (predicate: Predicate): predicate is FieldTest =>
  predicate[0] === 'in' || predicate[0] === 'range';

export const testsIn = (predicate: Predicate): FieldTest[] =>
  isTest(predicate)
    ? [predicate]
    : predicate[0] === 'words'
      ? []
      : (predicate.slice(1) as Predicate[]).flatMap(testsIn);

/** `row` has the values that an index would have, and `json` has the stored ones. `known` has the parts of the fields so far. */
export function holdsFor(
  predicate: Predicate,
  row: object,
  json: object = row,
  known: Map<string, (string | undefined)[]> = new Map(),
): boolean {
  if (predicate[0] === 'words') return installed.search!.holdsFor(predicate, json);
  if (isTest(predicate)) {
    const [operator, field] = predicate;
    const parts = predicate.slice(2);
    const mayBeCut = operator === 'in' && parts.some((it) => it.length > SHORT_LENGTH_MAX);
    const id = +mayBeCut + field;
    const formsOf = (value: unknown): (string | undefined)[] =>
      mayBeCut ? [partOf(value), cutPartOf(value)] : [partOf(value)];
    if (!known.has(id)) known.set(id, valuesAt(row, field).flatMap(formsOf));
    return known.get(id)!.some((part) => {
      if (part === undefined) return false;
      if (operator === 'range') return parts[0]! <= part && part < parts[1]!;
      return parts[countInFront(parts, (it) => it < part)] === part;
    });
  }
  const [operator, ...members] = predicate;
  const holds = (member: Predicate): boolean => holdsFor(member, row, json, known);
  return operator === 'or' ? members.some(holds) : members.every(holds) === (operator === 'and');
}
