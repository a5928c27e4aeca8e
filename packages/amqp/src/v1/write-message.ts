/** Encodes a message for a client of AMQP 1.0. */
import { utf8Decode } from '@odradek/protocol';
import {
  HEADER_FIELDS,
  PROPERTY_FIELDS,
  type Body,
  type Field,
  type Message,
} from '../message/message.ts';
import { ByteReader, ByteWriter, textOf } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { fromJson, type Json } from '../values/json-form.ts';
import { BYTES_PER_STEP, Pace, atOnce, type Stepwise } from '../values/pace.ts';
import { readValueInSteps } from '../values/read-value.ts';
import { described, isTyped, list, mapOf, symbol, ulong, type Value } from '../values/value.ts';
import { STRING, writeBytes, writeValue, writeValueInSteps } from '../values/write-value.ts';
import { Section, isBodySection, isList, sectionOf } from './sections.ts';

const HEADER_NAMES = Object.keys(HEADER_FIELDS) as Field[];
const PROPERTY_NAMES = Object.keys(PROPERTY_FIELDS) as Field[];

export function* writeMessage(message: Message): Stepwise<Uint8Array> {
  const { fields, annotations, properties, footer } = message;
  const writer = ByteWriter.borrow();
  const pace = new Pace();
  const section = (code: number, value: Value): Stepwise<void> =>
    writeValueInSteps(writer, described(code, value), pace);
  const header = itemsOf(fields, HEADER_NAMES);
  const standard = itemsOf(fields, PROPERTY_NAMES);
  if (header.length > 0) yield* section(Section.HEADER, list(header));
  if (annotations.size > 0) yield* section(Section.ANNOTATIONS, mapOf(annotations, symbol));
  if (standard.length > 0) yield* section(Section.PROPERTIES, list(standard));
  if (properties.size > 0) yield* section(Section.APPLICATION_PROPERTIES, mapOf(properties));
  yield* writeBody(writer, message.body, pace);
  if (footer.size > 0) yield* section(Section.FOOTER, mapOf(footer, symbol));
  return writer.takeAndReturn();
}

function itemsOf(fields: Message['fields'], names: readonly Field[]): Value[] {
  const items = names.map((name) => fields.get(name) ?? null);
  while (items.at(-1) === null) items.pop();
  return items;
}

/** A Kafka client may have written any bytes. If they do not match their kind, they are sent as text or as data. */
function* writeBody(writer: ByteWriter, body: Body, pace: Pace): Stepwise<void> {
  const { kind, bytes } = body;
  if (bytes === null || kind === 'binary')
    return writeValue(writer, described(Section.VALUE, bytes));
  if (kind === 'sections' && (yield* areBodySections(bytes, pace))) return writer.raw(bytes);
  const value = isJson(body) ? yield* parse(bytes, body.shape, pace) : undefined;
  if (value !== undefined && (kind === 'value' || isList(value))) {
    const code = kind === 'value' ? Section.VALUE : Section.SEQUENCE;
    return yield* writeValueInSteps(writer, described(code, value), pace);
  }
  if (kind === 'data' || !(yield* isUtf8(bytes, pace)))
    return writeValue(writer, described(Section.DATA, bytes));
  writer.uint8(0);
  writeValue(writer, ulong(Section.VALUE));
  writeBytes(writer, STRING, bytes);
}

const isJson = ({ kind }: Body): boolean => kind === 'value' || kind === 'sequence';

/** Returns the value of a body that is stored as JSON. Undefined for other bodies. */
export function valueOf(body: Body): Value | undefined {
  const { bytes, shape } = body;
  return bytes !== null && isJson(body) ? atOnce(parse(bytes, shape, new Pace())) : undefined;
}

/** Returns undefined if the bytes are not JSON of this shape. */
function* parse(bytes: Uint8Array, shape: Body['shape'], pace: Pace): Stepwise<Value | undefined> {
  try {
    if (pace.endsStep(bytes.length)) yield;
    const text = utf8Decode(bytes);
    if (pace.endsStep(text.length)) yield;
    const json = JSON.parse(text) as Json;
    if (pace.endsStep(text.length)) yield;
    return yield* fromJson(json, shape, ItemBudget.forStored(), pace);
  } catch {
    return undefined;
  }
}

function* isUtf8(bytes: Uint8Array, pace: Pace): Stepwise<boolean> {
  for (let start = asciiLengthOf(bytes); start < bytes.length;) {
    let end = Math.min(bytes.length, start + BYTES_PER_STEP);
    // A character has up to three continuation bytes, which must stay in its part.
    for (let more = 3; more > 0 && end < bytes.length && bytes[end]! >> 6 === 2; more--) end++;
    if (pace.endsStep(end - start)) yield;
    if (textOf(bytes.subarray(start, end)) === undefined) return false;
    start = end;
  }
  return true;
}

function asciiLengthOf(bytes: Uint8Array): number {
  let length = 0;
  while (length < bytes.length && bytes[length]! < 0x80) length++;
  return length;
}

function* areBodySections(bytes: Uint8Array, pace: Pace): Stepwise<boolean> {
  const reader = new ByteReader(bytes, ItemBudget.forStored());
  try {
    while (reader.left > 0) {
      const section = yield* readValueInSteps(reader, pace);
      if (!isTyped(section) || section.type !== 'described') return false;
      if (!isBodySection(sectionOf(section.descriptor))) return false;
    }
    return true;
  } catch {
    return false;
  }
}
