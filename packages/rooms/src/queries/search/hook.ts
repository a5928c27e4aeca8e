/** All that the other code of queries knows of text search. `words()` brings the rest, so a page without it has none. */
import type { Conditions } from '../conditions.ts';
import type { RowFormat } from '../field-types.ts';
import type { FieldProblem } from '../index-problems.ts';
import type { Predicate, WordsTest } from '../predicate.ts';

export interface Search {
  /** Adds the test for `where.words` to a query's filter. */
  filterFor(
    conditions: Conditions,
    field: string,
    text: unknown,
    combinations: number,
    filter: Predicate | undefined,
  ): Predicate | undefined;
  holdsFor(test: WordsTest, json: object): boolean;
  textsIn(field: string, json: object): string[];
  problemOf(format: RowFormat | undefined, field: string): FieldProblem | undefined;
}

export const installed: { search?: Search } = {};

/** Whether a field of an index is a result of `words()`. In an index key it has the part of `null`, and so orders nothing. */
export const isWords = (field = ''): boolean => field.startsWith('words(');
