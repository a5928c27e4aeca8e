/**
 * The operators of JMS message selectors. As in SQL, a result is unknown (null) if an operand is unknown. This rule has
 * the same two special cases as in SQL: `false AND unknown` is false, and `true OR unknown` is true.
 */
import type { Steps } from '../steps.ts';
import { ANY, ONE, matchesPattern, type Wildcard } from '../wildcards.ts';
import { invalidSelector, type Operand } from './tokens.ts';

export type Operator = (a: Operand, b: Operand) => Operand;

const isNumber = (it: Operand): it is bigint | number =>
  typeof it === 'bigint' || typeof it === 'number';

export const not = (it: Operand): Operand => (typeof it === 'boolean' ? !it : null);

export const and: Operator = (a, b) => {
  if (a === false || b === false) return false;
  return a === true && b === true ? true : null;
};

export const or: Operator = (a, b) => not(and(not(a), not(b)));

/** A comparison of different types is false. */
const ordered =
  (holds: (a: bigint | number, b: bigint | number) => boolean): Operator =>
  (a, b) =>
    a === null || b === null ? null : isNumber(a) && isNumber(b) && holds(a, b);

export const equals: Operator = (a, b) => {
  if (a === null || b === null) return null;
  // A bigint and a number with the same value are equal.
  // oxlint-disable-next-line eqeqeq
  return isNumber(a) && isNumber(b) ? a == b : a === b;
};

const differs: Operator = (a, b) => {
  const areAlike = typeof a === typeof b || (isNumber(a) && isNumber(b));
  return a === null || b === null ? null : areAlike && !equals(a, b);
};

export const atLeast = ordered((a, b) => a >= b);
export const atMost = ordered((a, b) => a <= b);

export const COMPARISONS: ReadonlyMap<string, Operator> = new Map([
  ['=', equals],
  ['<>', differs],
  ['<', ordered((a, b) => a < b)],
  ['>', ordered((a, b) => a > b)],
  ['<=', atMost],
  ['>=', atLeast],
]);

/** As in Java, two exact numbers have an exact result of 64 bits. */
const arithmetic =
  (
    exact: (a: bigint, b: bigint) => bigint | null,
    approximate: (a: number, b: number) => number,
  ): Operator =>
  (a, b) => {
    if (!isNumber(a) || !isNumber(b)) return null;
    if (typeof a === 'number' || typeof b === 'number') return approximate(Number(a), Number(b));
    const result = exact(a, b);
    return result === null ? null : BigInt.asIntN(64, result);
  };

const plus = arithmetic(
  (a, b) => a + b,
  (a, b) => a + b,
);
const minus = arithmetic(
  (a, b) => a - b,
  (a, b) => a - b,
);
const times = arithmetic(
  (a, b) => a * b,
  (a, b) => a * b,
);
const dividedBy = arithmetic(
  (a, b) => (b === 0n ? null : a / b),
  (a, b) => a / b,
);

export const SUMS: ReadonlyMap<string, Operator> = new Map([
  ['+', plus],
  ['-', minus],
]);
export const PRODUCTS: ReadonlyMap<string, Operator> = new Map([
  ['*', times],
  ['/', dividedBy],
]);

/** In a pattern of LIKE, `_` stands for one character and `%` for any number of characters. */
export function like(
  pattern: string,
  escape: string | undefined,
): (it: Operand, steps: Steps) => Operand {
  if (escape !== undefined && [...escape].length !== 1)
    throw invalidSelector('ESCAPE needs a single character');
  const parts: Wildcard[] = [];
  let isEscaped = false;
  for (const character of pattern) {
    if (isEscaped) parts.push(character);
    else if (character !== escape)
      parts.push(character === '%' ? ANY : character === '_' ? ONE : character);
    isEscaped = !isEscaped && character === escape;
  }
  if (isEscaped) throw invalidSelector('a pattern ends with its escape character');
  return (it, steps) =>
    it === null
      ? null
      : typeof it === 'string' && matchesPattern(parts, charactersOf(it, steps), steps);
}

/** A string serves as its own list of characters, unless a character has two code units. */
function charactersOf(text: string, steps: Steps): ArrayLike<string> {
  steps.take(text.length / 8);
  if (!/[\ud800-\udbff]/.test(text)) return text;
  steps.take(4 * text.length);
  return [...text];
}
