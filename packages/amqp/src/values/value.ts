/**
 * Defines how AMQP values are represented in TypeScript. The representation follows the type system of AMQP 1.0, which
 * also covers all values of AMQP 0-9-1. Numbers are tagged with their AMQP type, so that a JMS program that sends an
 * int does not get a long back.
 */

export type NumberType =
  | 'ubyte'
  | 'ushort'
  | 'uint'
  | 'byte'
  | 'short'
  | 'int'
  | 'float'
  | 'double'
  /** A Unicode code point. */
  | 'char';
/** A timestamp is in milliseconds since 1970. */
export type BigintType = 'long' | 'ulong' | 'timestamp';

export interface MapValue {
  readonly type: 'map';
  readonly entries: readonly (readonly [key: Value, value: Value])[];
}

export interface Described {
  readonly type: 'described';
  readonly descriptor: Value;
  readonly value: Value;
}

export type Value =
  | null
  | boolean
  | string
  | Uint8Array
  | { readonly type: NumberType; readonly value: number }
  | { readonly type: BigintType; readonly value: bigint }
  | { readonly type: 'symbol' | 'uuid'; readonly value: string }
  | { readonly type: 'list'; readonly items: readonly Value[] }
  | MapValue
  | Described
  /** An array or a decimal number, with the code of its type and the bytes after it. The server passes it on as it is. A decimal has no items. */
  | {
      readonly type: 'encoded';
      readonly code: number;
      readonly bytes: Uint8Array;
      readonly items: readonly Value[];
    };

export type Typed = Exclude<Value, null | boolean | string | Uint8Array>;
/** Values by name, such as the properties of a message or the arguments of a queue. */
export type Table = ReadonlyMap<string, Value>;

export const NO_VALUES: Table = new Map();

export const isTyped = (value: Value | undefined): value is Typed =>
  typeof value === 'object' && value !== null && !(value instanceof Uint8Array);

export const ubyte = (value: number): Value => ({ type: 'ubyte', value });
export const ushort = (value: number): Value => ({ type: 'ushort', value });
export const uint = (value: number): Value => ({ type: 'uint', value });
export const long = (value: number): Value => ({ type: 'long', value: BigInt(value) });
export const ulong = (value: number): Value => ({ type: 'ulong', value: BigInt(value) });
export const timestamp = (ms: number): Value => ({ type: 'timestamp', value: BigInt(ms) });
export const symbol = (value: string): Value => ({ type: 'symbol', value });
export const list = (items: readonly Value[]): Value => ({ type: 'list', items });

export const described = (code: number, value: Value): Value => ({
  type: 'described',
  descriptor: ulong(code),
  value,
});

export const mapOf = (
  entries: Iterable<readonly [string, Value]>,
  keyOf: (name: string) => Value = (name) => name,
): MapValue => ({
  type: 'map',
  entries: Array.from(entries, ([name, value]) => [keyOf(name), value]),
});

/** A value that contains other values. An array does not count, because it is passed on as bytes. */
export type Compound = Extract<Typed, { readonly type: 'list' | 'map' | 'described' }>;

export const isCompound = (value: Value): value is Compound =>
  isTyped(value) && (value.type === 'list' || value.type === 'map' || value.type === 'described');

/** Returns a number of any type as a JavaScript number. */
export function numberIn(value: Value | undefined): number | undefined {
  if (!isTyped(value) || !('value' in value)) return undefined;
  if (typeof value.value === 'number') return value.value;
  return typeof value.value === 'bigint' ? Number(value.value) : undefined;
}

/** Returns a string, a symbol or a UUID as text. */
export function textIn(value: Value | undefined): string | undefined {
  if (typeof value === 'string') return value;
  const isText = isTyped(value) && (value.type === 'symbol' || value.type === 'uuid');
  return isText ? value.value : undefined;
}

/** The number of bytes or characters, if the value is a binary, a text or an array. Otherwise 0. */
export function lengthOf(value: Value): number {
  if (value === null || typeof value === 'boolean') return 0;
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length;
  if (value.type === 'encoded') return value.bytes.length;
  return value.type === 'symbol' || value.type === 'uuid' ? value.value.length : 0;
}

/** Returns the items of a list or an array. AMQP lets a single value stand for an array with this value. */
export function itemsIn(value: Value | undefined): readonly Value[] {
  if (value === undefined || value === null) return [];
  return isTyped(value) && 'items' in value ? value.items : [value];
}

/** Returns the entries of a map whose keys are text. Any other value results in an empty table. */
export function tableIn(value: Value | undefined): Map<string, Value> {
  const table = new Map<string, Value>();
  if (!isTyped(value) || value.type !== 'map') return table;
  for (const [key, item] of value.entries) {
    const name = textIn(key);
    if (name !== undefined) table.set(name, item);
  }
  return table;
}
