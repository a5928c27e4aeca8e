/** Encodes values in the AMQP 1.0 wire format (part 1 of the standard, section 1.6). */
import { utf8Encode } from '@odradek/protocol';
import { ByteWriter } from './bytes.ts';
import { Pace, atOnce, type Stepwise } from './pace.ts';
import { isCompound, lengthOf, symbol } from './value.ts';
import type { BigintType, Compound, NumberType, Typed, Value } from './value.ts';

export const BINARY = 0xa0;
export const STRING = 0xa1;
const SYMBOL = 0xa3;
/** Added to the code of a type, this selects the variant whose size has four bytes. */
export const WIDE = 0x10;

export function writeValue(writer: ByteWriter, value: Value): void {
  atOnce(writeValueInSteps(writer, value, new Pace()));
}

export function* writeValueInSteps(writer: ByteWriter, value: Value, pace: Pace): Stepwise<void> {
  let rest = value;
  for (; isCompound(rest) && rest.type === 'described'; rest = rest.value) {
    writer.uint8(0x00);
    if (pace.endsStep(lengthOf(rest.descriptor))) yield;
    if (isCompound(rest.descriptor)) yield* writeValueInSteps(writer, rest.descriptor, pace);
    else writeScalar(writer, rest.descriptor);
  }
  if (!isCompound(rest)) {
    if (pace.endsStep(lengthOf(rest))) yield;
    return writeScalar(writer, rest);
  }
  const isList = rest.type === 'list';
  const count = rest.type === 'list' ? rest.items.length : 2 * rest.entries.length;
  if (isList && count === 0) return writer.uint8(0x45);
  writer.uint8(isList ? 0xd0 : 0xd1);
  const sizeAt = writer.reserve(4);
  writer.uint32(count);
  for (let at = 0; at < count; at++) {
    const item = rest.type === 'list' ? rest.items[at]! : rest.entries[at >> 1]![at & 1]!;
    if (pace.endsStep(lengthOf(item))) yield;
    // Most values are scalars, and a generator for each would be slow.
    if (isCompound(item)) yield* writeValueInSteps(writer, item, pace);
    else writeScalar(writer, item);
  }
  writer.view.setUint32(sizeAt, writer.length - sizeAt - 4);
}

function writeScalar(writer: ByteWriter, value: Exclude<Value, Compound>): void {
  if (value === null) writer.uint8(0x40);
  else if (typeof value === 'boolean') writer.uint8(value ? 0x41 : 0x42);
  else if (typeof value === 'string') writeBytes(writer, STRING, utf8Encode(value));
  else if (value instanceof Uint8Array) writeBytes(writer, BINARY, value);
  else writeTyped(writer, value);
}

/** A caller with many values passes an empty writer, because a new one is expensive. */
export function encodeValue(value: Value, writer = new ByteWriter()): Uint8Array {
  writeValue(writer, value);
  return writer.take();
}

/** Writes a binary value, or a string or a symbol that is already in UTF-8. */
export function writeBytes(writer: ByteWriter, code: number, bytes: Uint8Array): void {
  const isWide = bytes.length > 0xff;
  writer.uint8(isWide ? code + WIDE : code);
  if (isWide) writer.uint32(bytes.length);
  else writer.uint8(bytes.length);
  writer.raw(bytes);
}

function writeTyped(writer: ByteWriter, typed: Exclude<Typed, Compound>): void {
  switch (typed.type) {
    case 'symbol':
      return writeBytes(writer, SYMBOL, utf8Encode(typed.value));
    case 'uuid':
      writer.uint8(0x98);
      for (const digits of typed.value.match(/[0-9a-f]{2}/g)!)
        writer.uint8(Number.parseInt(digits, 16));
      return;
    case 'encoded':
      writer.uint8(typed.code);
      return writer.raw(typed.bytes);
    default:
      return writeNumber(writer, typed.type, typed.value);
  }
}

type Setter = Extract<keyof DataView, `set${string}`>;

/** The code, the width in bytes, and the method of DataView for each type of number. */
export const NUMBERS = {
  ubyte: [0x50, 1, 'setUint8'],
  ushort: [0x60, 2, 'setUint16'],
  uint: [0x70, 4, 'setUint32'],
  ulong: [0x80, 8, 'setBigUint64'],
  byte: [0x51, 1, 'setInt8'],
  short: [0x61, 2, 'setInt16'],
  int: [0x71, 4, 'setInt32'],
  long: [0x81, 8, 'setBigInt64'],
  float: [0x72, 4, 'setFloat32'],
  double: [0x82, 8, 'setFloat64'],
  char: [0x73, 4, 'setUint32'],
  timestamp: [0x83, 8, 'setBigInt64'],
} as const satisfies Record<NumberType | BigintType, readonly [number, number, Setter]>;

function writeNumber(writer: ByteWriter, type: keyof typeof NUMBERS, value: number | bigint): void {
  // Most descriptors and counters are small.
  if ((type === 'uint' || type === 'ulong') && value <= 0xff) {
    writer.uint8(type === 'uint' ? 0x52 : 0x53);
    return writer.uint8(Number(value));
  }
  writer.uint8(NUMBERS[type][0]);
  writeDigits(writer, type, value);
}

/** Writes a number without the code of its type. */
export function writeDigits(
  writer: ByteWriter,
  type: keyof typeof NUMBERS,
  value: number | bigint,
): void {
  const [, width, setter] = NUMBERS[type];
  const at = writer.reserve(width);
  writer.view[setter](at, value as never);
}

/** Returns an array of symbols, such as the capabilities of a server. */
export function symbols(names: readonly string[]): Value {
  const writer = new ByteWriter();
  writer.sized(() => {
    writer.uint32(names.length);
    writer.uint8(SYMBOL + WIDE);
    for (const name of names) writer.sized(() => writer.raw(utf8Encode(name)));
  });
  return { type: 'encoded', code: 0xf0, bytes: writer.take(), items: names.map(symbol) };
}
