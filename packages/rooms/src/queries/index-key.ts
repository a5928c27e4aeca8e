/**
 * An index key is a text that sorts, by `<`, as a row does in an index: one part for each field, and one for the row's
 * key. Pages and servers agree on it, and both store it. Each part begins with a digit for its type.
 */
import { serdes } from '@odradek/client/serdes';
import { lifted } from '@odradek/client/versions';
import type { Valued, Versioned } from '@odradek/client/versions';
import { hashOfText } from '../records/digest.ts';
import { isList, valueAt, valuesAt } from './paths.ts';
import { isWords } from './search/hook.ts';

/** Behind some parts, it is above all index keys that begin with them. */
export const ABOVE = '~';

/** The part for a field that a row lacks. It sorts in front of `null`. */
export const MISSING = '/';

/** A longer text is *long*. Its part has `TEXT_GOES_ON` behind so many units, which tells it from a cut one (cut-keys.ts). */
export const SHORT_LENGTH_MAX = 256;
/** No unit is escaped like this. */
export const TEXT_GOES_ON = '!E';

/** Each item has an entry that repeats the other fields. So a server refuses a write with more. */
export const ITEMS_MAX = 1000;

/** A row can come past that check. With more items, or with many that would each repeat a long text, it has one index key, which has `ANY_ITEM` as the part of its list. */
export const ENTERED_ITEMS_MAX = 4000;
export const ANY_ITEM = '4';

/** Made at its first use, so that a page without queries does not have it. */
let scratch: DataView | undefined;

/** A space ends it, so a space and all that is lower follow a `!`. */
export const partOfKey = (text: string): string =>
  `3${text.search(LOW_UNIT) < 0 ? text : text.replace(LOW_UNIT, escaped)} `;

