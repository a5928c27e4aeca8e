/**
 * Converts AMQP values to and from JSON, so that every Kafka consumer can read them. Because JSON has fewer types than
 * AMQP, the conversion also produces a shape: a second JSON value that records the original AMQP types. For example, an
 * AMQP map in which `count` is the int 3 becomes the JSON `{"count":3}` and the shape `{"count":"int"}`.
 */
import { base64ToBytes, bytesToBase64 } from '@odradek/protocol/sasl';
import { malformed } from '../errors.ts';
import { DEPTH_MAX } from '../limits.ts';
import { ByteReader, ByteWriter } from './bytes.ts';
import type { ItemBudget } from './item-budget.ts';
import { readValue } from './read-value.ts';
import { list, mapOf, type BigintType, type NumberType, type Typed, type Value } from './value.ts';
import { NUMBERS, encodeValue } from './write-value.ts';

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
export type Shape = string | Shape[] | { [key: string]: Shape };

/** The shape of a value that JSON cannot show. The JSON is then the value's AMQP encoding in Base64. */
const ENCODED = 'amqp';
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Longer than every number. Parsing a long text as a bigint needs more than linear time. */
const DIGITS_MAX = 64;

/** Is empty between the calls of `toJson`. */
let scratch: ByteWriter | undefined;

export function toJson(value: Value): readonly [Json, Shape] {
  if (value === null) return [null, 'null'];
  if (typeof value === 'boolean') return [value, 'boolean'];
  if (typeof value === 'string') return [value, 'string'];
  if (value instanceof Uint8Array) return [bytesToBase64(value), 'binary'];
  return (
    typedToJson(value) ?? [
      bytesToBase64(encodeValue(value, (scratch ??= new ByteWriter()))),
      ENCODED,
    ]
  );
}

function typedToJson(typed: Typed): readonly [Json, Shape] | undefined {
  switch (typed.type) {
    case 'list':
      return listToJson(typed.items);
    case 'map':
      return mapToJson(typed.entries);
    case 'described':
    case 'encoded':
      return undefined;
    default:
      return [scalarToJson(typed.value), typed.type];
  }
}

function listToJson(items: readonly Value[]): readonly [Json, Shape] {
  const jsons: Json[] = [];
  const shapes: Shape[] = [];
  for (const item of items) {
    const converted = toJson(item);
    jsons.push(converted[0]);
    shapes.push(converted[1]);
  }
  return [jsons, shapes];
}

/** Undefined unless the keys are different strings. */
function mapToJson(
  entries: readonly (readonly [Value, Value])[],
): readonly [Json, Shape] | undefined {
  // Without a prototype, "__proto__" is a name like any other.
  const jsons: Record<string, Json> = Object.create(null);
  const shapes: Record<string, Shape> = Object.create(null);
  for (const entry of entries) {
    const key = entry[0];
    if (typeof key !== 'string' || key in jsons) return undefined;
    jsons[key] = null;
  }
  for (const entry of entries) {
    const converted = toJson(entry[1]);
    jsons[entry[0] as string] = converted[0];
    shapes[entry[0] as string] = converted[1];
  }
  return [jsons, shapes];
}

/** A number that a JSON parser would change becomes a string. */
function scalarToJson(value: number | bigint | string): Json {
  if (typeof value === 'string') return value;
  if (typeof value === 'bigint')
    return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (Object.is(value, -0)) return '-0';
  return Number.isFinite(value) ? value : String(value);
}

/** Throws if the JSON does not have the shape. Any Kafka client may have written both. */
export function fromJson(
  json: Json | undefined,
  shape: Shape | undefined,
  items: ItemBudget,
  depth = 0,
): Value {
  if (depth > DEPTH_MAX) throw mismatch();
  if (typeof shape === 'string') return scalarFromJson(json, shape, items);
  if (typeof json !== 'object' || json === null || typeof shape !== 'object') throw mismatch();
  if (Array.isArray(json) && Array.isArray(shape)) {
    items.take(json.length);
    return list(json.map((item, at) => fromJson(item, shape[at], items, depth + 1)));
  }
  if (Array.isArray(json) || Array.isArray(shape)) throw mismatch();
  const names = Object.keys(json);
  items.take(names.length);
  return mapOf(names.map((name) => [name, fromJson(json[name], shape[name], items, depth + 1)]));
}

function scalarFromJson(json: Json | undefined, shape: string, items: ItemBudget): Value {
  if (shape === 'null' && json === null) return null;
  if (shape === 'boolean' && typeof json === 'boolean') return json;
  if (Object.hasOwn(NUMBERS, shape) && (typeof json === 'number' || typeof json === 'string'))
    return numberFromJson(json, shape as NumberType | BigintType);
  if (typeof json !== 'string') throw mismatch();
  if (shape === 'string') return json;
  if (shape === 'symbol' || (shape === 'uuid' && UUID.test(json)))
    return { type: shape, value: json };
  const bytes = shape === 'binary' || shape === ENCODED ? base64ToBytes(json) : undefined;
  if (bytes === undefined) throw mismatch();
  return shape === ENCODED ? readValue(new ByteReader(bytes, items)) : bytes;
}

function numberFromJson(json: number | string, type: NumberType | BigintType): Value {
  if (json === '' || String(json).length > DIGITS_MAX) throw mismatch();
  if (type === 'float' || type === 'double') {
    if (Number.isNaN(Number(json)) && json !== 'NaN') throw mismatch();
    return { type, value: Number(json) };
  }
  const [, width, setter] = NUMBERS[type];
  const value = BigInt(json);
  const fitted = (setter.includes('Uint') ? BigInt.asUintN : BigInt.asIntN)(8 * width, value);
  if (fitted !== value) throw mismatch();
  const isBig = type === 'long' || type === 'ulong' || type === 'timestamp';
  return isBig ? { type, value } : { type, value: Number(value) };
}

const mismatch = (): Error => malformed('a JSON value does not have the type that is named for it');
