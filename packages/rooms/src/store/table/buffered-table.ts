/** A table whose changes wait in memory, where reads see them at once. */
import { SCAN_BYTES, type Table } from '../engine/port.ts';
import { Changes } from './changes.ts';
import { BYTES, type Codec } from './codecs.ts';
import { keyAfter, keysUnder, type KeyRange } from './keys.ts';

const SCAN_COUNT_MAX = 512;

export interface Page<Value> {
  readonly entries: readonly (readonly [key: string, value: Value])[];
  /** Undefined at the end of the range. */
  readonly rest: KeyRange | undefined;
}

/** The work was begun on a store that has been cleared or closed since. */
export class StoreRetired extends Error {
  override readonly name = 'StoreRetired';
}

export class BufferedTable {
  readonly #onSealed: (() => void)[] = [];
  #table: Table | undefined;
  #open = new Changes();
  /** Set from the start of a write until it has succeeded. */
  #sealed: Changes | undefined;
  #deferred: (() => void) | undefined;

  constructor(table: Table) {
    this.#table = table;
  }

  get bufferedBytes(): number {
    return this.#open.bytes + (this.#sealed?.bytes ?? 0);
  }

  /** Puts off changes until the table is next read, changed or written. A later call replaces the function. */
  defer(change: () => void): void {
    if (this.#table === undefined) throw retired();
    this.#deferred = change;
  }

  /** Makes the deferred changes. The table does that by itself, so only a cache in front of it has to call this. */
  settle(): void {
    if (this.#table === undefined) throw retired();
    const change = this.#deferred;
    this.#deferred = undefined;
    change?.();
  }

  /** The results of `putGrowing` are void when `listener` is called. */
  whenSealed(listener: () => void): void {
    this.#onSealed.push(listener);
  }

  get<Value>(key: string, codec: Codec<Value>): Value | undefined {
    let address = this.#changes.find(key);
    if (address >= 0) return this.#open.valueAt(address, codec);
    address = this.#sealed?.find(key) ?? -1;
    if (address >= 0) return this.#sealed!.valueAt(address, codec);
    const bytes = this.#inUse.get(key);
    return bytes && codec.decode(bytes);
  }

  put<Value>(key: string, value: Value, codec: Codec<Value>): void {
    this.#changes.store(key, false, codec.encode(value));
  }

  /** For a value that changes often. Returns its address, with which `extend` finds it until the buffer is sealed. */
  putGrowing<Value>(key: string, value: Value, codec: Codec<Value>): number {
    return this.#changes.storeGrowing(key, codec.encode(value));
  }

  /** Appends the first `count` of `bytes`, and returns the new address. Whoever keeps an address is a cache: see `settle`. */
  extend(address: number, bytes: Uint8Array, count: number): number {
    return this.#open.extend(address, bytes, count);
  }

  /** For a key that the table has never had. If it is deleted soon, the engine never hears of it. The value has two parts. */
  insert(key: string, head: Uint8Array, tail?: Uint8Array): void {
    this.#changes.store(key, true, head, tail);
  }

  /** Counts memory that a change needs outside the buffer. */
  addBytes(bytes: number): void {
    this.#open.bytes += bytes;
  }

  delete(key: string): void {
    this.#changes.delete(key);
  }

  /** The first entries of the range, for about the work of `count`. There can be none although more follow. */
  page<Value>(range: KeyRange, codec: Codec<Value>, count: number): Page<Value> {
    if (range.from >= range.to) return { entries: [], rest: undefined };
    const open = this.#changes;
    const stored = this.#inUse.scan({ ...range, count });
    const isCut =
      stored.length === count || stored.reduce((sum, it) => sum + it[1].length, 0) >= SCAN_BYTES;
    let last = isCut ? stored.at(-1)![0] : undefined;
    const precedes = (a: string, b: string): boolean => (range.isBackward ? a > b : a < b);
    const isBeyond = (key: string): boolean => last !== undefined && precedes(last, key);
    const changed = new Map<string, unknown>();
    for (const changes of this.#sealed ? [this.#sealed, open] : [open]) {
      let taken = 0;
      for (const address of changes.within(range, count)) {
        const key = changes.keyAt(address);
        if (isBeyond(key)) break;
        changed.set(key, changes.valueAt(address, codec));
        if (++taken === count) last = key;
      }
    }
    const entries: [string, Value][] = [];
    for (const [key, bytes] of stored)
      if (changed.size === 0 || (!changed.has(key) && !isBeyond(key)))
        entries.push([key, codec.decode(bytes)]);
    for (const [key, value] of changed)
      if (value !== undefined && !isBeyond(key)) entries.push([key, value as Value]);
    if (changed.size > 0) entries.sort((a, b) => (precedes(a[0], b[0]) ? -1 : 1));
    if (last === undefined) return { entries, rest: undefined };
    const rest = range.isBackward ? { ...range, to: last } : { ...range, from: keyAfter(last) };
    return { entries, rest };
  }

  /** The caller does not wait between two entries. It expects to take `count`. */
  *entries<Value>(
    range: KeyRange,
    codec: Codec<Value>,
    count: number,
  ): Generator<readonly [key: string, value: Value], undefined> {
    for (let rest: KeyRange | undefined = range, step = count; rest !== undefined; step *= 2) {
      const page: Page<Value> = this.page(rest, codec, Math.min(step, SCAN_COUNT_MAX));
      yield* page.entries;
      rest = page.rest;
    }
  }

  /** Each page is read when it is taken, so the table may change between two. */
  *pages<Value>(
    range: KeyRange,
    codec: Codec<Value>,
    count: number,
  ): Generator<Page<Value>['entries'], undefined> {
    for (let rest: KeyRange | undefined = range; rest !== undefined;) {
      const page: Page<Value> = this.page(rest, codec, count);
      yield page.entries;
      rest = page.rest;
    }
  }

  *deleteUnder(prefix: string): Generator<undefined, void> {
    for (const entries of this.pages(keysUnder(prefix), BYTES, SCAN_COUNT_MAX / 2)) {
      for (const [key] of entries) this.delete(key);
      yield;
    }
  }

  hasKeysUnder(prefix: string): boolean {
    return !this.entries(keysUnder(prefix), BYTES, 1).next().done;
  }

  /** Writes all changes so far, with those that `beforeSealing` makes. One call at a time. */
  async write(beforeSealing: () => void, hasTime?: () => boolean): Promise<void> {
    if (this.#sealed !== undefined) await this.#inUse.write(this.#sealed.puts());
    beforeSealing();
    this.#sealed = this.#changes;
    this.#open = new Changes(1.125 * this.#sealed.bytes);
    for (const listener of this.#onSealed) listener();
    await this.#inUse.write(this.#sealed.puts(), hasTime);
    this.#sealed?.release();
    this.#sealed = undefined;
  }

  /** Drops the changes. Reads and changes throw `StoreRetired` from now on. */
  retire(): void {
    [this.#table, this.#sealed, this.#open] = [undefined, undefined, new Changes()];
    for (const listener of this.#onSealed) listener();
  }

  get #inUse(): Table {
    if (this.#table === undefined) throw retired();
    return this.#table;
  }

  /** Reads, changes and writes begin here, so none can overtake a deferred change. */
  get #changes(): Changes {
    this.settle();
    return this.#open;
  }
}

export const retired = (): StoreRetired =>
  new StoreRetired('the store of rooms was closed, or is being built again');
