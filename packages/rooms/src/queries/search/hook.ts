/** All that the other code of queries knows of text search. `words()` brings the rest, so a page without it has none. */

/** It holds if the texts of a result of `words()` have all needles (text.ts). */
export type WordsTest = readonly [operator: 'words', field: string, ...needles: string[]];

/** As in `Conditions`. */
interface Checks {
  mismatch: string | undefined;
  check(isRight: unknown, problem: string): void;
}

export interface Search {
  /** Takes `where.words`, and the number of the combinations of the other values. Undefined if the text has no word. */
  testFor(
    checks: Checks,
    field: string,
    text: unknown,
    combinations: number,
  ): WordsTest | undefined;
  holdsFor(test: WordsTest, json: object): boolean;
  textsIn(field: string, json: object): string[];
  /** Takes the format of the rows. The result is the `text` of a `FieldProblem`. */
  problemOf(format: object | undefined, field: string): string | undefined;
}

export const installed: { search?: Search } = {};

/** Whether a field of an index is a result of `words()`. In an index key it has the part of `null`, and so orders nothing. */
export const isWords = (field = ''): boolean => field.startsWith('words(');
