/**
 * Converts any Kafka record to an AMQP message. A record that was created from an AMQP message (to-record.ts) carries
 * the original AMQP types of its body and headers. If a Kafka client has written or changed the record, this type
 * information may be missing. Data of unknown type becomes a string if it is valid UTF-8, and stays binary otherwise.
 */
import type { ConsumerRecord } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol';
import { ITEM_BYTES } from '../limits.ts';
import { textOf } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { fromJson, isPlain, plainFromJson, type Json, type Shape } from '../values/json-form.ts';
import { Pace, atOnce, type Stepwise } from '../values/pace.ts';
import { list, type Value } from '../values/value.ts';
import type { Body, Decoded, Field, Message } from './message.ts';
import {
  ANNOTATION,
  BINARY_KEY,
  BODY,
  FIELD_TYPES,
  FOOTER,
  PREFIX,
  PROPERTY,
  TYPES,
} from './to-record.ts';

type StoredRecord = Pick<ConsumerRecord, 'key' | 'value' | 'headers'>;

const BODY_KINDS: ReadonlySet<string> = new Set<Body['kind']>([
  'data',
  'text',
  'binary',
  'value',
  'sequence',
  'sections',
]);
const NO_TYPES: ReadonlyMap<string, Shape> = new Map();
/** These two fields may have one of several types. A client cannot decode another field with an unusual type. */
const IDS: ReadonlySet<Field> = new Set(['message-id', 'correlation-id']);
/** A message keeps the types of its body as parsed JSON, which can need this many times the bytes of the text. */
const PARSED_JSON_FACTOR = 16;
/** Headers with this many bytes together are converted in a millisecond or two. */
const SHORT_HEADERS_BYTES_MAX = 4_096;
const LEFT_OUT = list([]);

export const fromRecord = (record: StoredRecord): Message => atOnce(decodeRecord(record)).message;

/**
 * For selectors and for the decisions of a queue, which look only at scalar values. If the headers are long, an empty
 * list stands in for each structured value.
 */
export function outlineOf(record: StoredRecord): Message {
  const bytes = record.headers.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
  return atOnce(decodeRecord(record, bytes > SHORT_HEADERS_BYTES_MAX)).message;
}

export function* decodeRecord(
  { key, value, headers }: StoredRecord,
  isOutline = false,
): Stepwise<Decoded> {
  const items = ItemBudget.forStored();
  const pace = new Pace();
  const typesBytes = headers.find((it) => it.key === TYPES)?.value;
  if (pace.endsStep(typesBytes?.length)) yield;
  const types = typesIn(typesBytes);
  let sizeBytes = 1 + (key?.length ?? 0) + (value?.length ?? 0);
  const fields = new Map<Field, Value>();
  const properties = new Map<string, Value>();
  const annotations = new Map<string, Value>();
  const footer = new Map<string, Value>();
  let kind: string | undefined;
  for (const { key: name, value: bytes } of headers) {
    const length = bytes?.length ?? 0;
    sizeBytes += ITEM_BYTES + name.length + length * (name === TYPES ? PARSED_JSON_FACTOR : 1);
    if (pace.endsStep(length)) yield;
    if (name === TYPES) continue;
    if (name === BODY) {
      kind = bytes === null ? undefined : utf8Decode(bytes);
      continue;
    }
    const field = fieldOf(name);
    const named = field === undefined || IDS.has(field) ? types.get(name) : undefined;
    const shape = named ?? (field === undefined ? 'string' : FIELD_TYPES[field]);
    let typed: Value | undefined;
    if (bytes === null || isPlain(shape)) typed = plainValue(bytes, shape as string);
    else if (isOutline && mayHaveShape(bytes, shape)) typed = LEFT_OUT;
    else typed = yield* structuredValue(bytes, shape, items, pace);
    const item = typed === undefined ? (textOf(bytes!) ?? bytes) : typed;
    if (field !== undefined && typed !== undefined) fields.set(field, typed);
    else if (name.startsWith(ANNOTATION)) annotations.set(name.slice(ANNOTATION.length), item);
    else if (name.startsWith(FOOTER)) footer.set(name.slice(FOOTER.length), item);
    else properties.set(name.startsWith(PROPERTY) ? name.slice(PROPERTY.length) : name, item);
  }
  if (key !== null) {
    const groupId = textOf(key);
    if (groupId === undefined) annotations.set(BINARY_KEY, key);
    else fields.set('group-id', groupId);
  }
  const message = {
    fields,
    properties,
    annotations,
    footer,
    body: bodyOf(value, kind, types.get(BODY)),
  };
  return { message, sizeBytes: sizeBytes + items.memoryBytes };
}

/** A Kafka program may have replaced a list or a map with text, and kept the types. */
const mayHaveShape = ([first = 0]: Uint8Array, shape: Shape): boolean =>
  typeof shape === 'string' || '[{'.includes(String.fromCharCode(first));

function fieldOf(header: string): Field | undefined {
  const name = header.slice(PREFIX.length);
  return header.startsWith(PREFIX) && Object.hasOwn(FIELD_TYPES, name)
    ? (name as Field)
    : undefined;
}

/** Whether the bytes really are text is checked when they are sent as a string (v1/write-message.ts). */
function bodyOf(bytes: Uint8Array | null, kind = 'text', shape: Shape | undefined): Body {
  const known = BODY_KINDS.has(kind) ? (kind as Body['kind']) : 'text';
  return shape === undefined ? { kind: known, bytes } : { kind: known, bytes, shape };
}

function typesIn(bytes: Uint8Array | null | undefined): ReadonlyMap<string, Shape> {
  if (bytes === null || bytes === undefined) return NO_TYPES;
  try {
    return new Map(Object.entries(JSON.parse(utf8Decode(bytes)) as Record<string, Shape>));
  } catch {
    return NO_TYPES;
  }
}

/** Returns undefined if the bytes are not a value of this shape. */
function plainValue(bytes: Uint8Array | null, shape: string): Value | undefined {
  if (bytes === null || shape === 'binary') return bytes;
  const text = textOf(bytes);
  if (text === undefined || shape === 'string') return text;
  try {
    return plainFromJson(shape === 'boolean' ? (JSON.parse(text) as Json) : text, shape);
  } catch {
    return undefined;
  }
}

/** Returns undefined if the bytes are not a value of this shape. */
function* structuredValue(
  bytes: Uint8Array,
  shape: Shape,
  items: ItemBudget,
  pace: Pace,
): Stepwise<Value | undefined> {
  const text = textOf(bytes);
  if (text === undefined) return undefined;
  try {
    const json = typeof shape === 'string' ? text : (JSON.parse(text) as Json);
    if (pace.endsStep(text.length)) yield;
    return yield* fromJson(json, shape, items, pace);
  } catch {
    return undefined;
  }
}
