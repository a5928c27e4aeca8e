/**
 * Each entry is a row of the table `entries`. Its two columns together form a *frame*, so that one call can pass many
 * entries as one blob, in both directions:
 *
 *     key:    the key in UTF-8, which has no zero byte
 *     value:  0, u16 length of the value, the value, u32 CRC-32 of the frame up to here
 *
 * A large value is in the table `large`. Its frame has the length `IS_LARGE`, and the value's CRC-32 in place of the value.
 */
import { crc32 } from 'node:zlib';
import { SCAN_BYTES, type Entry, type Put, type Scan } from '@odradek/rooms/store';
import { damaged, type Connection, type Parameter } from './connection.ts';

export const FORMAT = 3;
export const SCHEMA: string = `
  create table file.entries (key blob primary key, value blob) without rowid;
  create table file.large (key blob unique, value blob);
  pragma file.user_version = ${FORMAT}`;

/** A larger frame would get a page for itself, and be read whole whenever a search compares its key. */
const FRAME_BYTES_MAX = 990;
const FRAME_OVERHEAD = 7;
const IS_LARGE = 0xffff;
const BATCH_BYTES = 256 * 1024;

/** Blobs are cast, because a flipped bit can turn one into text, and libsql aborts the process if text is not UTF-8. */
const GET = 'select cast(key || value as blob) as data from entries where key = cast(? as blob)';
const GET_LARGE = 'select cast(value as blob) as data from large where key = cast(? as blob)';
const [SCAN, SCAN_BACKWARD] = ['asc', 'desc'].map(
  (
    order,
  ) => `select cast(group_concat(key || value, '') as blob) as data from (select * from entries
    where key >= cast(? as blob) and key < cast(? as blob) order by key ${order} limit ?)`,
) as [string, string];

/** These take a blob, and a list of integers in JSON. Each has a start in the blob and two lengths: see `placeOf`. */
const KEY = 'substr(?1, (value & 0x7ffff) + 1, value >> 29)';
const VALUE = 'substr(?1, (value & 0x7ffff) + 1 + (value >> 29), (value >> 19) & 0x3ff)';
const PUT = `replace into entries select ${KEY}, ${VALUE} from json_each(?2)`;
const DELETE = `delete from entries where key in (select ${KEY} from json_each(?2))`;
const DELETE_LARGE = `delete from large where exists (select 1 from large) and key in (select ${KEY} from json_each(?2))`;
const PUT_LARGE = 'insert into large values (cast(? as blob), ?)';

const placeOf = (start: number, keyBytes: number, valueBytes: number): number =>
  keyBytes * 2 ** 29 + valueBytes * 2 ** 19 + start;

let scratch: Buffer | undefined;

export type Statement = readonly [sql: string, ...parameters: Parameter[]];

/**
 * Takes up to `count` puts, and returns the statements that apply them. There are none at the end of the puts. Their blobs are
 * copies, which share no buffer with anything else.
 */
export function takeBatch(puts: Iterator<Put>, count: number): Statement[] {
  let bytes = (scratch ??= Buffer.allocUnsafe(BATCH_BYTES + 2 * FRAME_BYTES_MAX));
  const written: number[] = [];
  const deleted: number[] = [];
  const large: Statement[] = [];
  let end = 0;
  for (let taken = 0, largeBytes = 0; taken < count && end + largeBytes < BATCH_BYTES; taken++) {
    const next = puts.next();
    if (next.done) break;
    const [key, value] = next.value;
    const room = end + 3 * key.length + FRAME_BYTES_MAX;
    if (room > bytes.length) bytes = Buffer.concat([bytes], room);
    const start = end;
    const keyBytes = bytes.write(key, start);
    end += keyBytes;
    if (value === undefined) {
      deleted.push(placeOf(start, keyBytes, 0));
      continue;
    }
    const isLarge = value.length > 4 && keyBytes + value.length + FRAME_OVERHEAD > FRAME_BYTES_MAX;
    bytes[end] = 0;
    end = bytes.writeUInt16LE(isLarge ? IS_LARGE : value.length, end + 1);
    if (isLarge) {
      end = bytes.writeUInt32LE(crc32(value), end);
      // A message to another thread would copy the whole buffer of a view.
      large.push([PUT_LARGE, key, new Uint8Array(value)]);
      largeBytes += value.length;
    } else {
      bytes.set(value, end);
      end += value.length;
    }
    end = bytes.writeUInt32LE(crc32(bytes.subarray(start, end)), end);
    written.push(placeOf(start, keyBytes, end - start - keyBytes));
  }
  if (written.length + deleted.length === 0) return [];
  const blob = new Uint8Array(bytes.subarray(0, end));
  return [
    [DELETE_LARGE, blob, `[${written.concat(deleted).join()}]`],
    [DELETE, blob, `[${deleted.join()}]`],
    [PUT, blob, `[${written.join()}]`],
    ...large,
  ];
}

export function getEntry(reader: Connection, key: string): Uint8Array | undefined {
  const frame = dataOf(reader, GET, key);
  if (frame === undefined) return undefined;
  const keyEnd = frame.indexOf(0);
  return valueOf(reader, key, frame, keyEnd, checkedEndOf(reader, frame, 0, keyEnd));
}

export function scanEntries(reader: Connection, { from, to, isBackward, count }: Scan): Entry[] {
  const frames = dataOf(reader, isBackward ? SCAN_BACKWARD : SCAN, from, to, count);
  const found: Entry[] = [];
  for (let start = 0, size = 0; frames && start < frames.length && size < SCAN_BYTES;) {
    const keyEnd = frames.indexOf(0, start);
    const end = checkedEndOf(reader, frames, start, keyEnd);
    const key = frames.toString(undefined, start, keyEnd);
    const last = found.at(-1)?.[0];
    const isInOrder = last === undefined || (isBackward ? key < last : key > last);
    if (!isInOrder || key < from || key >= to) throw damaged(reader.path, 'a key is out of order');
    const value = valueOf(reader, key, frames, keyEnd, end);
    found.push([key, value]);
    size += value.length;
    start = end;
  }
  return found;
}

function checkedEndOf(reader: Connection, frames: Buffer, start: number, keyEnd: number): number {
  const length = frames[keyEnd + 1]! | (frames[keyEnd + 2]! << 8);
  const sumAt = keyEnd + 3 + (length === IS_LARGE ? 4 : length);
  const isWhole = keyEnd >= start && sumAt + 4 <= frames.length;
  if (isWhole && frames.readUInt32LE(sumAt) === crc32(viewOf(frames, start, sumAt)))
    return sumAt + 4;
  throw damaged(reader.path, 'an entry has a wrong checksum');
}

function valueOf(
  reader: Connection,
  key: string,
  frames: Buffer,
  keyEnd: number,
  end: number,
): Uint8Array {
  if (frames.readUInt16LE(keyEnd + 1) !== IS_LARGE) return viewOf(frames, keyEnd + 3, end - 4);
  const value = dataOf(reader, GET_LARGE, key);
  if (value && crc32(value) === frames.readUInt32LE(keyEnd + 3))
    return viewOf(value, 0, value.length);
  throw damaged(reader.path, 'a value is missing, or has a wrong checksum');
}

const viewOf = (bytes: Buffer, start: number, end: number): Uint8Array =>
  new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);

/** The blob in the column `data` of the first row. */
export function dataOf(reader: Connection, ...statement: Statement): Buffer | undefined {
  const data = reader.run(...statement)?.['data'];
  if (!ArrayBuffer.isView(data)) return undefined;
  return Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}
