/** Decodes an AMQP 1.0 message. */
import { joined } from '@odradek/ports/joined';
import { utf8Encode } from '@odradek/protocol';
import { AmqpError, malformed } from '../errors.ts';
import { CONVERTED_BYTES_MAX } from '../limits.ts';
import {
  HEADER_FIELDS,
  PROPERTY_FIELDS,
  withFewProperties,
  type Body,
  type Field,
  type Message,
} from '../message/message.ts';
import { ByteReader } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { toJson } from '../values/json-form.ts';
import { readValue } from '../values/read-value.ts';
import { NO_VALUES, itemsIn, tableIn, type Value } from '../values/value.ts';
import { BINARY, STRING, WIDE } from '../values/write-value.ts';
import { Section, isBodySection, isList, sectionOf } from './sections.ts';

const HEADER_NAMES = Object.keys(HEADER_FIELDS) as Field[];
const PROPERTY_NAMES = Object.keys(PROPERTY_FIELDS) as Field[];

/**
 * Drops the message's delivery annotations, because they must not be passed on to consumers.
 * @throws AmqpError 'malformed' or 'too-large'
 */
export function readMessage(bytes: Uint8Array, items = ItemBudget.forInput(bytes)): Message {
  const reader = new MessageReader(bytes, items);
  const fields = new Map<Field, Value>();
  let [properties, annotations, footer] = [NO_VALUES, NO_VALUES, NO_VALUES];
  const bodies: { readonly body: Body; readonly encoded: Uint8Array }[] = [];
  while (reader.left > 0) {
    const start = reader.at;
    items.take(1);
    const section = reader.uint8() === 0 ? sectionOf(reader.converted()) : undefined;
    if (section === undefined) throw malformed('a message has a section of an unknown type');
    if (isBodySection(section)) {
      const body = readBody(reader, section);
      bodies.push({ body, encoded: bytes.subarray(start, reader.at) });
      continue;
    }
    const value = reader.converted();
    if (section === Section.HEADER) addFields(fields, HEADER_NAMES, value);
    else if (section === Section.PROPERTIES) addFields(fields, PROPERTY_NAMES, value);
    else if (section === Section.ANNOTATIONS) annotations = tableIn(value);
    else if (section === Section.APPLICATION_PROPERTIES) properties = tableIn(value);
    else if (section === Section.FOOTER) footer = tableIn(value);
  }
  // These two fields describe one delivery, and not the message.
  fields.delete('first-acquirer');
  fields.delete('delivery-count');
  const body: Body =
    bodies.length === 1
      ? bodies[0]!.body
      : { kind: 'sections', bytes: joined(bodies.map((it) => it.encoded)) };
  return withFewProperties({ fields, properties, annotations, footer, body });
}

/** Converting a byte takes far longer than passing it on, and all other clients wait meanwhile. */
class MessageReader extends ByteReader {
  /** The position up to which the current value may extend. */
  #end = Infinity;
  #convertedBytes = 0;

  /** Reads a value that becomes JSON or headers of the record. */
  converted(): Value {
    const start = this.at;
    this.#end = start + CONVERTED_BYTES_MAX - this.#convertedBytes;
    const value = readValue(this);
    this.#convertedBytes += this.at - start;
    this.#end = Infinity;
    return value;
  }

  override text(length: number): string {
    const start = this.skip(length);
    let escapeBytes = 0;
    for (let at = start; at < this.at; at++) if (hasLongEscape(this.bytes[at]!)) escapeBytes += 5;
    this.#convertedBytes += escapeBytes;
    this.#end -= escapeBytes;
    this.at = start;
    return super.text(length);
  }

  override skip(length: number): number {
    const at = super.skip(length);
    if (this.at <= this.#end) return at;
    throw new AmqpError(
      'too-large',
      `the properties and a structured body may have ${CONVERTED_BYTES_MAX} bytes together: send the body as bytes or text`,
    );
  }
}

/** JSON writes a control character with six bytes, unless it is a tab or ends a line. */
const hasLongEscape = (byte: number): boolean =>
  byte < 0x20 && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d;

function addFields(fields: Map<Field, Value>, names: readonly Field[], section: Value): void {
  const items = itemsIn(section);
  names.forEach((name, at) => {
    const item = items[at] ?? null;
    if (item !== null) fields.set(name, item);
  });
}

function readBody(reader: MessageReader, section: number): Body {
  const code = reader.bytes[reader.at];
  // The value of the record is the text in UTF-8, so the text need not be decoded.
  if (section === Section.VALUE && (code === STRING || code === STRING + WIDE)) {
    reader.skip(1);
    return { kind: 'text', bytes: reader.take(code === STRING ? reader.uint8() : reader.uint32()) };
  }
  const value = code === BINARY || code === BINARY + WIDE ? readValue(reader) : reader.converted();
  if (section === Section.DATA && !(value instanceof Uint8Array))
    throw malformed('a data section does not contain bytes');
  if (section === Section.SEQUENCE && !isList(value))
    throw malformed('an amqp-sequence section does not contain a list');
  if (value instanceof Uint8Array)
    return { kind: section === Section.DATA ? 'data' : 'binary', bytes: value };
  if (value === null) return { kind: 'value', bytes: null };
  const [json, shape] = toJson(value);
  const kind = section === Section.SEQUENCE ? 'sequence' : 'value';
  return { kind, bytes: utf8Encode(JSON.stringify(json)), shape };
}
