/**
 * How an index over words stores its terms. The entries of one room and space are cut into *blocks* of neighbouring index
 * keys. A block has a *head*, a packed part, and a *tail* with the changes since it was packed. The packed part lists
 * the block's entries in order, in *chunks*, and has a dictionary (dictionary.ts) that names them by their positions in that list.
 *
 * All keys and terms here are as `textKey` writes them.
 */
import { DamagedStore } from '../engine/port.ts';
import type { BufferedTable } from '../table/buffered-table.ts';
import { BYTES, jsonCodec, type Codec } from '../table/codecs.ts';
import { numberKey } from '../table/keys.ts';
import { decodeTail, type Tail } from './records.ts';

/** The only term of a row that has too many. No word has this character, or a lower one. */
export const ANY_TERM = '*';

/** The `last` of the block that takes all keys behind the others. */
export const END = '\ud7fe~';

export const ENTRIES_PER_CHUNK = 32;

/** The letters behind the prefix of the blocks. */
const PARTS = { head: 'h', tail: 't', chunk: 'c', page: 'p' } as const;

export interface Head {
  /** No other block of the store has it. */
  readonly id: number;
  /** The lowest key of the packed part. */
  readonly first?: string | undefined;
  /** Of the packed entries. */
  readonly count: number;
  /** The first term of each page of the dictionary, with spaces between them. */
  readonly fences: string;
}

export const HEAD: Codec<Head> = jsonCodec();

export const headKeyOf = (prefix: string, last: string): string => prefix + PARTS.head + last;

/** The first block whose `last` is not below the key. */
export function blockFor(table: BufferedTable, prefix: string, key: string): Block | undefined {
  const range = { from: headKeyOf(prefix, key), to: headKeyOf(prefix, '\ud7ff') };
  const found = table.entries(range, HEAD, 1).next().value;
  return found && Block.at(table, prefix, found);
}

export class Block {
  readonly prefix: string;
  /** The highest key that belongs here. */
  readonly last: string;
  readonly head: Head;
  readonly #table: BufferedTable;

  constructor(table: BufferedTable, prefix: string, last: string, head: Head) {
    this.#table = table;
    this.prefix = prefix;
    this.last = last;
    this.head = head;
  }

  static at(table: BufferedTable, prefix: string, [key, head]: readonly [string, Head]): Block {
    return new Block(table, prefix, key.slice(headKeyOf(prefix, '').length), head);
  }

  get fences(): string[] {
    return this.head.fences === '' ? [] : this.head.fences.split(' ');
  }

  get chunkCount(): number {
    return Math.ceil(this.head.count / ENTRIES_PER_CHUNK);
  }

  keyOf(part: 'tail' | 'chunk' | 'page', number = 0): string {
    return this.prefix + PARTS[part] + numberKey(this.head.id) + numberKey(number);
  }

  tail(): Tail {
    const bytes = this.#table.get(this.keyOf('tail'), BYTES);
    return bytes ? decodeTail(bytes) : new Map();
  }

  chunk(number: number): Uint8Array {
    return this.#read('chunk', number);
  }

  page(number: number): Uint8Array {
    return this.#read('page', number);
  }

  #read(part: 'chunk' | 'page', number: number): Uint8Array {
    const bytes = this.#table.get(this.keyOf(part, number), BYTES);
    if (bytes === undefined) throw new DamagedStore('a part of an index over words is missing');
    return bytes;
  }
}
