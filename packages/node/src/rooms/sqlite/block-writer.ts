/** Merges sorted puts into the blocks, within one transaction. */
import type { Crc32c } from '@odradek/ports';
import type { Put } from '@odradek/rooms/store';
import { BlockReader } from './block-reader.ts';
import {
  AFTER_ALL,
  BEFORE_ALL,
  compare,
  encodeBlock,
  encodeEntry,
  encodeKey,
  Entries,
  HEADER_BYTES,
  INLINE_BYTES_MAX,
  isPointer,
  PART_BYTES,
  ROW_BYTES,
  SCHEMA,
  type Block,
  type Pointer,
} from './block.ts';
import type { Connection } from './connections.ts';
import type { Steps } from './in-slices.ts';

/** A block that shrinks below this size joins the one before it. */
const BLOCK_BYTES_MIN = 0.4 * ROW_BYTES;
/** The most puts in one step. */
const STEP_PUTS = 64;

/** The new entries of a block: `pieces`, and then the old ones from the index `rest` on. */
interface Draft {
  readonly block: Block;
  readonly pieces: Buffer[];
  rest: number;
  puts: number;
  lastKey: Buffer;
}

export class BlockWriter {
  readonly #connection: Connection;
  readonly #crc32c: Crc32c;
  readonly #reader: BlockReader;
  #lastBlockId = 0;
  #lastPartId = 0;

  constructor(connection: Connection, crc32c: Crc32c) {
    this.#connection = connection;
    this.#crc32c = crc32c;
    this.#reader = new BlockReader(() => connection, crc32c);
  }

  createTables(): void {
    this.#connection.exec(SCHEMA);
    this.#insert(BEFORE_ALL, encodeEntry(BEFORE_ALL, new Uint8Array()), AFTER_ALL);
  }

  *write(puts: Iterable<Put>): Steps {
    this.#lastBlockId = this.#lastIdOf('blocks');
    this.#lastPartId = this.#lastIdOf('parts');
    let draft: Draft | undefined;
    for (const [text, value] of puts) {
      const key = encodeKey(text);
      if (draft !== undefined && !belongsTo(draft, key)) {
        yield this.#store(draft);
        draft = undefined;
      }
      draft ??= { block: this.#reader.blockAt(key), pieces: [], rest: 0, puts: 0, lastKey: key };
      const { entries } = draft.block;
      const index = entries.countBelow(key);
      if (index > draft.rest) draft.pieces.push(entries.slice(draft.rest, index));
      draft.rest = index;
      draft.lastKey = key;
      draft.puts++;
      if (entries.compare(key, index) === 0) {
        const old = entries.value(draft.rest++);
        if (isPointer(old)) yield* this.#deleteParts(old);
      }
      if (value === undefined) continue;
      const stored = value.length > INLINE_BYTES_MAX ? yield* this.#insertParts(value) : value;
      draft.pieces.push(encodeEntry(key, stored));
    }
    if (draft !== undefined) this.#store(draft);
  }

  #store({ block, pieces, rest, lastKey }: Draft): void {
    const first = block.entries.key(0);
    let { id } = block;
    let entries = new Entries(Buffer.concat([...pieces, block.entries.slice(rest)]));
    const isSmall = entries.sizeOf() < Math.min(BLOCK_BYTES_MIN, block.entries.sizeOf());
    // A deleted key must not stay as the border between two blocks.
    if (entries.compare(first, 0) !== 0 || (isSmall && compare(first, BEFORE_ALL) !== 0)) {
      const before = this.#reader.blockBefore(first);
      this.#connection.run('delete from blocks where id = ?', id);
      id = before.id;
      entries = new Entries(Buffer.concat([before.entries.slice(), entries.slice()]));
    }
    const growsAt = id === block.id ? entries.countBelow(lastKey) + 1 : 0;
    for (let start = 0, end; start < entries.count; start = end) {
      end = endOfBlock(entries, start, block.next, growsAt);
      const next = end === entries.count ? block.next : entries.key(end);
      if (start === 0) this.#update(id, entries.slice(0, end), next);
      else this.#insert(entries.key(start), entries.slice(start, end), next);
    }
  }

  #update(id: number, entries: Buffer, next: Buffer): void {
    const data = encodeBlock(id, entries, next, this.#crc32c);
    this.#connection.run('update blocks set data = ? where id = ?', data, id);
  }

  #insert(first: Buffer, entries: Buffer, next: Buffer): void {
    const id = ++this.#lastBlockId;
    const data = encodeBlock(id, entries, next, this.#crc32c);
    this.#connection.run('insert into blocks values (?, ?, ?)', id, first, data);
  }

  *#insertParts(value: Uint8Array): Steps<Pointer> {
    const id = this.#lastPartId + 1;
    let crc = 0;
    for (let at = 0; at < value.length; at += PART_BYTES) {
      const part = value.subarray(at, at + PART_BYTES);
      crc = this.#crc32c(part, crc);
      this.#connection.run('insert into parts values (?, ?)', ++this.#lastPartId, part);
      yield;
    }
    return { id, length: value.length, crc };
  }

  *#deleteParts({ id, length }: Pointer): Steps {
    for (let part = 0; part * PART_BYTES < length; part++) {
      this.#connection.run('delete from parts where id = ?', id + part);
      yield;
    }
  }

  #lastIdOf(table: string): number {
    const id = Number(this.#connection.run(`select max(id) + 0.0 as id from ${table}`)?.['id']);
    if (id >= 0 && id < 2 ** 47) return id;
    throw this.#connection.damaged('a row has a wrong id');
  }
}

const belongsTo = ({ block, puts, lastKey }: Draft, key: Buffer): boolean =>
  puts < STEP_PUTS && compare(key, lastKey) > 0 && compare(key, block.next) < 0;

/**
 * Fills blocks up to the index `growsAt`, where the next write probably goes on. Otherwise the last two blocks get a half
 * each, and so both have room.
 */
function endOfBlock(entries: Entries, start: number, next: Buffer, growsAt: number): number {
  const room = ROW_BYTES - HEADER_BYTES - entries.keyLength(start);
  const rest = entries.sizeOf(start);
  if (rest + next.length <= room) return entries.count;
  let end = start + 1;
  while (
    end + 1 < entries.count &&
    entries.sizeOf(start, end + 1) + entries.keyLength(end + 1) <= room &&
    (end < growsAt || entries.sizeOf(start, end) < rest / 2)
  )
    end++;
  return end;
}
