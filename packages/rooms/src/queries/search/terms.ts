/**
 * A server finds the candidates of a search by *terms*. The term of a word is its beginning. A run of a script without
 * spaces has a term at each letter, with that letter and the next. A row that matches has the terms, but not the reverse.
 */
import type { WordsTest } from './hook.ts';
import { isUnspaced, wordsIn } from './text.ts';
import { textsIn } from './words.ts';

const TERM_LENGTH_MAX = 24;

/** A row with more has no terms, and is a candidate of every search. */
const TERMS_MAX = 5000;

/** Undefined if the row has more than `TERMS_MAX`. */
export function termsOf(field: string, json: object): Set<string> | undefined {
  const terms = new Set<string>();
  for (const text of textsIn(field, json))
    for (const word of wordsIn(text)) {
      if (!isUnspaced(word)) terms.add(word.slice(0, TERM_LENGTH_MAX));
      else
        for (let at = 0; at < word.length && terms.size <= TERMS_MAX; at++)
          terms.add(word.slice(at, at + 2));
      if (terms.size > TERMS_MAX) return undefined;
    }
  return terms;
}

export interface SoughtTerms {
  /** The longest come first, because they tend to be rare. */
  readonly whole: readonly string[];
  /** If set, a row also needs a term that begins with this. */
  readonly beginning: string | undefined;
}

/** It has at least one term or a beginning. */
export function soughtTermsOf([, , ...needles]: WordsTest): SoughtTerms {
  const whole = new Set<string>();
  let beginning: string | undefined;
  for (const needle of needles) {
    const word = needle.replaceAll(' ', '');
    if (needle === word && word.length > 1)
      for (let at = 0; at + 1 < word.length; at++) whole.add(word.slice(at, at + 2));
    else if (needle.endsWith(' ') || word.length >= TERM_LENGTH_MAX)
      whole.add(word.slice(0, TERM_LENGTH_MAX));
    else if (word.length > (beginning?.length ?? 0)) beginning = word;
  }
  return { whole: [...whole].sort((one, other) => other.length - one.length), beginning };
}
