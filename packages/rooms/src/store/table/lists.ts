/**
 * Lists of items, each a few integers, sorted by the first. An entry of the table holds a block of items, because an
 * entry for each event would cost more than its delivery. A block's key is the list's prefix and a lower bound.
 */
import { writeVarlong } from '@odradek/protocol/varint';
import type { BufferedTable } from './buffered-table.ts';
import { integersCodec, type Codec } from './codecs.ts';
import { EVERYTHING, keysBetween, keysUnder, numberKey, type Between } from './keys.ts';

const BLOCK_ITEMS = 48;
/** What a `Tail` and its name need. */
const TAIL_BYTES = 200;
const BLOCKS_PER_STEP = 32;
const TAILS_MAX = 20_000;
const ENDS_MAX = 4096;
const END_ITEMS = 8;

type Block = readonly [key: string, numbers: number[]];

/** The last block of a list. Its items are encoded in the table's buffer, so an append leaves nothing in the heap. */
interface Tail {
  /** Undefined once the buffer is sealed. Then the next item begins a new block. */
  key: string | undefined;
  /** The first number of its first item. */
  first: number;
  count: number;
  /** In the table's buffer. */
  address: number;
  /** The last item. The next one is encoded as its difference from this. */
  readonly last: number[];
}

const encodedItem = new Uint8Array(64);

/** Work that pauses at each `yield`, so that others get the thread. */
export type Steps<Result = void> = Generator<undefined, Result>;

/** All lists whose keys begin with one letter. No list's name begins with that of another. */
export class Lists<Item extends readonly [number, ...number[]]> {
  readonly #table: BufferedTable;
  readonly #space: string;
  readonly #width: number;
  readonly #codec: Codec<number[]>;
  /** By name. Use `#tailOf`. */
  readonly #tails = new Map<string, Tail>();
  /** By name: the last items of lists that were read and not changed since. A page that returns asks for them several times. */
  readonly #ends = new Map<string, number[]>();

