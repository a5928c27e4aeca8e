/** Filters records by key, value, headers and JSON fields. `odradek tail` and the web console use this filter. */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { ReadRecord } from '../reader/read-options.ts';
import { parseExactly } from './exact-json.ts';
import { jsonCondition } from './json-condition.ts';
import { regularExpression } from './regular-expression.ts';

/** Conditions for records. A record must match all of them. */
export interface FilterOptions {
  /** A part of the key, or a regular expression such as "/^order-/i". */
  readonly key?: string;
  /** A part of the value, or a regular expression. */
  readonly value?: string;
  /** Headers that the record must have: "name", or "name=value" for an exact value. */
  readonly header?: readonly string[];
  /** Conditions for fields of a JSON value, such as "user.id=5", "items[*].sku=x7", "total>=100" or "name~/^a/i". */
  readonly where?: readonly string[];
}

/**
 * Returns whether a record matches. A value whose schema could not be applied (`isUndecoded`) passes `where`, so that a
 * failure of the schema registry hides no record.
 */
export type RecordFilter = (
  record: Pick<ReadRecord, 'key' | 'value' | 'headers'> & { readonly isUndecoded?: boolean },
) => boolean;

/**
 * Creates a filter. Returns undefined if there are no conditions.
 *
 * @throws RangeError when a condition cannot be read. The message says how to write it.
 */
export function recordFilter({
  key,
  value,
  header = [],
  where = [],
}: FilterOptions): RecordFilter | undefined {
  const conditions: RecordFilter[] = header.map(headerCondition);
  if (key !== undefined) {
    const holds = bytesCondition(key);
    conditions.push((record) => record.key !== null && holds(record.key));
  }
  if (value !== undefined) {
    const holds = bytesCondition(value);
    conditions.push((record) => record.value !== null && holds(record.value));
  }
  if (where.length > 0) {
    const all = where.map(jsonCondition);
    conditions.push(({ value: bytes, isUndecoded }) => {
      if (isUndecoded) return true;
      const json = bytes === null ? undefined : parse(bytes);
      return json !== undefined && all.every((holds) => holds(json.value));
    });
  }
  return conditions.length === 0
    ? undefined
    : (record) => conditions.every((holds) => holds(record));
}

/** Searches for bytes, or decodes the text for a regular expression. */
function bytesCondition(wanted: string): (bytes: Uint8Array) => boolean {
  const expression = regularExpression(wanted);
  if (expression !== undefined) return (bytes) => expression.test(utf8Decode(bytes));
  const part = utf8Encode(wanted);
  return (bytes) => includes(bytes, part);
}

/** Searches for a sequence of bytes. `indexOf` finds the candidates for its start. */
function includes(bytes: Uint8Array, part: Uint8Array): boolean {
  const [first] = part;
  if (first === undefined) return true;
  const last = bytes.length - part.length;
  for (let at = bytes.indexOf(first); at >= 0 && at <= last; at = bytes.indexOf(first, at + 1))
    if (part.every((byte, index) => bytes[at + index] === byte)) return true;
  return false;
}

/** "name" requires the header, "name=value" also its exact value. */
function headerCondition(text: string): RecordFilter {
  const at = text.indexOf('=');
  const name = at < 0 ? text : text.slice(0, at);
  const value = at < 0 ? undefined : utf8Encode(text.slice(at + 1));
  return ({ headers }) =>
    headers.some(
      (header) =>
        header.key === name &&
        (value === undefined ||
          (header.value?.length === value.length && includes(header.value, value))),
    );
}

function parse(bytes: Uint8Array): { readonly value: unknown } | undefined {
  try {
    return { value: parseExactly(utf8Decode(bytes)) };
  } catch {
    return undefined;
  }
}
