/**
 * Character sets, such as `[a-z]` or `\d`, for the regular expressions that select topics. Topic names contain only
 * ASCII characters, so each set is a table of 128 entries, and a non-ASCII character in a pattern matches nothing.
 */
export const CHARS = 128;

/** 1 for each character code that belongs to the set. */
export type CharSet = Uint8Array;

export function setOf(contains: (char: string) => boolean): CharSet {
  const set = new Uint8Array(CHARS);
  for (let code = 0; code < CHARS; code++) if (contains(String.fromCharCode(code))) set[code] = 1;
  return set;
}

export const rangeOf = (first: number, last: number): CharSet =>
  setOf((char) => char.charCodeAt(0) >= first && char.charCodeAt(0) <= last);

export const unionOf = (sets: readonly CharSet[]): CharSet =>
  setOf((char) => sets.some((set) => set[char.charCodeAt(0)] === 1));

export const complementOf = (set: CharSet): CharSet =>
  setOf((char) => set[char.charCodeAt(0)] === 0);

/** The set with both cases of its letters. */
export const ignoringCase = (set: CharSet): CharSet =>
  setOf(
    (char) =>
      set[char.toLowerCase().charCodeAt(0)] === 1 || set[char.toUpperCase().charCodeAt(0)] === 1,
  );

const matching = (pattern: RegExp): CharSet => setOf((char) => pattern.test(char));

export const ANY: CharSet = /*@__PURE__*/ matching(/[^]/);
export const ANY_BUT_NEWLINE: CharSet = /*@__PURE__*/ matching(/[^\n]/);
export const WORD: CharSet = /*@__PURE__*/ matching(/\w/);

/** The classes after a backslash. Their upper case is the complement. */
export const PERL_CLASSES: Readonly<Record<string, CharSet>> = {
  d: /*@__PURE__*/ matching(/\d/),
  s: /*@__PURE__*/ matching(/[\t\n\f\r ]/),
  w: WORD,
};

/** The classes in brackets, such as [[:alpha:]]. */
export const POSIX_CLASSES: Readonly<Record<string, CharSet>> = {
  alnum: /*@__PURE__*/ matching(/[0-9A-Za-z]/),
  alpha: /*@__PURE__*/ matching(/[A-Za-z]/),
  ascii: ANY,
  blank: /*@__PURE__*/ matching(/[\t ]/),
  cntrl: /*@__PURE__*/ matching(/[\x00-\x1f\x7f]/),
  digit: /*@__PURE__*/ matching(/\d/),
  graph: /*@__PURE__*/ matching(/[!-~]/),
  lower: /*@__PURE__*/ matching(/[a-z]/),
  print: /*@__PURE__*/ matching(/[ -~]/),
  punct: /*@__PURE__*/ matching(/[!-/:-@[-`{-~]/),
  space: /*@__PURE__*/ matching(/[\t\n\v\f\r ]/),
  upper: /*@__PURE__*/ matching(/[A-Z]/),
  word: WORD,
  xdigit: /*@__PURE__*/ matching(/[0-9A-Fa-f]/),
};

/** A class of Unicode, such as L, Lu or Greek. Undefined if it does not exist. */
export function unicodeClass(name: string): CharSet | undefined {
  if (name === 'Any') return ANY;
  if (!/^\w+$/.test(name)) return undefined;
  for (const property of [name, `Script=${name}`])
    try {
      return matching(new RegExp(`\\p{${property}}`, 'u'));
    } catch {
      // There is no such property.
    }
  return undefined;
}
