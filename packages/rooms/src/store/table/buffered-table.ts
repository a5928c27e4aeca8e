/** A table whose changes wait in memory, where reads see them at once. A value that changes often is encoded once. */
import { SCAN_BYTES, type Put, type Table } from '../engine/port.ts';
import { createSortedMap, entriesIn } from '../engine/sorted-map.ts';
import { BYTES, type Codec } from './codecs.ts';
import { keyAfter, keysUnder, type KeyRange } from './keys.ts';

/** What a slot, its key and its places in two maps need in memory, roughly. */
const SLOT_BYTES = 300;
const SCAN_COUNT_MAX = 512;

interface Slot {
  /** Undefined for a deletion. */
  value: unknown;
  codec: Codec<unknown>;
  bytes: number;
  /** Whether no earlier buffer can have had the key. */
  isNew: boolean;
}

class Changes {
  readonly slots = new Map<string, Slot>();
  readonly sorted = createSortedMap<Slot>();
  bytes = 0;

  *puts(): Generator<Put, undefined> {
    for (const [key, { value, codec }] of this.sorted)
      yield [key, value === undefined ? undefined : codec.encode(value)];
  }
}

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

  constructor(table: Table) {
    this.#table = table;
  }

  get bufferedBytes(): number {
    return this.#open.bytes + (this.#sealed?.bytes ?? 0);
  }

  /** A value that was put may be changed in place until `listener` is called. */
  whenSealed(listener: () => void): void {
    this.#onSealed.push(listener);
  }

  get<Value>(key: string, codec: Codec<Value>): Value | undefined {
    const slot = this.#open.slots.get(key) ?? this.#sealed?.slots.get(key);
    if (slot !== undefined) return slot.value as Value | undefined;
    const bytes = this.#inUse.get(key);
    return bytes && codec.decode(bytes);
  }

  /** @param bytes - what the value needs in memory, unless that is little */
  put<Value>(key: string, value: Value, codec: Codec<Value>, bytes = 0): void {
    this.#set(key, value, codec, bytes);
  }

  /** For a key that the table has never had. If it is deleted soon, the engine never hears of it. */
  insert(key: string, value: Uint8Array): void {
    this.#set(key, value, BYTES, SLOT_BYTES + value.length).isNew = true;
  }

  /** A value has grown in place. */
  addBytes(bytes: number): void {
    this.#open.bytes += bytes;
  }

  delete(key: string): void {
    const slot = this.#set(key, undefined, BYTES, 0);
    if (!slot.isNew) return;
    this.#open.slots.delete(key);
    this.#open.sorted.eraseElementByKey(key);
    this.#open.bytes -= slot.bytes;
  }

  /** The first entries of the range, for about the work of `count`. There can be none although more follow. */
  page<Value>(range: KeyRange, codec: Codec<Value>, count: number): Page<Value> {
    if (range.from >= range.to) return { entries: [], rest: undefined };
    const stored = this.#inUse.scan({ ...range, count });
    const isCut =
      stored.length === count || stored.reduce((sum, it) => sum + it[1].length, 0) >= SCAN_BYTES;
    let last = isCut ? stored.at(-1)![0] : undefined;
    const precedes = (a: string, b: string): boolean => (range.isBackward ? a > b : a < b);
    const isBeyond = (key: string): boolean => last !== undefined && precedes(last, key);
    const changed = new Map<string, unknown>();
    for (const changes of this.#sealed ? [this.#sealed, this.#open] : [this.#open]) {
      let taken = 0;
      for (const [key, { value }] of entriesIn(changes.sorted, range)) {
        if (isBeyond(key)) break;
        changed.set(key, value);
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
    [this.#sealed, this.#open] = [this.#open, new Changes()];
    for (const listener of this.#onSealed) listener();
    await this.#inUse.write(this.#sealed.puts(), hasTime);
    this.#sealed = undefined;
  }

  /** Drops the changes. Reads and changes throw `StoreRetired` from now on. */
  retire(): void {
    [this.#table, this.#sealed, this.#open] = [undefined, undefined, new Changes()];
    for (const listener of this.#onSealed) listener();
  }

  get isRetired(): boolean {
    return this.#table === undefined;
  }

  get #inUse(): Table {
    if (this.#table === undefined) throw retired();
    return this.#table;
  }

  #set(key: string, value: unknown, codec: Codec<unknown>, valueBytes: number): Slot {
    if (this.isRetired) throw retired();
    const changes = this.#open;
    let slot = changes.slots.get(key);
    if (slot === undefined) {
      changes.slots.set(key, (slot = { value, codec, bytes: 0, isNew: false }));
      changes.sorted.setElement(key, slot);
    }
    const bytes = SLOT_BYTES + key.length + valueBytes;
    changes.bytes += bytes - slot.bytes;
    slot.value = value;
    slot.codec = codec;
    slot.bytes = bytes;
    return slot;
  }
}

export const retired = (): StoreRetired =>
  new StoreRetired('the store of rooms was closed, or is being built again');
