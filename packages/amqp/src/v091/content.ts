/**
 * Converts a message to the frames that AMQP 0-9-1 calls "content", and back. The content consists of a header frame
 * with the message's properties, followed by body frames.
 */
import { utf8Encode } from '@odradek/protocol';
import { AmqpError, malformed } from '../errors.ts';
import {
  LONG_TTL,
  ttlMsOf,
  withFewProperties,
  type Decoded,
  type Field,
  type Message,
} from '../message/message.ts';
import { withHeaderValues } from '../message/to-record.ts';
import { ByteReader, hexOf, textOf, type ByteWriter } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { Pace, type Stepwise } from '../values/pace.ts';
import { NO_VALUES, isTyped, numberIn, symbol, textIn, ubyte, uint } from '../values/value.ts';
import type { Table, Value } from '../values/value.ts';
import { writeDigits } from '../values/write-value.ts';
import {
  SHORT_STRING_BYTES_MAX,
  fitsShortString,
  readShortString,
  readTable,
  readTimestamp,
  secondsIn,
} from './fields.ts';
import { writeShortString, writeTable } from './fields.ts';
import { FRAME_OVERHEAD_BYTES, FrameType, writeFrame } from './frames.ts';

const BASIC_CLASS = 60;
/** AMQP 1.0 has no fields for these two properties. RabbitMQ uses the same annotations. */
const TYPE = 'x-basic-type';
const APP_ID = 'x-basic-app-id';
/** AMQP 0-9-1 has no property for the group id, which is the key of the record. */
const GROUP_ID = 'x-group-id';
/** For a timestamp that does not fit into the field creation-time. */
const TIMESTAMP = 'x-basic-timestamp';
/** As in RabbitMQ. */
const TTL_MS_MAX = 315_360_000_000;
const PERSISTENT = 2;
const TRANSIENT = 1;
const NO_BYTES = new Uint8Array(0);
/** A longer header is read in a step of its own. The size of a frame limits that step. */
const SHORT_HEADER_BYTES_MAX = 8_192;

/** Returns the size of the body that follows a header frame. */
export function bodySizeOf(header: Uint8Array): number {
  const reader = new ByteReader(header);
  if (reader.uint16() !== BASIC_CLASS) throw malformed('a content header has a wrong class');
  reader.skip(2);
  return reader.uint32() * 2 ** 32 + reader.uint32();
}

/** Reads a message that is to be stored. */
export function* decodeContent(header: Uint8Array, body: Uint8Array): Stepwise<Decoded> {
  const isLong = header.length > SHORT_HEADER_BYTES_MAX;
  const items = ItemBudget.forInput(header);
  if (isLong) yield;
  const read = readContent(header, body, items);
  if (isLong) yield;
  const message = yield* withHeaderValues(read, new Pace());
  return { message, sizeBytes: header.length + body.length + items.memoryBytes };
}

export function readContent(
  header: Uint8Array,
  body: Uint8Array,
  items = ItemBudget.forInput(header),
): Message {
  const reader = new ByteReader(header, items);
  reader.skip(12);
  // Each bit tells whether a property is present, from the highest bit on.
  let flags = reader.uint16();
  const isPresent = (): boolean => ((flags <<= 1) & 0x10000) !== 0;
  const text = (): string => readShortString(reader);
  const fields = new Map<Field, Value>();
  const annotations = new Map<string, Value>();
  if (isPresent()) fields.set('content-type', symbol(text()));
  if (isPresent()) fields.set('content-encoding', symbol(text()));
  const properties = isPresent() ? readTable(reader) : new Map<string, Value>();
  if (isPresent()) fields.set('durable', reader.uint8() === PERSISTENT);
  if (isPresent()) fields.set('priority', ubyte(reader.uint8()));
  if (isPresent()) fields.set('correlation-id', text());
  if (isPresent()) fields.set('reply-to', text());
  if (isPresent()) {
    const expiration = text();
    assertExpiration(expiration);
    if (Number(expiration) < 2 ** 32) fields.set('ttl', uint(Number(expiration)));
    else annotations.set(LONG_TTL, expiration);
  }
  if (isPresent()) fields.set('message-id', text());
  if (isPresent()) {
    const time = readTimestamp(reader);
    if (isTyped(time) && time.type === 'timestamp') fields.set('creation-time', time);
    else annotations.set(TIMESTAMP, time);
  }
  if (isPresent()) annotations.set(TYPE, text());
  if (isPresent()) fields.set('user-id', utf8Encode(text()));
  if (isPresent()) annotations.set(APP_ID, text());
  const groupId = properties.get(GROUP_ID);
  if (typeof groupId === 'string' && properties.delete(GROUP_ID)) fields.set('group-id', groupId);
  return withFewProperties({
    fields,
    properties,
    annotations,
    footer: NO_VALUES,
    body: { kind: 'data', bytes: body },
  });
}

