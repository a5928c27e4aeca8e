/** Reads and writes the frames of AMQP 0-9-1. A frame has a type, a channel, a size, its payload and an end byte. */
import { uint32At, type Input } from '../connection/input.ts';
import { AmqpError, malformed, type AmqpErrorKind } from '../errors.ts';
import { FRAME_BYTES_MAX } from '../limits.ts';
import { ByteReader, type ByteWriter } from '../values/bytes.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { NO_VALUES, type Table } from '../values/value.ts';
import { readShortString, readTable, writeShortString, writeTable } from './fields.ts';
import { METHODS } from './methods.ts';
import type { ArgumentTypes, ArgumentsOf, Method, MethodName } from './methods.ts';

export const FrameType = { METHOD: 1, HEADER: 2, BODY: 3, HEARTBEAT: 8 } as const;
const HEAD_BYTES = 7;
const FRAME_END = 0xce;
/** The bytes of a frame that are not its payload. */
export const FRAME_OVERHEAD_BYTES = HEAD_BYTES + 1;

export interface Frame {
  readonly type: number;
  readonly channel: number;
  readonly payload: Uint8Array;
}

/** Returns undefined if the next frame has not arrived completely. */
export function readFrame(input: Input): Frame | undefined {
  const head = input.peek(HEAD_BYTES);
  if (head === undefined) return undefined;
  const sizeBytes = uint32At(head, 3);
  if (sizeBytes > FRAME_BYTES_MAX)
    throw malformed(`a frame has ${sizeBytes} bytes, but may have at most ${FRAME_BYTES_MAX}`);
  const bytes = input.take(sizeBytes + FRAME_OVERHEAD_BYTES);
  if (bytes === undefined) return undefined;
  if (bytes.at(-1) !== FRAME_END) throw malformed('a frame does not end with the byte 0xCE');
  const channel = (bytes[1]! << 8) | bytes[2]!;
  return { type: bytes[0]!, channel, payload: bytes.subarray(HEAD_BYTES, -1) };
}

export function writeFrame(
  writer: ByteWriter,
  type: number,
  channel: number,
  writePayload: () => void,
): void {
  writer.uint8(type);
  writer.uint16(channel);
  writer.sized(writePayload);
  writer.uint8(FRAME_END);
}

type Fields = readonly (readonly [name: string, type: keyof ArgumentTypes])[];
const idOf = (classId: number, methodId: number): number => classId * 0x10000 + methodId;
const LAYOUTS = Object.entries(METHODS).map(([name, [classId, methodId, fields]]) => ({
  name: name as MethodName,
  id: idOf(classId, methodId),
  fields: Object.entries(fields) as Fields,
}));
const BY_ID = new Map(LAYOUTS.map((it) => [it.id, it]));
const BY_NAME = new Map(LAYOUTS.map((it) => [it.name, it]));

export function readMethod(payload: Uint8Array, items = ItemBudget.forInput(payload)): Method {
  const reader = new ByteReader(payload, items);
  const id = reader.uint32();
  const layout = BY_ID.get(id);
  if (layout === undefined)
    throw new AmqpError(
      'not-implemented',
      `the method ${id >>> 16}.${id & 0xffff} is not supported`,
    );
  const method: Record<string, unknown> = { name: layout.name };
  // Bits that follow each other share a byte.
  let bits = 0;
  let bitCount = 0;
  for (const [name, type] of layout.fields) {
    if (type === 'bit' && bitCount === 0) bits = reader.uint8();
    method[name] = type === 'bit' ? ((bits >> bitCount) & 1) === 1 : READERS[type](reader);
    bitCount = type === 'bit' ? bitCount + 1 : 0;
  }
  return method as Method;
}

const READERS = {
  octet: (it: ByteReader) => it.uint8(),
  short: (it: ByteReader) => it.uint16(),
  long: (it: ByteReader) => it.uint32(),
  longlong: (it: ByteReader) => it.uint32() * 2 ** 32 + it.uint32(),
  shortstr: readShortString,
  longstr: (it: ByteReader) => it.take(it.uint32()),
  table: (it: ByteReader) => readTable(it),
} as const;

/** Arguments that are left out are zero, false or empty. */
export function writeMethod<N extends MethodName>(
  writer: ByteWriter,
  channel: number,
  name: N,
  values: Partial<ArgumentsOf<N>> = {},
): void {
  const { id, fields } = BY_NAME.get(name)!;
  writeFrame(writer, FrameType.METHOD, channel, () => {
    writer.uint32(id);
    let bitCount = 0;
    for (const [field, type] of fields) {
      const value = (values as Record<string, unknown>)[field];
      if (type !== 'bit') writeArgument(writer, type, value);
      else {
        if (bitCount === 0) writer.uint8(0);
        const [view, at] = [writer.view, writer.length - 1];
        if (value === true) view.setUint8(at, view.getUint8(at) | (1 << bitCount));
      }
      bitCount = type === 'bit' ? bitCount + 1 : 0;
    }
  });
}

function writeArgument(writer: ByteWriter, type: keyof typeof READERS, value: unknown): void {
  if (type === 'shortstr') return writeShortString(writer, (value ?? '') as string);
  if (type === 'table') return writeTable(writer, (value ?? NO_VALUES) as Table);
  if (type === 'longstr') return writer.sized(() => value && writer.raw(value as Uint8Array));
  const number = (value ?? 0) as number;
  if (type === 'octet') return writer.uint8(number);
  if (type === 'short') return writer.uint16(number);
  if (type === 'longlong') writer.uint32(Math.floor(number / 2 ** 32));
  writer.uint32(number >>> 0);
}

/** The reply code and its name for each kind of error. Codes from 500 on, and 320, end the whole connection. */
const REPLIES: Readonly<Record<AmqpErrorKind, readonly [number, string]>> = {
  forced: [320, 'CONNECTION_FORCED'],
  'access-refused': [403, 'ACCESS_REFUSED'],
  'not-found': [404, 'NOT_FOUND'],
  'resource-locked': [405, 'RESOURCE_LOCKED'],
  'precondition-failed': [406, 'PRECONDITION_FAILED'],
  'too-large': [406, 'PRECONDITION_FAILED'],
  malformed: [501, 'FRAME_ERROR'],
  'limit-exceeded': [506, 'RESOURCE_ERROR'],
  'not-allowed': [530, 'NOT_ALLOWED'],
  'not-implemented': [540, 'NOT_IMPLEMENTED'],
  internal: [541, 'INTERNAL_ERROR'],
};

export const endsConnection = ({ kind }: AmqpError): boolean =>
  kind === 'forced' || REPLIES[kind][0] >= 500;

/** Returns the arguments of connection.close or channel.close. `cause` is the method that has failed. */
export function closeArguments(error: AmqpError, cause?: MethodName): ArgumentsOf<'channel.close'> {
  const [code, name] = REPLIES[error.kind];
  const [classId, methodId] = cause === undefined ? [0, 0] : METHODS[cause];
  return { code, text: `${name} - ${error.message}`, classId, methodId };
}