  constructor(table: BufferedTable, space: string, width: Item['length']) {
    this.#table = table;
    this.#space = space;
    this.#width = width;
    this.#codec = integersCodec(width);
    table.whenSealed(() => {
      if (this.#tails.size > TAILS_MAX) this.#tails.clear();
      for (const tail of this.#tails.values()) tail.key = undefined;
    });
  }

  /** For an item above all others. It reads nothing. */
  append(name: string, item: Item): void {
    const tail = this.#tailOf(name);
    this.#ends.delete(name);
    if (tail?.key === undefined || tail.count >= BLOCK_ITEMS)
      return this.#putTail(name, this.#keyOf(name, item[0]), item);
    let length = 0;
    for (let at = 0; at < this.#width; at++) {
      length = writeVarlong(encodedItem, length, item[at]! - tail.last[at]!);
      tail.last[at] = item[at]!;
    }
    tail.address = this.#table.extend(tail.address, encodedItem, length);
    tail.count++;
  }

  /** Replaces the item that has the same first number, if there is one. */
  put(name: string, item: Item): void {
    const width = this.#width;
    const tail = this.#tailOf(name);
    if (tail !== undefined && item[0] > tail.last[0]!) return this.append(name, item);
    this.#ends.delete(name);
    const last = this.#openBlock(tail) ?? this.#blockAt(name, Infinity);
    const isInLast = last === undefined || last[1][0]! <= item[0];
    const block = isInLast ? last : this.#blockAt(name, item[0]);
    let key = block?.[0] ?? this.#keyOf(name, item[0]);
    let numbers = block?.[1] ?? [];
    let at = 0;
    while (at < numbers.length && numbers[at]! < item[0]) at += width;
    numbers.splice(at, numbers[at] === item[0] ? width : 0, ...item);
    if (numbers.length > BLOCK_ITEMS * width) {
      const upper = numbers.splice(Math.max(at, (BLOCK_ITEMS / 2) * width));
      this.#table.putGrowing(key, numbers, this.#codec);
      key = this.#keyOf(name, upper[0]!);
      numbers = upper;
    }
    if (isInLast) return this.#putTail(name, key, numbers);
    this.#table.putGrowing(key, numbers, this.#codec);
    this.#tails.delete(name);
  }

  get(name: string, first: number): Item | undefined {
    return this.read(name, { after: first - 1, before: first + 1 }, 1, true)[0];
  }

  /** The lowest `count` items in the range, or the highest in descending order. */
  read(name: string, range: Between, count: number, isBackward = false): Item[] {
    const width = this.#width;
    const items: Item[] = [];
    if (range.after + 1 >= range.before || count < 1) return items;
    for (const numbers of this.#blocks(name, range, count, isBackward))
      for (let done = 0; done < numbers.length; done += width) {
        const at = isBackward ? numbers.length - width - done : done;
        const [isBelow, isAbove] = [numbers[at]! <= range.after, numbers[at]! >= range.before];
        if (isBackward ? isBelow : isAbove) return items;
        if (!isBelow && !isAbove && items.push(this.#itemAt(numbers, at)) >= count) return items;
      }
    return items;
  }

  /** Visits items until `visit` returns false. It expects that after `count`. */
  *walk(
    name: string,
    range: Between,
    visit: (item: Item) => boolean | void,
    { count = Infinity, isBackward = false } = {},
  ): Steps {
    for (let rest = range, step = count; step >= 1; step *= 2) {
      step = Math.min(step, BLOCKS_PER_STEP * BLOCK_ITEMS);
      const items = this.read(name, rest, step, isBackward);
      if (items.some((item) => visit(item) === false) || items.length < step) return;
      rest = { ...rest, [isBackward ? 'before' : 'after']: items.at(-1)![0] };
      yield;
    }
  }

  /** Visits the items of all lists whose names begin with `start`. */
  *walkAll(start: string, visit: (item: Item) => void): Steps {
    for (const blocks of this.#table.pages(
      keysUnder(this.#space + start),
      this.#codec,
      BLOCKS_PER_STEP,
    )) {
      for (const [, numbers] of blocks)
        for (let at = 0; at < numbers.length; at += this.#width) visit(this.#itemAt(numbers, at));
      yield;
    }
  }

  /** Goes backwards through all lists, and drops the items that are not needed. `key` is that of the block. */
  *prune(isNeeded: (item: Item, key: string) => boolean): Steps {
    const all = { ...keysUnder(this.#space), isBackward: true };
    for (const blocks of this.#table.pages(all, this.#codec, BLOCKS_PER_STEP)) {
      for (const [key, numbers] of blocks) {
        const kept: number[] = [];
        for (let at = numbers.length - this.#width; at >= 0; at -= this.#width) {
          const item = this.#itemAt(numbers, at);
          if (isNeeded(item, key)) kept.unshift(...item);
        }
        if (kept.length === numbers.length) continue;
        this.#tails.clear();
        this.#ends.clear();
        if (kept.length === 0) this.#table.delete(key);
        else this.#table.put(key, kept, this.#codec);
      }
      yield;
    }
  }

  *#blocks(name: string, range: Between, count: number, isBackward: boolean): Generator<number[]> {
    const tail = this.#tailOf(name);
    if (tail?.key !== undefined && tail.first <= range.after + 1)
      return yield this.#openBlock(tail)![1];
    const end = range.after < 0 ? undefined : this.#endOf(name);
    if (end && (end.length < END_ITEMS * this.#width || end[0]! <= range.after + 1))
      return yield end;
    let keys = keysBetween(this.#space + name, { after: -1, before: range.before });
    const open = isBackward ? this.#openBlock(tail) : undefined;
    if (open !== undefined) yield open[1];
    if (!isBackward && range.after >= 0) {
      const first = this.#blockAt(name, range.after);
      if (first !== undefined) yield first[1];
      keys = keysBetween(this.#space + name, range);
    }
    const expected = Math.ceil(count / BLOCK_ITEMS);
    for (const [key, numbers] of this.#table.entries(
      { ...keys, isBackward },
      this.#codec,
      expected,
    ))
      if (key !== open?.[0]) yield numbers;
  }

  #endOf(name: string): number[] {
    let end = this.#ends.get(name);
    if (end !== undefined) return end;
    if (this.#ends.size >= ENDS_MAX) this.#ends.clear();
    end = [];
    for (const numbers of this.#blocks(name, EVERYTHING, 4 * BLOCK_ITEMS, true))
      if ((end = numbers.concat(end)).length >= END_ITEMS * this.#width) break;
    this.#ends.set(name, (end = end.slice(-END_ITEMS * this.#width)));
    return end;
  }

  /** The block in which an item with this first number would be. */
  #blockAt(name: string, first: number): Block | undefined {
    const keys = keysBetween(this.#space + name, { after: -1, before: first + 1 });
    return this.#table.entries({ ...keys, isBackward: true }, this.#codec, 1).next().value;
  }

  /** Each use of a list begins here, because the tails and the ends are caches in front of the table. */
  #tailOf(name: string): Tail | undefined {
    this.#table.settle();
    return this.#tails.get(name);
  }

  /** It needs no read of the engine. The blocks of a deleted room may be gone. */
  #openBlock(tail: Tail | undefined): Block | undefined {
    if (tail?.key === undefined) return undefined;
    return [tail.key, this.#table.get(tail.key, this.#codec) ?? []];
  }

  #putTail(name: string, key: string, numbers: readonly number[]): void {
    const width = this.#width;
    let tail = this.#tails.get(name);
    if (tail?.key === undefined) this.#table.addBytes(TAIL_BYTES);
    if (tail === undefined) {
      tail = { key, first: 0, count: 0, address: 0, last: numbers.slice(-width) };
      this.#tails.set(name, tail);
    }
    tail.key = key;
    tail.first = numbers[0]!;
    tail.count = numbers.length / width;
    tail.address = this.#table.putGrowing(key, numbers as number[], this.#codec);
    for (let at = 0; at < width; at++) tail.last[at] = numbers[numbers.length - width + at]!;
  }

  #keyOf(name: string, first: number): string {
    return this.#space + name + numberKey(first);
  }

  #itemAt(numbers: readonly number[], at: number): Item {
    return numbers.slice(at, at + this.#width) as readonly number[] as Item;
  }
}
