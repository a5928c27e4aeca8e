/**
 * Lists of items, each a few integers, sorted by the first. An entry of the table holds a block of items, because an
 * entry for each event would cost more than its delivery. A block's key is the list's prefix and a lower bound.
 */
import type { BufferedTable } from './buffered-table.ts';
import { integersCodec, type Codec } from './codecs.ts';
import { EVERYTHING, keysBetween, keysUnder, numberKey, type Between } from './keys.ts';

const BLOCK_ITEMS = 48;
/** With the spare room of a growing array. */
const NUMBER_BYTES = 12;
const BLOCKS_PER_STEP = 32;
const LASTS_MAX = 20_000;
const ENDS_MAX = 4096;
const END_ITEMS = 8;

type Block = readonly [key: string, numbers: number[]];

/** Work that pauses at each `yield`, so that others get the thread. */
export type Steps<Result = void> = Generator<undefined, Result>;

/** All lists whose keys begin with one letter. No list's name begins with that of another. */
export class Lists<Item extends readonly [number, ...number[]]> {
  readonly #table: BufferedTable;
  readonly #space: string;
  readonly #width: number;
  readonly #codec: Codec<number[]>;
  /** By name: the last block, while it may be changed in place. */
  readonly #tails = new Map<string, number[]>();

  /** By name: the highest first number, for lists that have had a tail and no change since. It saves a read. */
  readonly #lasts = new Map<string, number>();

  /** By name: the last items of lists that were read and not changed since. A page that returns asks for them several times. */
  readonly #ends = new Map<string, number[]>();

  constructor(table: BufferedTable, space: string, width: Item['length']) {
    this.#table = table;
    this.#space = space;
    this.#width = width;
    this.#codec = integersCodec(width);
    table.whenSealed(() => {
      if (this.#lasts.size > LASTS_MAX) this.#lasts.clear();
      for (const [name, tail] of this.#tails) this.#lasts.set(name, tail.at(-width)!);
      this.#tails.clear();
    });
  }

  /** For an item above all others. It reads nothing. */
  append(name: string, item: Item): void {
    this.#ends.delete(name);
    const tail = this.#tails.get(name);
    if (tail === undefined) this.#lasts.delete(name);
    if (tail === undefined || tail.length >= BLOCK_ITEMS * this.#width)
      return void this.#tails.set(name, this.#putBlock(this.#keyOf(name, item[0]), [...item]));
    for (const number of item) tail.push(number);
    this.#table.addBytes(NUMBER_BYTES * this.#width);
  }

  /** Replaces the item that has the same first number, if there is one. */
  put(name: string, item: Item): void {
    this.#ends.delete(name);
    const width = this.#width;
    const tail = this.#tails.get(name);
    if (item[0] > (tail?.at(-width) ?? this.#lasts.get(name) ?? Infinity))
      return this.append(name, item);
    this.#lasts.delete(name);
    if (tail?.at(-width) === item[0]) return void tail.splice(-width, width, ...item);
    const last = this.#blockAt(name, Infinity);
    const isInLast = last === undefined || last[1][0]! <= item[0];
    const block = isInLast ? last : this.#blockAt(name, item[0]);
    const numbers = [...(block?.[1] ?? [])];
    let at = 0;
    while (at < numbers.length && numbers[at]! < item[0]) at += width;
    numbers.splice(at, numbers[at] === item[0] ? width : 0, ...item);
    const isOver = numbers.length > BLOCK_ITEMS * width;
    const split = isOver ? numbers.splice(Math.max(at, (BLOCK_ITEMS / 2) * width)) : undefined;
    this.#putBlock(block?.[0] ?? this.#keyOf(name, item[0]), numbers);
    if (split !== undefined) this.#putBlock(this.#keyOf(name, split[0]!), split);
    if (isInLast) this.#tails.set(name, split ?? numbers);
    else this.#tails.delete(name);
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
        else this.#putBlock(key, kept);
      }
      yield;
    }
  }

  *#blocks(name: string, range: Between, count: number, isBackward: boolean): Generator<number[]> {
    const tail = this.#tails.get(name);
    if (tail !== undefined && tail[0]! <= range.after + 1) return yield tail;
    const end = range.after < 0 ? undefined : this.#endOf(name);
    if (end && (end.length < END_ITEMS * this.#width || end[0]! <= range.after + 1))
      return yield end;
    let keys = keysBetween(this.#space + name, { after: -1, before: range.before });
    if (isBackward && tail !== undefined) yield tail;
    if (!isBackward && range.after >= 0) {
      const first = this.#blockAt(name, range.after);
      if (first !== undefined) yield first[1];
      keys = keysBetween(this.#space + name, range);
    }
    const expected = Math.ceil(count / BLOCK_ITEMS);
    for (const [, numbers] of this.#table.entries({ ...keys, isBackward }, this.#codec, expected))
      if (!isBackward || numbers !== tail) yield numbers;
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

  #putBlock(key: string, numbers: number[]): number[] {
    this.#table.hold(key, numbers, this.#codec, NUMBER_BYTES * numbers.length);
    return numbers;
  }

  #keyOf(name: string, first: number): string {
    return this.#space + name + numberKey(first);
  }

  #itemAt(numbers: readonly number[], at: number): Item {
    return numbers.slice(at, at + this.#width) as readonly number[] as Item;
  }
}