function assertExpiration(expiration: string): void {
  if (!/^\d{1,12}$/.test(expiration) || Number(expiration) > TTL_MS_MAX)
    throw new AmqpError(
      'precondition-failed',
      `the expiration '${expiration}' is invalid: use a number of milliseconds, up to ten years`,
    );
}

/** `headers` are added to the headers of the message. */
export function writeContent(
  writer: ByteWriter,
  channel: number,
  frameBytesMax: number,
  message: Message,
  headers: Table = NO_VALUES,
): void {
  const body = message.body.bytes ?? NO_BYTES;
  writeFrame(writer, FrameType.HEADER, channel, () => {
    writer.uint16(BASIC_CLASS);
    writer.uint16(0);
    writeDigits(writer, 'ulong', BigInt(body.length));
    writeProperties(writer, message, headers);
  });
  const step = frameBytesMax - FRAME_OVERHEAD_BYTES;
  for (let at = 0; at < body.length; at += step)
    writeFrame(writer, FrameType.BODY, channel, () => writer.raw(body.subarray(at, at + step)));
}

function writeProperties(writer: ByteWriter, message: Message, extra: Table): void {
  const { fields, annotations } = message;
  const flagsAt = writer.reserve(2);
  let flags = 0;
  let bit = 0x10000;
  const add = <T>(value: T | undefined, write: (value: T) => void): void => {
    bit >>= 1;
    if (value === undefined) return;
    flags |= bit;
    write(value);
  };
  const addText = (value: string | undefined): void =>
    add(value !== undefined && fitsShortString(value) ? value : undefined, (it) =>
      writeShortString(writer, it),
    );
  const durable = fields.get('durable');
  const created = secondsIn(fields.get('creation-time') ?? annotations.get(TIMESTAMP));
  addText(textIn(fields.get('content-type')));
  addText(textIn(fields.get('content-encoding')));
  add(headersOf(message, extra), (it) => writeTable(writer, it));
  add(durable, (it) => writer.uint8(it === true ? PERSISTENT : TRANSIENT));
  add(numberIn(fields.get('priority')), (it) => writer.uint8(it));
  addText(idText(fields.get('correlation-id')));
  addText(routingKeyOf(textIn(fields.get('reply-to'))));
  addText(ttlMsOf(message)?.toString());
  addText(idText(fields.get('message-id')));
  add(created, (it) => writeDigits(writer, 'long', it));
  addText(textIn(annotations.get(TYPE)));
  addText(idText(fields.get('user-id')));
  addText(textIn(annotations.get(APP_ID)));
  writer.view.setUint16(flagsAt, flags);
}

/** Returns a table even if it is empty: many programs read a header without checking that there are headers. */
function headersOf({ properties, fields }: Message, extra: Table): Table {
  const groupId = fields.get('group-id');
  if (groupId === undefined && extra.size === 0) return properties;
  const headers = new Map([...properties, ...extra]);
  return groupId === undefined ? headers : headers.set(GROUP_ID, groupId);
}

/** In AMQP 1.0 an id can also be a number, a UUID or bytes. */
function idText(id: Value | undefined): string | undefined {
  if (id instanceof Uint8Array)
    return id.length > SHORT_STRING_BYTES_MAX ? undefined : (textOf(id) ?? hexOf(id));
  return isTyped(id) && id.type === 'ulong' ? String(id.value) : textIn(id);
}

/** A client answers through the default exchange. So it needs the name of a queue, and not an address of AMQP 1.0. */
function routingKeyOf(replyTo: string | undefined): string | undefined {
  try {
    return replyTo?.replace(/^\/queues\/([^/]+)$/, (_, name: string) => decodeURIComponent(name));
  } catch {
    return replyTo;
  }
}
