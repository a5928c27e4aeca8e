/** Encodes a message for a client of AMQP 1.0. */
import { utf8Decode } from '@odradek/protocol';
import {
  HEADER_FIELDS,
  PROPERTY_FIELDS,
  type Body,
  type Field,
  type Message,
} from '../message/message.ts';
import { ByteReader, textOf, type ByteWriter } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { fromJson, type Json } from '../values/json-form.ts';
import { readValue } from '../values/read-value.ts';
import { described, isTyped, list, mapOf, symbol, ulong, type Value } from '../values/value.ts';
import { STRING, writeBytes, writeValue } from '../values/write-value.ts';
import { Section, isBodySection, isList, sectionOf } from './sections.ts';

const HEADER_NAMES = Object.keys(HEADER_FIELDS) as Field[];
const PROPERTY_NAMES = Object.keys(PROPERTY_FIELDS) as Field[];

export function writeMessage(writer: ByteWriter, message: Message): void {
  const { fields, annotations, properties, footer } = message;
  const section = (code: number, value: Value): void => writeValue(writer, described(code, value));
  const fieldList = (code: number, names: readonly Field[]): void => {
    const items = names.map((name) => fields.get(name) ?? null);
    while (items.at(-1) === null) items.pop();
    if (items.length > 0) section(code, list(items));
  };
  fieldList(Section.HEADER, HEADER_NAMES);
  if (annotations.size > 0) section(Section.ANNOTATIONS, mapOf(annotations, symbol));
  fieldList(Section.PROPERTIES, PROPERTY_NAMES);
  if (properties.size > 0) section(Section.APPLICATION_PROPERTIES, mapOf(properties));
  writeBody(writer, message.body);
  if (footer.size > 0) section(Section.FOOTER, mapOf(footer, symbol));
}

/** A Kafka client may have written any bytes. If they do not match their kind, they are sent as text or as data. */
function writeBody(writer: ByteWriter, body: Body): void {
  const { kind, bytes } = body;
  if (bytes === null || kind === 'binary')
    return writeValue(writer, described(Section.VALUE, bytes));
  if (kind === 'sections' && areBodySections(bytes)) return writer.raw(bytes);
  const value = valueOf(body);
  if (value !== undefined && (kind === 'value' || isList(value)))
    return writeValue(
      writer,
      described(kind === 'value' ? Section.VALUE : Section.SEQUENCE, value),
    );
  if (kind === 'data' || !isUtf8(bytes)) return writeValue(writer, described(Section.DATA, bytes));
  writer.uint8(0);
  writeValue(writer, ulong(Section.VALUE));
  writeBytes(writer, STRING, bytes);
}

/** Returns the value of a body that is stored as JSON. Undefined for other bodies. */
export function valueOf({ kind, bytes, shape }: Body): Value | undefined {
  if (bytes === null || (kind !== 'value' && kind !== 'sequence')) return undefined;
  try {
    return fromJson(JSON.parse(utf8Decode(bytes)) as Json, shape, ItemBudget.forStored());
  } catch {
    return undefined;
  }
}

function isUtf8(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at++)
    if (bytes[at]! >= 0x80) return textOf(bytes.subarray(at)) !== undefined;
  return true;
}

function areBodySections(bytes: Uint8Array): boolean {
  const reader = new ByteReader(bytes, ItemBudget.forStored());
  try {
    while (reader.left > 0) {
      const section = readValue(reader);
      if (!isTyped(section) || section.type !== 'described') return false;
      if (!isBodySection(sectionOf(section.descriptor))) return false;
    }
    return true;
  } catch {
    return false;
  }
}
