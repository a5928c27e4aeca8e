/** JavaScript rounds a number with more than 15 digits. This gives such numbers their digits back. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { fieldsOf } from '../../records/patch.ts';

const LONG_NUMBER = /\d[\d.]{15}/;
const NUMBER = /[-+.\deE]+/y;

interface Found {
  /** Stands for the number's path. */
  readonly place: number;
  readonly start: number;
  readonly digits: string;
}

/** The digits by the rounded value. Null if several numbers share it. */
export type LargeNumbers = Map<number, string | null>;

/** A value for a server's `publish` or `update`, with the JSON from which it was parsed. */
export class ParsedJson {
  readonly value: unknown;
  readonly source: Uint8Array;

  /** @param body - an object of JSON, which has the value as `field` */
  constructor(value: unknown, body: Uint8Array, field: string) {
    this.value = value;
    this.source = utf8Encode(fieldsOf(body).get(field)!);
  }
}

/**
 * Takes valid JSON, and what JavaScript has made of it. A number is recognised by its rounded value and its path. If it
 * has moved, the rounded value is enough, unless several numbers share it. `elsewhere` gives the digits of a large
 * number that `source` does not have.
 */
export function withNumbersOf(
  source: Uint8Array,
  result: Uint8Array,
  elsewhere?: (value: number) => string | null | undefined,
): Uint8Array {
  const before = source === result ? '' : utf8Decode(source);
  if (elsewhere === undefined && !LONG_NUMBER.test(before)) return result;
  const places = new Map<string, number>();
  const byPlace = new Map<string, string>();
  const byValue: LargeNumbers = new Map();
  for (const { place, digits } of numbersIn(before, places)) {
    const value = Number(digits);
    if (LONG_NUMBER.test(digits)) byPlace.set(`${place} ${value}`, digits);
    noteIfLarge(byValue, digits);
  }
  const after = utf8Decode(result);
  let [text, end] = ['', 0];
  for (const { place, start, digits } of numbersIn(after, places)) {
    const value = Number(digits);
    const moved = byValue.has(value) || !isLarge(value) ? byValue.get(value) : elsewhere?.(value);
    text += after.slice(end, start) + (byPlace.get(`${place} ${value}`) ?? moved ?? digits);
    end = start + digits.length;
  }
  return utf8Encode(text + after.slice(end));
}

const isLarge = (value: number): boolean => Math.abs(value) > Number.MAX_SAFE_INTEGER;

function noteIfLarge(numbers: LargeNumbers, digits: string): void {
  const value = Number(digits);
  if (isLarge(value))
    numbers.set(value, numbers.has(value) && numbers.get(value) !== digits ? null : digits);
}

/** Takes valid JSON. */
export function largeNumbersIn(sources: Iterable<Uint8Array>): LargeNumbers {
  const numbers: LargeNumbers = new Map();
  for (const source of sources)
    for (const { digits } of numbersIn(utf8Decode(source), new Map())) noteIfLarge(numbers, digits);
  return numbers;
}

/** False for bytes that are not JSON. */
export function mayHaveLongNumber(bytes: Uint8Array): boolean {
  try {
    const text = utf8Decode(bytes);
    return LONG_NUMBER.test(text) && JSON.parse(text) !== undefined;
  } catch {
    return false;
  }
}

/** `places` numbers the paths, whose texts could be far longer than the JSON. */
function* numbersIn(text: string, places: Map<string, number>): Generator<Found> {
  const open: { readonly place: number; name: string | number }[] = [{ place: -1, name: 0 }];
  const here = (): number => {
    const { place, name } = open.at(-1)!;
    const path = `${place} ${name}`;
    if (!places.has(path)) places.set(path, places.size);
    return places.get(path)!;
  };
  for (let at = 0, stringStart = 0; at < text.length; at++) {
    const [character, inner] = [text[at]!, open.at(-1)!];
    if (character === '"') {
      for (stringStart = at++; at < text.length && text[at] !== '"'; at++)
        if (text[at] === '\\') at++;
    } else if (character === ':') inner.name = JSON.parse(text.slice(stringStart, at)) as string;
    else if (character === ',' && typeof inner.name === 'number') inner.name++;
    else if (character === '{' || character === '[') open.push({ place: here(), name: 0 });
    else if (character === '}' || character === ']') open.pop();
    else if (character === '-' || (character >= '0' && character <= '9')) {
      NUMBER.lastIndex = at;
      const [digits] = NUMBER.exec(text)!;
      yield { place: here(), start: at, digits };
      at += digits.length - 1;
    }
  }
}
