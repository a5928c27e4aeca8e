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
  type Decoded,
  type Field,
} from '../message/message.ts';
import { withHeaderValues } from '../message/to-record.ts';
import { ByteReader } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { toJson } from '../values/json-form.ts';
import { Pace, type Stepwise } from '../values/pace.ts';
import { readScalarValue, readValueInSteps } from '../values/read-value.ts';
import { NO_VALUES, itemsIn, tableIn, type Value } from '../values/value.ts';
import { BINARY, STRING, WIDE } from '../values/write-value.ts';
import { Section, isBodySection, isList, sectionOf } from './sections.ts';

const HEADER_NAMES = Object.keys(HEADER_FIELDS) as Field[];
const PROPERTY_NAMES = Object.keys(PROPERTY_FIELDS) as Field[];

/**
 * Drops the message's delivery annotations, because they must not be passed on to consumers.
 * @throws AmqpError 'malformed' or 'too-large'
 */
export function* readMessage(bytes: Uint8Array): Stepwise<Decoded> {
  const items = ItemBudget.forInput(bytes);
  const reader = new MessageReader(bytes, items);
  const fields = new Map<Field, Value>();
  let [properties, annotations, footer] = [NO_VALUES, NO_VALUES, NO_VALUES];
  const bodies: { readonly body: Body; readonly encoded: Uint8Array }[] = [];
  while (reader.left > 0) {
    const start = reader.at;
    items.take(1);
    const section = reader.uint8() === 0 ? sectionOf(reader.descriptor()) : undefined;
    if (reader.pace.endsStep(reader.at - start)) yield;
    if (section === undefined) throw malformed('a message has a section of an unknown type');
    if (isBodySection(section)) {
      const body = yield* readBody(reader, section);
      bodies.push({ body, encoded: bytes.subarray(start, reader.at) });
      continue;
    }
    const value = yield* reader.converted();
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
  const message = withFewProperties({ fields, properties, annotations, footer, body });
  return {
    message: yield* withHeaderValues(message, reader.pace),
    sizeBytes: bytes.length + items.memoryBytes,
  };
}

/** Converting a byte takes far longer than passing it on, so the converted bytes have a limit. */
class MessageReader extends ByteReader {
  readonly pace = new Pace();
  /** The position up to which the current value may extend. */
  #end = Infinity;
  #convertedBytes = 0;

  /** Reads a value that becomes JSON or headers of the record. */
  *converted(): Stepwise<Value> {
    const start = this.#begin();
    return this.#finish(start, yield* readValueInSteps(this, this.pace));
  }

  /** Null if it is not a scalar, which the descriptor of each section is. */
  descriptor(): Value {
    const start = this.#begin();
    return this.#finish(start, readScalarValue(this) ?? null);
  }

  #begin(): number {
    this.#end = this.at + CONVERTED_BYTES_MAX - this.#convertedBytes;
    return this.at;
  }

  #finish(start: number, value: Value): Value {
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

function* readBody(reader: MessageReader, section: number): Stepwise<Body> {
  const { pace, at: start } = reader;
  const code = reader.bytes[reader.at];
  // The value of the record is the text in UTF-8, so the text need not be decoded.
  if (section === Section.VALUE && (code === STRING || code === STRING + WIDE)) {
    reader.skip(1);
    return { kind: 'text', bytes: reader.take(code === STRING ? reader.uint8() : reader.uint32()) };
  }
  const value =
    code === BINARY || code === BINARY + WIDE
      ? readScalarValue(reader)!
      : yield* reader.converted();
  if (section === Section.DATA && !(value instanceof Uint8Array))
    throw malformed('a data section does not contain bytes');
  if (section === Section.SEQUENCE && !isList(value))
    throw malformed('an amqp-sequence section does not contain a list');
  if (value instanceof Uint8Array)
    return { kind: section === Section.DATA ? 'data' : 'binary', bytes: value };
  if (value === null) return { kind: 'value', bytes: null };
  const [json, shape] = yield* toJson(value, pace);
  if (pace.endsStep(reader.at - start)) yield;
  const text = JSON.stringify(json);
  if (pace.endsStep(text.length)) yield;
  const kind = section === Section.SEQUENCE ? 'sequence' : 'value';
  return { kind, bytes: utf8Encode(text), shape };
}
