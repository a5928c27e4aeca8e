/**
 * Converts any Kafka record to an AMQP message. A record that was created from an AMQP message (to-record.ts) carries
 * the original AMQP types of its body and headers. If a Kafka client has written or changed the record, this type
 * information may be missing. Data of unknown type becomes a string if it is valid UTF-8, and stays binary otherwise.
 */
import type { ConsumerRecord } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol';
import { textOf } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { fromJson, type Json, type Shape } from '../values/json-form.ts';
import type { Value } from '../values/value.ts';
import type { Body, Field, Message } from './message.ts';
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

export function fromRecord(
  { key, value, headers }: StoredRecord,
  items = ItemBudget.forStored(),
): Message {
  const types = typesIn(headers.find((it) => it.key === TYPES)?.value);
  const fields = new Map<Field, Value>();
  const properties = new Map<string, Value>();
  const annotations = new Map<string, Value>();
  const footer = new Map<string, Value>();
  let kind: string | undefined;
  for (const { key: name, value: bytes } of headers) {
    if (name === TYPES) continue;
    if (name === BODY) {
      kind = bytes === null ? undefined : utf8Decode(bytes);
      continue;
    }
    const field = fieldOf(name);
    const shape = field === undefined || IDS.has(field) ? types.get(name) : undefined;
    const typed = typedValue(
      bytes,
      shape ?? (field === undefined ? 'string' : FIELD_TYPES[field]),
      items,
    );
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
  return { fields, properties, annotations, footer, body: bodyOf(value, kind, types.get(BODY)) };
}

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
function typedValue(bytes: Uint8Array | null, shape: Shape, items: ItemBudget): Value | undefined {
  if (bytes === null || shape === 'binary') return bytes;
  const text = textOf(bytes);
  if (text === undefined || shape === 'string') return text;
  const isJson = typeof shape !== 'string' || shape === 'boolean';
  try {
    return fromJson(isJson ? (JSON.parse(text) as Json) : text, shape, items);
  } catch {
    return undefined;
  }
}
