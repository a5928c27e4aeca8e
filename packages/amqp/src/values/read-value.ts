/** Decodes values in the encoding of AMQP 1.0 (part 1 of the standard, section 1.6). */
import { malformed } from '../errors.ts';
import { DEPTH_MAX } from '../limits.ts';
import { hexOf, type ByteReader } from './bytes.ts';
import type { Value } from './value.ts';

const DESCRIBED = 0x00;

/** @throws AmqpError 'malformed' */
export function readValue(reader: ByteReader, depth = 0): Value {
  if (depth > DEPTH_MAX) throw malformed(`values are nested more than ${DEPTH_MAX} levels deep`);
  const code = reader.uint8();
  if (code !== DESCRIBED) return readAs(code, reader, depth);
  reader.items.takeExtra(1);
  const descriptor = readValue(reader, depth + 1);
  return { type: 'described', descriptor, value: readValue(reader, depth + 1) };
}

function readAs(code: number, reader: ByteReader, depth: number): Value {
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
    default:
      return readSized(code, reader, depth);
  }
}

/** Reads a value that begins with its size. Each of these types has a size of one byte and a size of four bytes. */
function readSized(code: number, reader: ByteReader, depth: number): Value {
  const start = reader.at;
  const number = (): number => (code & 0x10 ? reader.uint32() : reader.uint8());
  const kind = code & 0xef;
  if (kind === 0xa0) return reader.take(number());
  if (kind === 0xa1) return reader.text(number());
  if (kind === 0xa3) return { type: 'symbol', value: reader.text(number()) };
  if (kind !== 0xc0 && kind !== 0xc1 && kind !== 0xe0)
    throw malformed(`0x${code.toString(16)} is not a type of AMQP 1.0`);
  const size = number();
  const end = reader.at + size;
  const count = number();
  reader.items.take(count);
  const items = kind === 0xe0 ? readArrayItems(reader, count, depth) : [];
  while (items.length < count) items.push(readValue(reader, depth + 1));
  if (reader.at !== end) throw malformed('the items of a value do not match its size');
  if (kind === 0xc0) return { type: 'list', items };
  if (kind === 0xc1) return { type: 'map', entries: pairsOf(items) };
  // A copy would be made again at each level of nested arrays.
  return { type: 'encoded', code, bytes: reader.bytes.subarray(start, end), items };
}

function readArrayItems(reader: ByteReader, count: number, depth: number): Value[] {
  const code = readItemCode(reader, depth);
  const items: Value[] = [];
  items.length = count;
  // Items of these types have no bytes, so they are all equal.
  if (code >> 4 === 4) return count === 0 ? items : items.fill(readAs(code, reader, depth + 1));
  for (let at = 0; at < count; at++) items[at] = readAs(code, reader, depth + 1);
  return items;
}

/** All items of an array have one type, which stands before them. Descriptors of this type are skipped. */
function readItemCode(reader: ByteReader, depth: number): number {
  if (depth > DEPTH_MAX) throw malformed(`arrays are nested more than ${DEPTH_MAX} levels deep`);
  for (;;) {
    const code = reader.uint8();
    if (code !== DESCRIBED) return code;
    reader.items.takeExtra(1);
    readValue(reader, depth + 1);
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
