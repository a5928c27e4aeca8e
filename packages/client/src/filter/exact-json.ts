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
const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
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
  return withExactNumbers(JSON.parse(marked));
}

type Container = Record<string, unknown>;

const isContainer = (value: unknown): value is Container =>
  typeof value === 'object' && value !== null && !(value instanceof ExactNumber);

/** Replaces the marked strings. A reviver of JSON.parse would overflow the stack in deeply nested JSON. */
function withExactNumbers(parsed: unknown): unknown {
  const root: Container = { parsed };
  const open = [root];
  for (let container = open.pop(); container !== undefined; container = open.pop())
    for (const [key, value] of Object.entries(container))
      if (isContainer(value)) open.push(value);
      else if (typeof value === 'string' && value.startsWith(MARK))
        container[key] = new ExactNumber(value.slice(MARK.length));
  return root['parsed'];
}

/** Writes what `parseExactly` has read as JSON, with the digits of each `ExactNumber`. Any depth is possible. */
export function stringifyExactly(value: unknown): string {
  try {
    const text = JSON.stringify(value);
    if (!text.includes(MARK_IN_JSON)) return text;
  } catch {
    // The value is too deep for the stack. Engines differ in the error that they throw then.
  }
  return stringifyWithoutRecursion(value);
}

function stringifyWithoutRecursion(root: unknown): string {
  const textOf = (value: unknown): string | Container =>
    isContainer(value)
      ? value
      : value instanceof ExactNumber
        ? value.digits
        : JSON.stringify(value);
  const parts: string[] = [];
  /** What remains to be written, in reverse order. */
  const rest = [textOf(root)];
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    if (typeof next === 'string') {
      parts.push(next);
      continue;
    }
    const isList = Array.isArray(next);
    parts.push(isList ? '[' : '{');
    rest.push(isList ? ']' : '}');
    const entries = Object.entries(next);
    for (let at = entries.length - 1; at >= 0; at--) {
      const [key, value] = entries[at]!;
      rest.push(textOf(value), `${at > 0 ? ',' : ''}${isList ? '' : `${JSON.stringify(key)}:`}`);
    }
  }
  return parts.join('');
}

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