const LOW_UNIT = /[^"-\uffff]/g;
const escaped = (unit: string): string => `!${String.fromCharCode(unit.charCodeAt(0) + 35)}`;

/** Undefined for a value without an order. */
export function partOf(value: unknown): string | undefined {
  if (value === null) return '0';
  if (typeof value === 'boolean') return `1${+value}`;
  if (typeof value === 'string')
    return value.length > SHORT_LENGTH_MAX
      ? partOfKey(value.slice(0, SHORT_LENGTH_MAX)).slice(0, -1) +
          TEXT_GOES_ON +
          partOfKey(value.slice(SHORT_LENGTH_MAX)).slice(1)
      : partOfKey(value);
  if (typeof value !== 'number' || Number.isNaN(value)) return undefined;
  const bits = (scratch ??= new DataView(new ArrayBuffer(8)));
  bits.setFloat64(0, value + 0);
  let high = bits.getInt32(0) ^ (value < 0 ? -1 : 1 << 31);
  let low = bits.getInt32(4) ^ (value < 0 ? -1 : 0);
  // The 64 bits in hexadecimal, without the zeros at their end.
  let part = '2';
  for (; high !== 0 || low !== 0; low <<= 4) {
    part += '0123456789abcdef'[high >>> 28];
    high = (high << 4) | (low >>> 28);
  }
  return `${part} `;
}

/** As `partOf`, for a cut index key. */
export const cutPartOf = (value: unknown): string | undefined =>
  typeof value === 'string' && value.length > SHORT_LENGTH_MAX
    ? partOfKey(`${value.slice(0, SHORT_LENGTH_MAX)}${hashOfText(value)}-${hashOfText(value, 1)}`)
    : partOf(value);

/** The reverse of `partOf`. A part that has only its digit gives some value of its type. */
export function valueOfPart(part: string): null | boolean | number | string {
  const text = part.slice(1).replace(/ $/, '').replace(TEXT_GOES_ON, '');
  if (part[0] === '0') return null;
  if (part[0] === '1') return text === '1';
  if (part[0] !== '2')
    return text.replace(/!(.)/g, (_, unit: string) => String.fromCharCode(unit.charCodeAt(0) - 35));
  const digits = text.padEnd(16, '0');
  const high = Number.parseInt(digits.slice(0, 8), 16);
  const low = Number.parseInt(digits.slice(8, 16), 16);
  const isNegative = high < 2 ** 31;
  const bits = (scratch ??= new DataView(new ArrayBuffer(8)));
  bits.setInt32(0, isNegative ? ~high : high ^ (1 << 31));
  bits.setInt32(4, isNegative ? ~low : low);
  return bits.getFloat64(0);
}

/** Separates the index keys of a row that has several. No part has this character. */
const BETWEEN_KEYS = '\n';

export interface ListOptions {
  /** By default `ENTERED_ITEMS_MAX`. */
  readonly itemsMax?: number | undefined;
  /** With them, a list with more items gives the keys for those of its items that the prefixes name. */
  readonly prefixes?: readonly string[] | undefined;
  /** Asks for cut index keys. */
  readonly cuts?: boolean | undefined;
}

/** `at` is the position of the list among the fields, and `others` are the parts that each item's key repeats. */
function partsOfList(
  list: readonly unknown[],
  at: number,
  others: string,
  { itemsMax = ENTERED_ITEMS_MAX, prefixes, cuts }: ListOptions,
): (string | undefined)[] {
  const partsOfItems = (): (string | undefined)[] => list.map(cuts ? cutPartOf : partOf);
  const isTooLong =
    others.includes(TEXT_GOES_ON) &&
    (list.length - 1) * others.length > itemsMax * SHORT_LENGTH_MAX;
  if (list.length <= itemsMax && !isTooLong) return partsOfItems();
  if (!prefixes) return [ANY_ITEM];
  const named = new Set(prefixes.map((it) => partsOf(it)[at]));
  // All named items give the row the same place.
  return partsOfItems()
    .filter((it) => named.has(it))
    .slice(0, isTooLong ? 1 : undefined);
}

/**
 * `key` is the one within the table. Undefined if the row lacks the first field, which keeps it out of the index. A value
 * without an order counts as missing. In an index over a list, the result has one key for each item, and `eachKeyIn` splits it.
 */
export function indexKeyOf(
  fields: readonly string[],
  key: string,
  values: unknown,
  options: ListOptions = {},
): string | undefined {
  let parts = '';
  let front = '';
  let list: readonly unknown[] | undefined;
  for (const field of fields) {
    if (isList(field)) {
      list = valuesAt(values, field);
      front = parts;
      parts = '';
      continue;
    }
    const value = values && isWords(field) ? null : valueAt(values, field);
    const part = options.cuts ? cutPartOf(value) : partOf(value);
    if (part === undefined && parts === '' && !list) return undefined;
    parts += part ?? MISSING;
  }
  parts += partOfKey(key);
  if (!list) return parts;
  const items = new Set(partsOfList(list, fields.findIndex(isList), front + parts, options));
  items.delete(undefined);
  return Array.from(items, (item) => front + item + parts).join(BETWEEN_KEYS) || undefined;
}

export const eachKeyIn = (indexKeys: string | undefined): string[] =>
  indexKeys?.split(BETWEEN_KEYS) ?? [];

/** Splits a result of `indexKeyOf`. The last part is the row's key. */
export const partsOf = (indexKey: string): string[] => indexKey.match(/[/04]|1.|[23][^ ]* /g)!;

export const lacksField = (indexKey: string): boolean =>
  indexKey.includes(MISSING) && partsOf(indexKey).includes(MISSING);

/** A row's stored JSON in the table's version. Undefined if it cannot be read so. */
export function jsonOf(table: Versioned, row: Valued): object | undefined {
  try {
    const json = serdes.json.deserialize(lifted(table, row).value!);
    return json && typeof json === 'object' ? json : undefined;
  } catch {
    return undefined;
  }
}
