/** Decodes values in the encoding of AMQP 1.0 (part 1 of the standard, section 1.6). */
import { malformed } from '../errors.ts';
import { DEPTH_MAX } from '../limits.ts';
import { hexOf, type ByteReader } from './bytes.ts';
import { Pace, atOnce, type Stepwise } from './pace.ts';
import { textIn, type Value } from './value.ts';

const DESCRIBED = 0x00;

/** @throws AmqpError 'malformed' */
export const readValue = (reader: ByteReader): Value =>
  atOnce(readValueInSteps(reader, new Pace()));

/** Reads a value that must be a scalar. Returns undefined if it is not. */
export const readScalarValue = (reader: ByteReader): Value | undefined =>
  readScalar(reader.uint8(), reader);

function readCode(reader: ByteReader, depth: number): number {
  if (depth > DEPTH_MAX) throw malformed(`values are nested more than ${DEPTH_MAX} levels deep`);
  return reader.uint8();
}

/** A binary is only a view of the input, so its length costs nothing. */
const textLengthOf = (scalar: Value | undefined): number => textIn(scalar)?.length ?? 0;

/** Each type with a size has a variant in which its numbers have one byte, and one in which they have four. */
const readNumber = (code: number, reader: ByteReader): number =>
  code & 0x10 ? reader.uint32() : reader.uint8();

/** Returns undefined for any other type. */
function readScalar(code: number, reader: ByteReader): Value | undefined {
  const { view } = reader;
  switch (code) {
    case 0x40:
      return null;
    case 0x41:
      return true;
    case 0x42:
      return false;
    case 0x56:
      return reader.uint8() !== 0;
    case 0x50:
      return { type: 'ubyte', value: reader.uint8() };
    case 0x60:
      return { type: 'ushort', value: reader.uint16() };
    case 0x43:
      return { type: 'uint', value: 0 };
    case 0x52:
      return { type: 'uint', value: reader.uint8() };
    case 0x70:
      return { type: 'uint', value: reader.uint32() };
    case 0x44:
      return { type: 'ulong', value: 0n };
    case 0x53:
      return { type: 'ulong', value: BigInt(reader.uint8()) };
    case 0x80:
      return { type: 'ulong', value: view.getBigUint64(reader.skip(8)) };
    case 0x51:
      return { type: 'byte', value: view.getInt8(reader.skip(1)) };
    case 0x61:
      return { type: 'short', value: view.getInt16(reader.skip(2)) };
    case 0x54:
      return { type: 'int', value: view.getInt8(reader.skip(1)) };
    case 0x71:
      return { type: 'int', value: view.getInt32(reader.skip(4)) };
    case 0x55:
      return { type: 'long', value: BigInt(view.getInt8(reader.skip(1))) };
    case 0x81:
      return { type: 'long', value: view.getBigInt64(reader.skip(8)) };
    case 0x72:
      return { type: 'float', value: view.getFloat32(reader.skip(4)) };
    case 0x82:
      return { type: 'double', value: view.getFloat64(reader.skip(8)) };
    case 0x73:
      return { type: 'char', value: reader.uint32() };
    case 0x83:
      return { type: 'timestamp', value: view.getBigInt64(reader.skip(8)) };
    case 0x98:
      reader.items.takeExtra(3);
      return { type: 'uuid', value: withHyphens(hexOf(reader.take(16))) };
    case 0x74:
    case 0x84:
    case 0x94:
      return { type: 'encoded', code, bytes: reader.take(4 << ((code - 0x74) >> 4)), items: [] };
    case 0x45:
      return { type: 'list', items: [] };
    case 0xa0:
    case 0xb0:
      return reader.take(readNumber(code, reader));
    case 0xa1:
    case 0xb1:
      return reader.text(readNumber(code, reader));
    case 0xa3:
    case 0xb3:
      return { type: 'symbol', value: reader.text(readNumber(code, reader)) };
    default:
      return undefined;
  }
}

