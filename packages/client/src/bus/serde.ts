/**
 * Defines serdes, which serialize and deserialize record keys and values. A null key or value is never passed to a
 * serde, because null has its own meaning in Kafka: a record without a key, or a tombstone.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';

/** Converts values of a type to bytes and back. Write your own for other formats, such as Avro or Protocol Buffers. */
export interface Serde<In, Out = In> {
  serialize(value: In): Uint8Array;
  deserialize(bytes: Uint8Array): Out;
}

/** The names of the built-in serdes, see `serdes`. */
export type SerdeName = 'bytes' | 'string' | 'json';

/** Received bytes are a view of the fetched data: copy them if you keep them for long. */
const bytes: Serde<Uint8Array> = {
  serialize(value) {
    if (!(value instanceof Uint8Array))
      throw new TypeError(`expected a Uint8Array, got ${typeof value}`);
    return value;
  },
  deserialize: (value) => value,
};

const string: Serde<string> = {
  serialize(value) {
    if (typeof value !== 'string') throw new TypeError(`expected a string, got ${typeof value}`);
    return utf8Encode(value);
  },
  deserialize: utf8Decode,
};

const json: Serde<unknown> = {
  serialize(value) {
    const written = JSON.stringify(value, isPlainData(value, 0) ? undefined : faithful);
    if (written === undefined) throw new TypeError(`JSON has no ${typeof value}`);
    return utf8Encode(written);
  },
  deserialize: (value) => JSON.parse(utf8Decode(value)) as unknown,
};

/** A value that is deeper, or has a cycle, is left to `faithful`. */
const PLAIN_DEPTH_MAX = 32;

/** Whether `faithful` would certainly find nothing. With a replacer, `JSON.stringify` takes about twice as long. */
function isPlainData(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true;
  if (typeof value !== 'object' || depth > PLAIN_DEPTH_MAX || 'toJSON' in value) return false;
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlainData(item, depth + 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const field of Object.values(value))
    if (field !== undefined && !isPlainData(field, depth + 1)) return false;
  return true;
}

/** Throws for values that JSON would change silently. (JSON.stringify itself throws for a BigInt.) */
function faithful(this: unknown, key: string, value: unknown): unknown {
  const original: unknown = (this as Readonly<Record<string, unknown>>)[key];
  const name = key || 'the value';
  if (Object.prototype.toString.call(original) === '[object Date]')
    throw new TypeError(
      `${name} is a Date, which would come back as text: use toISOString() and a string`,
    );
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new TypeError(`${name} is ${value}, which would come back as null`);
  if (Array.isArray(this) && (value === undefined || typeof value === 'function'))
    throw new TypeError(`item ${key} is ${typeof value}, which would come back as null`);
  const kind = lostIn(original, value);
  if (kind !== undefined)
    throw new TypeError(
      `${name} is ${/^[AEIO]/.test(kind) ? 'an' : 'a'} ${kind}, which JSON cannot represent${adviceOn(kind)}`,
    );
  return value;
}

/**
 * The kind of an object whose contents JSON would drop, or write as numbered bytes. An object with `toJSON` is
 * accepted, except for errors and views of bytes (a Node Buffer has `toJSON`).
 */
function lostIn(original: unknown, value: unknown): string | undefined {
  if (typeof original !== 'object' || original === null) return undefined;
  const kind = Object.prototype.toString.call(original).slice('[object '.length, -1);
  if (ArrayBuffer.isView(original) || kind === 'Error') return kind;
  const isPlain = kind === 'Object' || kind === 'Array' || value !== original;
  return isPlain || !EMPTY_IN_JSON.has(kind) ? undefined : kind;
}

const EMPTY_IN_JSON: ReadonlySet<string> = new Set([
  ...['Map', 'Set', 'WeakMap', 'WeakSet', 'Promise', 'RegExp'],
  ...['ArrayBuffer', 'SharedArrayBuffer', 'Blob', 'File', 'FormData', 'Headers', 'URLSearchParams'],
]);

const adviceOn = (kind: string): string =>
  kind === 'Promise'
    ? ': await it first'
    : kind === 'Map'
      ? ': use Object.fromEntries() or an array'
      : kind === 'Set'
        ? ': use an array'
        : /Array|Buffer|View|Blob|File/.test(kind)
          ? ": use `topic(name, { value: 'bytes' })`, or odradek/files"
          : '';

/**
 * The built-in serdes: `bytes` for a Uint8Array, `string` for text in UTF-8, and `json`. `json` throws for values that
 * JSON would change silently, such as a Date, a Map or NaN.
 *
 * Pass the name of a serde to `topic`. A serde of your own can use the built-in ones, as in the example.
 *
 * @example
 * ```js
 * import { connect, serdes, topic } from 'odradek';
 *
 * const date = {
 *   serialize: (value) => serdes.string.serialize(value.toISOString()),
 *   deserialize: (bytes) => new Date(serdes.string.deserialize(bytes)),
 * };
 * const visits = topic('visits', { value: date });
 *
 * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
 * await bus.send(visits, { value: new Date() });
 * await bus.close();
 * ```
 */
export const serdes = { bytes, string, json };
