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
import type { Pace, Stepwise } from './pace.ts';
import { readValueInSteps } from './read-value.ts';
import { isTyped, lengthOf, list } from './value.ts';
import type { BigintType, MapValue, NumberType, Value } from './value.ts';
import { NUMBERS, writeValueInSteps } from './write-value.ts';

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
export type Shape = string | Shape[] | { [key: string]: Shape };

/** The shape of a value that JSON cannot show. The JSON is then the value's AMQP encoding in Base64. */
const ENCODED = 'amqp';
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Longer than every number. Parsing a long text as a bigint needs more than linear time. */
const DIGITS_MAX = 64;

type Converted = readonly [Json, Shape];

export function* toJson(value: Value, pace: Pace): Stepwise<Converted> {
  if (pace.endsStep(lengthOf(value))) yield;
  return plainToJson(value) ?? (yield* structureToJson(value, pace));
}

/** Undefined unless the value is a JSON scalar. Most values are, and a generator for each would be slow. */
export function plainToJson(value: Value): Converted | undefined {
  if (value === null) return [null, 'null'];
  if (typeof value === 'boolean') return [value, 'boolean'];
  if (typeof value === 'string') return [value, 'string'];
  if (value instanceof Uint8Array) return [bytesToBase64(value), 'binary'];
  if (value.type === 'described' || !('value' in value)) return undefined;
  return [scalarToJson(value.value), value.type];
}

function* structureToJson(value: Value, pace: Pace): Stepwise<Converted> {
  if (isTyped(value) && value.type === 'list') {
    const jsons: Json[] = [];
    const shapes: Shape[] = [];
    for (const item of value.items) {
      if (pace.endsStep(lengthOf(item))) yield;
      const converted = plainToJson(item) ?? (yield* structureToJson(item, pace));
      jsons.push(converted[0]);
      shapes.push(converted[1]);
    }
    return [jsons, shapes];
  }
  const map = isTyped(value) && value.type === 'map' ? yield* mapToJson(value, pace) : undefined;
  if (map !== undefined) return map;
  const writer = ByteWriter.borrow();
  yield* writeValueInSteps(writer, value, pace);
  return [bytesToBase64(writer.takeAndReturn()), ENCODED];
}

/** Undefined unless the keys are different strings. */
function* mapToJson({ entries }: MapValue, pace: Pace): Stepwise<Converted | undefined> {
  // Without a prototype, "__proto__" is a name like any other.
  const jsons: Record<string, Json> = Object.create(null);
  const shapes: Record<string, Shape> = Object.create(null);
  for (const entry of entries) {
    const key = entry[0];
    if (typeof key !== 'string' || key in jsons) return undefined;
    jsons[key] = null;
    if (pace.endsStep(key.length)) yield;
  }
  for (const entry of entries) {
    if (pace.endsStep(lengthOf(entry[1]))) yield;
    const converted = plainToJson(entry[1]) ?? (yield* structureToJson(entry[1], pace));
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
export function* fromJson(
  json: Json | undefined,
  shape: Shape | undefined,
  items: ItemBudget,
  pace: Pace,
  depth = 0,
): Stepwise<Value> {
  if (depth > DEPTH_MAX) throw mismatch();
  if (isPlain(shape)) return plainFromJson(json, shape as string);
  if (shape === ENCODED)
    return yield* readValueInSteps(new ByteReader(bytesFromJson(json), items), pace);
  if (typeof json !== 'object' || json === null || typeof shape !== 'object') throw mismatch();
  if (Array.isArray(json) !== Array.isArray(shape)) throw mismatch();
  const names = Array.isArray(json) ? undefined : Object.keys(json);
  const count = (names ?? (json as Json[])).length;
  items.take(count);
  if (count > 0 && depth === DEPTH_MAX) throw mismatch();
  const values: Value[] = [];
  for (let at = 0; at < count; at++) {
    const key = names?.[at] ?? at;
    const item = (json as Record<string, Json>)[key];
    const itemShape = (shape as Record<string, Shape>)[key];
    if (pace.endsStep(typeof item === 'string' ? item.length : 0)) yield;
    values.push(
      isPlain(itemShape)
        ? plainFromJson(item, itemShape as string)
        : yield* fromJson(item, itemShape, items, pace, depth + 1),
    );
  }
  if (names === undefined) return list(values);
  return { type: 'map', entries: names.map((name, at) => [name, values[at]!]) };
}

/** Whether `plainFromJson` can convert a value of this shape. */
export const isPlain = (shape: Shape | undefined): boolean =>
  typeof shape === 'string' && shape !== ENCODED;

/** Throws like `fromJson`. */
export function plainFromJson(json: Json | undefined, shape: string): Value {
  if (shape === 'null' && json === null) return null;
  if (shape === 'boolean' && typeof json === 'boolean') return json;
  if (Object.hasOwn(NUMBERS, shape) && (typeof json === 'number' || typeof json === 'string'))
    return numberFromJson(json, shape as NumberType | BigintType);
  if (typeof json !== 'string') throw mismatch();
  if (shape === 'string') return json;
  if (shape === 'symbol' || (shape === 'uuid' && UUID.test(json)))
    return { type: shape, value: json };
  if (shape !== 'binary') throw mismatch();
  return bytesFromJson(json);
}

function bytesFromJson(json: Json | undefined): Uint8Array {
  const bytes = typeof json === 'string' ? base64ToBytes(json) : undefined;
  if (bytes === undefined) throw mismatch();
  return bytes;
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
