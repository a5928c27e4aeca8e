/**
 * Reads a file in the format of earlier versions. There a row is a *block*, which has all entries of a range of keys.
 *
 *     block: u32 CRC-32C of the rest, u48 id, u32 start and u32 end of the entries, the next block's first key, entries
 *     entry: u24 length of the key, u16 length of the value or IN_PARTS, key, value or pointer
 *     pointer: u48 id of the first row in the table `parts`, u32 length, u32 CRC-32C
 */
import type { Crc32c } from '@odradek/ports';
import type { Entry } from '@odradek/rooms/store';
import { damaged, type Connection } from '../connection.ts';
import { dataOf } from '../entries.ts';

export const BLOCKS_FORMAT = 1;
const BLOCK_AT =
  'select cast(data as blob) as data from blocks where first <= ? order by first desc limit 1';
const PART = 'select cast(data as blob) as data from parts where id = ?';
const HEADER_BYTES = 18;
const IN_PARTS = 0xffff;
const POINTER_BYTES = 14;
const PART_BYTES = 128 * 1024;
/** The first entry has this key. It is not one of the table's. */
const BEFORE_ALL = 0;
const AFTER_ALL = 0xff;

/** The entries behind the key `after`, in their order. */
export function* entriesOfBlocks(
  reader: () => Connection,
  crc32c: Crc32c,
  after: string,
): Generator<Entry, undefined> {
  const fault = (reason: string): Error => damaged(reader().path, reason);

  function valueAt(pointer: Buffer): Buffer {
    const parts: Buffer[] = [];
    while (parts.length * PART_BYTES < pointer.readUInt32LE(6))
      parts.push(dataOf(reader(), PART, pointer.readUIntLE(0, 6) + parts.length) ?? Buffer.of());
    const value = Buffer.concat(parts);
    if (crc32c(value) !== pointer.readUInt32LE(10)) throw fault('a value has a wrong checksum');
    return value;
  }

  for (let from: Buffer = Buffer.from(after || '\0'); from[0] !== AFTER_ALL;) {
    const block = dataOf(reader(), BLOCK_AT, from) ?? Buffer.of();
    const end = block.length < HEADER_BYTES ? 0 : block.readUInt32LE(14);
    if (end <= HEADER_BYTES || block.readUInt32LE(0) !== crc32c(block.subarray(4, end)))
      throw fault('a block has a wrong checksum');
    const start = block.readUInt32LE(10);
    const first = block.subarray(start + 5, start + 5 + block.readUIntLE(start, 3));
    const next = block.subarray(HEADER_BYTES, start);
    if (first.compare(from) > 0 || next.compare(from) <= 0) throw fault('a block is missing');
    for (let at = start; at < end;) {
      const keyAt = at + 5;
      const valueStart = keyAt + block.readUIntLE(at, 3);
      const length = block.readUInt16LE(at + 3);
      at = valueStart + (length === IN_PARTS ? POINTER_BYTES : length);
      const key = block.toString(undefined, keyAt, valueStart);
      if (block[keyAt] === BEFORE_ALL || key <= after) continue;
      const value = block.subarray(valueStart, at);
      yield [key, length === IN_PARTS ? valueAt(value) : value];
    }
    from = next;
  }
}
