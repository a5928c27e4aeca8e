/** Finds the numbers of a database that JavaScript would round, and turns them into strings. */
import { utf8Decode } from '@odradek/protocol/core';

const [QUOTE, BACKSLASH, PLUS, MINUS, POINT, ZERO, NINE] = [34, 92, 43, 45, 46, 48, 57];
/** A double holds any number of so many digits. */
const SAFE_DIGITS = 15;
const NUMBER = /^-?(0|[1-9]\d*)(?:\.(\d+))?(?:e([-+]?\d+))?$/i;

export interface LongNumber {
  readonly start: number;
  readonly digits: string;
  /** 'unsafe': a `bigint` beyond 2^53 whose double happens to be printed with the same digits. */
  readonly kind: 'integer' | 'unsafe' | 'fraction';
}

const isDigit = (byte: number): boolean => byte >= ZERO && byte <= NINE;

export function longNumbersIn(json: Uint8Array): LongNumber[] {
  const found: LongNumber[] = [];
  for (let at = 0; at < json.length; at++) {
    if (json[at] === QUOTE) {
      for (at++; at < json.length && json[at] !== QUOTE; at++) if (json[at] === BACKSLASH) at++;
    } else if (json[at] === MINUS || isDigit(json[at]!)) {
      const start = at;
      let hasExponent = false;
      for (; at < json.length; at++) {
        const byte = json[at]!;
        if (byte === 0x45 || byte === 0x65) hasExponent = true;
        else if (!isDigit(byte) && byte !== POINT && byte !== MINUS && byte !== PLUS) break;
      }
      if (at - start <= SAFE_DIGITS && !hasExponent) continue;
      const digits = utf8Decode(json.subarray(start, at));
      const kind = kindOf(digits);
      if (kind !== undefined) found.push({ start, digits, kind });
    }
  }
  return found;
}

function kindOf(digits: string): LongNumber['kind'] | undefined {
  const [exact, value] = [normalFormOf(digits), Number(digits)];
  if (exact === undefined) return undefined;
  if (exact !== normalFormOf(String(value))) return /[.e]/i.test(digits) ? 'fraction' : 'integer';
  return /^-?\d{16,19}$/.test(digits) && !Number.isSafeInteger(value) ? 'unsafe' : undefined;
}

/** The same for all spellings of an absolute value. Undefined if it is no number of JSON. */
function normalFormOf(text: string): string | undefined {
  const [, whole, fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const significant = /[1-9](?:\d*[1-9])?/.exec(whole + fraction);
  if (significant === null) return '0';
  return `${significant[0]}e${whole.length - significant.index + Number(exponent)}`;
}

export function withQuoted(json: Uint8Array, numbers: readonly LongNumber[]): Uint8Array {
  const result = new Uint8Array(json.length + 2 * numbers.length).fill(QUOTE);
  const cuts = [0, ...numbers.flatMap(({ start, digits }) => [start, start + digits.length])];
  for (const [quotes, from] of cuts.entries())
    result.set(json.subarray(from, cuts[quotes + 1]), from + quotes);
  return result;
}
