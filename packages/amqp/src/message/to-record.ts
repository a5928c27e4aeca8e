/**
 * Converts an AMQP message to a Kafka record. The body becomes the value, AMQP's group-id becomes the key, and
 * everything else becomes record headers with readable values. A table in docs/reference/amqp.md shows this mapping.
 * from-record.ts converts the record back.
 */
import type { ProducerRecord } from '@odradek/client';
import { utf8Encode, type HeaderInput } from '@odradek/protocol';
import { plainToJson, toJson, type Json, type Shape } from '../values/json-form.ts';
import { Pace, atOnce, type Stepwise } from '../values/pace.ts';
import { isCompound, isTyped, type Value } from '../values/value.ts';
import {
  HEADER_FIELDS,
  PROPERTY_FIELDS,
  type Field,
  type HeaderValue,
  type Message,
} from './message.ts';

export const PREFIX = 'amqp.';
export const ANNOTATION = 'amqp.annotation.';
export const FOOTER = 'amqp.footer.';
/** Stands before application properties whose own name begins with PREFIX. */
export const PROPERTY = 'amqp.property.';
/** The header that names the kind of the body. */
export const BODY = 'amqp.body';
/** The header that names the types of all values that do not have their usual type. */
export const TYPES = 'amqp.types';
/** The annotation for a key that is not UTF-8, and so cannot be a group id. */
export const BINARY_KEY = 'x-opt-key';

export const FIELD_TYPES: Readonly<Record<Field, string>> = {
  ...HEADER_FIELDS,
  ...PROPERTY_FIELDS,
};

/** Does the costly part of `toRecord` in advance, because a message must be stored in one step to keep its place. */
export function* withHeaderValues(message: Message, pace: Pace): Stepwise<Message> {
  const { fields, properties, annotations, footer } = message;
  let headerValues: Map<Value, HeaderValue> | undefined;
  for (const table of [fields, properties, annotations, footer])
    for (const value of table.values()) {
      if (!isCompound(value) && !(isTyped(value) && value.type === 'encoded')) continue;
      const [json, shape] = yield* toJson(value, pace);
      headerValues ??= new Map();
      headerValues.set(value, [bytesOf(json), shape]);
    }
  return headerValues === undefined ? message : { ...message, headerValues };
}

export function toRecord(message: Message): ProducerRecord {
  const { fields, properties, annotations, footer, body } = message;
  const headers: HeaderInput[] = [{ key: BODY, value: utf8Encode(body.kind) }];
  const types: [string, Shape][] = body.shape === undefined ? [] : [[BODY, body.shape]];
  const add = (key: string, value: Value, usualType = 'string'): void => {
    const [bytes, shape] = message.headerValues?.get(value) ?? headerValueOf(value);
    headers.push({ key, value: bytes });
    if (shape !== usualType && value !== null) types.push([key, shape]);
  };
  let key: Uint8Array | null = null;
  for (const [name, value] of fields) {
    if (name === 'group-id' && typeof value === 'string') key = utf8Encode(value);
    else add(PREFIX + name, value, FIELD_TYPES[name]);
  }
  for (const [name, value] of annotations) {
    if (name === BINARY_KEY && key === null && value instanceof Uint8Array) key = value;
    else add(ANNOTATION + name, value);
  }
  for (const [name, value] of properties)
    add(name.startsWith(PREFIX) ? PROPERTY + name : name, value);
  for (const [name, value] of footer) add(FOOTER + name, value);
  if (types.length > 0)
    headers.push({ key: TYPES, value: utf8Encode(JSON.stringify(Object.fromEntries(types))) });
  return { key, value: body.bytes, headers };
}

/** Bytes stay as they are, strings lose their quotes, and all other values become JSON. */
function headerValueOf(value: Value): HeaderValue {
  if (value === null || value instanceof Uint8Array) return [value, 'binary'];
  const [json, shape] = plainToJson(value) ?? atOnce(toJson(value, new Pace()));
  return [bytesOf(json), shape];
}

const bytesOf = (json: Json): Uint8Array =>
  utf8Encode(typeof json === 'string' ? json : JSON.stringify(json));