/** A generator costs more than most values. So this function is none, and each one below reads its scalars itself. */
export function readValueInSteps(reader: ByteReader, pace: Pace, depth = 0): Stepwise<Value> {
  const code = readCode(reader, depth);
  const scalar = readScalar(code, reader);
  return scalar === undefined ? readCompound(code, reader, pace, depth) : counted(scalar, pace);
}

function* counted(scalar: Value, pace: Pace): Stepwise<Value> {
  if (pace.endsStep(textLengthOf(scalar))) yield;
  return scalar;
}

const readCompound = (
  code: number,
  reader: ByteReader,
  pace: Pace,
  depth: number,
): Stepwise<Value> =>
  code === DESCRIBED
    ? readDescribed(reader, pace, depth + 1)
    : readItems(code, reader, pace, depth);

/** `depth` is that of the descriptor and of the value. */
function* readDescribed(reader: ByteReader, pace: Pace, depth: number): Stepwise<Value> {
  reader.items.takeExtra(1);
  let descriptor: Value | undefined;
  for (;;) {
    const code = readCode(reader, depth);
    let value = readScalar(code, reader);
    if (pace.endsStep(textLengthOf(value))) yield;
    if (value === undefined) value = yield* readCompound(code, reader, pace, depth);
    if (descriptor !== undefined) return { type: 'described', descriptor, value };
    descriptor = value;
  }
}

/** Reads a list, a map or an array. */
function* readItems(code: number, reader: ByteReader, pace: Pace, depth: number): Stepwise<Value> {
  const kind = code & 0xef;
  if (kind !== 0xc0 && kind !== 0xc1 && kind !== 0xe0)
    throw malformed(`0x${code.toString(16)} is not a type of AMQP 1.0`);
  const start = reader.at;
  const size = readNumber(code, reader);
  const end = reader.at + size;
  const count = readNumber(code, reader);
  reader.items.take(count);
  const arrayCode = kind === 0xe0 ? yield* readArrayCode(reader, pace, depth) : undefined;
  const items = arrayCode === undefined ? [] : itemsWithoutBytes(arrayCode, reader, count);
  while (items.length < count) {
    const itemCode = arrayCode ?? readCode(reader, depth + 1);
    const scalar = readScalar(itemCode, reader);
    if (pace.endsStep(textLengthOf(scalar))) yield;
    items.push(
      scalar === undefined ? yield* readCompound(itemCode, reader, pace, depth + 1) : scalar,
    );
  }
  if (reader.at !== end) throw malformed('the items of a value do not match its size');
  if (kind === 0xc0) return { type: 'list', items };
  if (kind === 0xc1) return { type: 'map', entries: pairsOf(items) };
  // A copy would be made again at each level of nested arrays.
  return { type: 'encoded', code, bytes: reader.bytes.subarray(start, end), items };
}

/** Returns all items of an array if their type has no bytes, because they are equal then. Otherwise it returns none. */
function itemsWithoutBytes(code: number, reader: ByteReader, count: number): Value[] {
  const items: Value[] = [];
  const item = code >> 4 === 4 ? readScalar(code, reader) : undefined;
  if (item === undefined) return items;
  items.length = count;
  return items.fill(item);
}

/** All items of an array have one type, which stands before them. Descriptors of this type are skipped. */
function* readArrayCode(reader: ByteReader, pace: Pace, depth: number): Stepwise<number> {
  if (depth > DEPTH_MAX) throw malformed(`arrays are nested more than ${DEPTH_MAX} levels deep`);
  for (;;) {
    const code = reader.uint8();
    if (code !== DESCRIBED) return code;
    reader.items.takeExtra(1);
    yield* readValueInSteps(reader, pace, depth + 1);
  }
}

function pairsOf(items: readonly Value[]): (readonly [Value, Value])[] {
  if (items.length % 2 !== 0) throw malformed('a map has a key without a value');
  const pairs: (readonly [Value, Value])[] = [];
  for (let at = 0; at < items.length; at += 2) pairs.push([items[at]!, items[at + 1]!]);
  return pairs;
}

const withHyphens = (hex: string): string =>
  [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join(
    '-',
  );
