/** Adds the changes of indexes over words to the tails of their blocks (block.ts), and decides when a block is packed. */
import { utf8Encode } from '@odradek/protocol/utf8';
import type { BufferedTable } from '../table/buffered-table.ts';
import { BYTES, jsonCodec } from '../table/codecs.ts';
import { keysUnder, numberKey, textKey } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import { ANY_TERM, Block, END, HEAD, blockFor, headKeyOf } from './block.ts';
import { pack } from './pack.ts';
import { encodeChange, type TailEntry } from './records.ts';

/** A longer tail makes packing rarer, and each search of the block slower. */
const TAIL_BYTES_MAX = 64_000;
/** Of the terms in all entries of one row, in bytes. Lists and hidden places multiply them. */
const ROW_LENGTH_MAX = 200_000;
const RECENT_MAX = 128;

/** Names a block that has lost an entry since it was packed, and so still has that entry's key and terms. */
const REMAINS = jsonCodec<[prefix: string, last: string]>();

/** Where the blocks of an index lie. */
export interface BlockPlace {
  /** Of those of one room and space. */
  readonly prefix: string;
  /** Of the list of the index's blocks with remains. */
  readonly remains: string;
}

/** A block that was changed lately. */
interface Recent {
  readonly block: Block;
  /** The keys from this one to the block's last are known to belong to it. */
  lowest: string;
  /** Of the tail in the buffer, once that has it. */
  address: number | undefined;
  tailBytes: number;
  hasRemains: boolean;
}

/** The `terms` of each of a row's entries. Undefined if the row has none, so that no search finds it. */
export function encodeTerms(terms: readonly string[], entryCount: number): Uint8Array | undefined {
  if (terms.length === 0) return undefined;
  const bytes = utf8Encode(textKey(` ${terms.join(' ')} `));
  return bytes.length * entryCount > ROW_LENGTH_MAX ? utf8Encode(` ${ANY_TERM} `) : bytes;
}

export class BlockWriter {
  readonly #table: BufferedTable;
  readonly #newId: () => number;
  #recent: Recent[] = [];

  constructor(table: BufferedTable, newId: () => number) {
    this.#table = table;
    this.#newId = newId;
    table.whenSealed(() => this.forget());
  }

  /** Without an entry it removes the key, which need not exist. An entry must be removed before it is set to other terms. */
  set(place: BlockPlace, key: string, entry: TailEntry | undefined): void {
    const table = this.#table;
    const recent = this.#find(place.prefix, key) ?? (entry && this.#create(place.prefix, key));
    if (recent === undefined) return;
    const { block } = recent;
    if (entry === undefined && !recent.hasRemains) {
      table.put(place.remains + numberKey(block.head.id), [block.prefix, block.last], REMAINS);
      recent.hasRemains = true;
    }
    if (recent.address === undefined) {
      const tail = table.get(block.keyOf('tail'), BYTES) ?? new Uint8Array(0);
      recent.address = table.putGrowing(block.keyOf('tail'), tail, BYTES);
      recent.tailBytes = tail.length;
    }
    const change = encodeChange(key, entry);
    recent.address = table.extend(recent.address, change, change.length);
    recent.tailBytes += change.length;
    if (recent.tailBytes > TAIL_BYTES_MAX) this.#pack(block, place.remains);
  }

  /** Packs the blocks that have remains now, one in each step. */
  *removeRemains(remains: string): Steps {
    const table = this.#table;
    for (const entries of table.pages(keysUnder(remains), REMAINS, 1))
      for (const [key, [prefix, last]] of entries) {
        // It is gone if its room was deleted.
        const head = table.get(headKeyOf(prefix, last), HEAD);
        if (head === undefined) table.delete(key);
        else this.#pack(new Block(table, prefix, last, head), remains);
        yield;
      }
  }

  /** For when blocks are deleted, or the buffer is sealed. */
  forget(): void {
    this.#recent = [];
  }

  #pack(block: Block, remains: string): void {
    for (const { head } of pack(this.#table, block, this.#newId)) {
      this.#table.delete(remains + numberKey(head.id));
      this.#recent = this.#recent.filter((it) => it.block.head.id !== head.id);
    }
  }

  #find(prefix: string, key: string): Recent | undefined {
    const known = this.#recent.findLast(
      ({ block, lowest }) => key <= block.last && key >= lowest && block.prefix === prefix,
    );
    if (known) return known;
    const block = blockFor(this.#table, prefix, key);
    if (block === undefined) return undefined;
    const recent = this.#recent.find((it) => it.block.head.id === block.head.id);
    if (recent) recent.lowest = key;
    return recent ?? this.#remember(block, key);
  }

  #create(prefix: string, key: string): Recent {
    const head = { id: this.#newId(), count: 0, fences: '' };
    this.#table.put(headKeyOf(prefix, END), head, HEAD);
    return this.#remember(new Block(this.#table, prefix, END, head), key);
  }

  #remember(block: Block, key: string): Recent {
    const { first = key } = block.head;
    const lowest = first < key ? first : key;
    const recent = { block, lowest, address: undefined, tailBytes: 0, hasRemains: false };
    if (this.#recent.push(recent) > RECENT_MAX) this.#recent.shift();
    return recent;
  }
}
