/** Reads entries, and trusts nothing that SQLite returns. */
import type { Crc32c } from '@odradek/ports';
import { SCAN_BYTES, type Entry, type Scan } from '@odradek/rooms/store';
import {
  compare,
  decodeBlock,
  encodeKey,
  isPointer,
  PART_BYTES,
  type Block,
  type Pointer,
} from './block.ts';
import type { Connection } from './connections.ts';
import type { Parameter } from './driver.ts';

/** A flipped bit can turn a blob into text, and libsql aborts the process if text is not UTF-8. */
const SELECT = 'select cast(data as blob) as data from';
const BLOCK_AT = `${SELECT} blocks where first <= ? order by first desc limit 1`;
const BLOCK_BEFORE = `${SELECT} blocks where first < ? order by first desc limit 1`;
const PART = `${SELECT} parts where id = ?`;

/** To read rows by their keys goes back and forth between the keys and the values. */
const KEPT_MAX = 4;

const covers = ({ entries, next }: Block, key: Buffer): boolean =>
  entries.compare(key, 0) >= 0 && compare(key, next) < 0;

export class BlockReader {
  readonly #connection: () => Connection;
  readonly #crc32c: Crc32c;
  /** The latest first. */
  readonly #kept: Block[] = [];

  constructor(connection: () => Connection, crc32c: Crc32c) {
    this.#connection = connection;
    this.#crc32c = crc32c;
  }

  /** Keeps blocks for later calls, so the table must not change while this reader is in use. */
  get(text: string): Uint8Array | undefined {
    const key = encodeKey(text);
    const at = this.#kept.findIndex((block) => covers(block, key));
    if (at !== 0) this.#kept.unshift(at < 0 ? this.blockAt(key) : this.#kept.splice(at, 1)[0]!);
    if (this.#kept.length > KEPT_MAX) this.#kept.pop();
    const { entries } = this.#kept[0]!;
    const index = entries.countBelow(key);
    return entries.compare(key, index) === 0 ? this.#whole(entries.value(index)) : undefined;
  }

  scan(scan: Scan): Entry[] {
    const { isBackward, count } = scan;
    const [from, to] = [encodeKey(scan.from), encodeKey(scan.to)];
    const found: Entry[] = [];
    let bytes = 0;
    for (let low = from, high = to; compare(low, high) < 0;) {
      const { entries, next } = isBackward ? this.blockBefore(high) : this.blockAt(low);
      const [start, end] = [entries.countBelow(low), entries.countBelow(high)];
      for (let step = 0; step < end - start; step++) {
        const index = isBackward ? end - 1 - step : start + step;
        const value = this.#whole(entries.value(index));
        bytes += value.length;
        if (found.push([entries.keyText(index), value]) === count || bytes >= SCAN_BYTES)
          return found;
      }
      if (isBackward) high = entries.key(0);
      else low = next;
    }
    return found;
  }

  blockAt(key: Buffer): Block {
    const block = this.#block(BLOCK_AT, key);
    if (covers(block, key)) return block;
    throw this.#connection().damaged('a block is missing');
  }

  /** The block for the keys just below `key`. */
  blockBefore(key: Buffer): Block {
    const block = this.#block(BLOCK_BEFORE, key);
    if (block.entries.compare(key, 0) > 0 && compare(key, block.next) <= 0) return block;
    throw this.#connection().damaged('a block is missing');
  }

  #block(sql: string, key: Buffer): Block {
    const block = decodeBlock(this.#data(sql, key), this.#crc32c);
    if (block === undefined) throw this.#connection().damaged('a block has a wrong checksum');
    return block;
  }

  #whole(value: Uint8Array | Pointer): Uint8Array {
    if (!isPointer(value)) return value;
    const parts: Buffer[] = [];
    while (parts.length * PART_BYTES < value.length)
      parts.push(this.#data(PART, value.id + parts.length));
    const whole = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    if (this.#crc32c(whole) !== value.crc)
      throw this.#connection().damaged('a value has a wrong checksum');
    return new Uint8Array(whole.buffer, whole.byteOffset, whole.length);
  }

  #data(sql: string, parameter: Parameter): Buffer {
    const data = this.#connection().run(sql, parameter)?.['data'];
    if (!ArrayBuffer.isView(data)) throw this.#connection().damaged('a row is missing');
    return Buffer.isBuffer(data)
      ? data
      : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  }
}
