/**
 * Parses and writes JSON without changing its numbers. JSON.parse rounds integers beyond 2^53, and JSON.stringify
 * writes 1.0 as 1. With this module, the numbers in a record stay the same when the record is shown or copied. Filters
 * are exact, too: a filter for 9007199254740993 does not match 9007199254740992.
 */

/** A number that JavaScript cannot represent, or would write differently. */
export class ExactNumber {
  /** The number as the JSON text has it. */
  readonly digits: string;
  constructor(digits: string) {
    this.digits = digits;
  }
  toJSON(): string {
    return `${MARK}${this.digits}`;
  }
}

/** Marks an exact number in JSON text, where the number is a string that begins with this mark. */
const MARK = '\u0000number ';
const MARK_IN_JSON = JSON.stringify(MARK).slice(1, -1);
const STRINGS_AND_NUMBERS = /"(?:[^"\\]|\\.)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
/** Only long numbers, fractions, exponents and -0 can change. A text without them needs no second pass. */
const MAY_CHANGE = /\d{16}|\d[.eE]|-0/;

/** Parses JSON. Numbers that would lose digits become `ExactNumber`. Throws SyntaxError as JSON.parse does. */
export function parseExactly(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  if (!MAY_CHANGE.test(text) || text.includes(MARK_IN_JSON)) return plain;
  const marked = text.replace(STRINGS_AND_NUMBERS, (token) =>
    token.startsWith('"') || String(Number(token)) === token ? token : `"${MARK_IN_JSON}${token}"`,
  );
  if (marked === text) return plain;
  return JSON.parse(marked, (_, value: unknown) =>
    typeof value === 'string' && value.startsWith(MARK)
      ? new ExactNumber(value.slice(MARK.length))
      : value,
  );
}

/** Writes JSON, with the digits of each `ExactNumber`. */
export const stringifyExactly = (value: unknown): string =>
  JSON.stringify(value).replaceAll(
    new RegExp(`"${MARK_IN_JSON.replace('\\', '\\\\')}([^"]*)"`, 'g'),
    '$1',
  );

/** Returns a number below, equal to or above zero; undefined when a text is not a number. */
export function compareDigits(one: string, other: string): number | undefined {
  const isInteger = /^-?\d+$/;
  if (isInteger.test(one) && isInteger.test(other)) {
    const [a, b] = [BigInt(one), BigInt(other)];
    return a < b ? -1 : a > b ? 1 : 0;
  }
  const order = Number(one) - Number(other);
  return other.trim() === '' || Number.isNaN(order) ? undefined : order;
}
