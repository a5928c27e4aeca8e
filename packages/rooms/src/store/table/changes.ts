/**
 * The unwritten changes of a table, in the order of their keys. They lie in one array of words, where the garbage collector
 * does not see them. A change needs its key, its value and about 15 more bytes, so that one commit can have many.
 *
 *     change: the kind with the length of the value, the key, the value
 *
 * A key is in UTF-8 with at least one zero behind it, and each word has its first byte on top. So keys are compared by words.
 * The *address* of a change is the index of its key's first word. The addresses are kept sorted, in short *runs*.
 */
import { utf8Decode, utf8Write } from '@odradek/protocol/utf8';
import type { Put } from '../engine/port.ts';
import { BYTES, type Codec } from './codecs.ts';
import type { KeyRange } from './keys.ts';

const WORDS_MIN = 128;
const RUN_LENGTH_MAX = 128;
const ADDRESS_BYTES = 6;
/** What a held value needs besides its content. */
const HELD_BYTES = 150;

const DELETED = 0;
const STORED = 1;
/** Stored under a key that no earlier buffer can have had. */
const INSERTED = 2;
/** Not encoded yet. In place of the length it has an index. */
const HELD = 3;

interface Held {
  value: unknown;
  readonly codec: Codec<unknown>;
  bytes: number;
}

/** The key of the latest search. All buffers share it. */
const sought = { text: '', words: new Uint32Array(64), length: 1 };
/** The array of written changes. Using it again saves memory, because only a full collection would free it. */
let spare: WeakRef<Uint32Array<ArrayBuffer>> | undefined;
let scratch = new Uint8Array(256);

function setSought(key: string): void {
  if (key === sought.text) return;
  if (scratch.length < 3 * key.length + 4) {
    scratch = new Uint8Array(4 * key.length);
    sought.words = new Uint32Array(key.length);
  }
  const bytes = scratch;
  const end = utf8Write(key, bytes, 0);
  for (let at = end; at < end + 4; at++) bytes[at] = 0;
  for (let at = 0; at <= end; at += 4)
    sought.words[at >> 2] =
      (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  sought.length = (end >> 2) + 1;
  sought.text = key;
}

/** Negative if `key` is lower than the key at the address. */
function compare(key: Uint32Array, words: Uint32Array, address: number): number {
  for (let at = 0; ; at++) {
    const word = words[address + at]!;
    if (key[at] !== word) return key[at]! < word ? -1 : 1;
    if ((word & 0xff) === 0) return 0;
  }
}

export class Changes {
  /** What they need in memory. A replaced value counts until the end. */
  bytes = 0;
  readonly #expectedBytes: number;
  #words = new Uint32Array(0);
  #wordBytes = new Uint8Array(0);
  #end = 0;
  readonly #held: Held[] = [];
  /** The first element of a run is the number of the addresses that follow. */
  readonly #runs: Int32Array[] = [];
  /** For each run but the first, the address of the lowest key that belongs there. */
  readonly #fences: number[] = [0];
  /** Where the latest search has ended: at the first change whose key is not lower, or behind the last of a run. */
  #run = 0;
  #index = 1;
  /** Its key and its result, until something changes. */
  #searched: string | undefined;
  #found = -1;

  /** Up to the expected bytes the array grows in larger steps, which saves copies. */
  constructor(expectedBytes = 0) {
    this.#expectedBytes = expectedBytes;
  }

  /** The address of the key's change, or -1. */
  find(key: string): number {
    setSought(key);
    // A change often follows a read of its key.
    if (key !== this.#searched) this.#found = this.#search();
    this.#searched = key;
    return this.#found;
  }

  #search(): number {
    const words = this.#words;
    const fences = this.#fences;
    let low = 0;
    for (let high = fences.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (compare(sought.words, words, fences[middle]!) < 0) high = middle - 1;
      else low = middle;
    }
    this.#run = low;
    const run = this.#runs[low];
    let index = 1;
    for (let high = run === undefined ? 0 : run[0]!; index <= high;) {
      const middle = (index + high) >> 1;
      const order = compare(sought.words, words, run![middle]!);
      if (order === 0) return run![(this.#index = middle)]!;
      if (order < 0) high = middle - 1;
      else index = middle + 1;
    }
    this.#index = index;
    return -1;
  }

  /** Undefined for a deletion. */
  valueAt<Value>(address: number, codec: Codec<Value>): Value | undefined {
    const kind = this.#kindAt(address);
    if (kind === DELETED) return undefined;
    if (kind === HELD) return this.#heldAt(address).value as Value;
    const bytes = this.#bytesAt(address);
    // A view that a reader keeps would keep the whole array.
    return codec.decode(codec === BYTES ? bytes.slice() : bytes);
  }

  keyAt(address: number): string {
    let length = 0;
    for (
      let byte;
      (byte = (this.#words[address + (length >> 2)]! >>> (24 - 8 * (length & 3))) & 0xff);
    )
      scratch[length++] = byte;
    return utf8Decode(scratch, 0, length);
  }

  /** The value is `head` and then `tail`. */
  store(key: string, isInserted: boolean, head: Uint8Array, tail?: Uint8Array): void {
    const length = head.length + (tail?.length ?? 0);
    const start = this.#append(this.find(key), isInserted ? INSERTED : STORED, length, length);
    this.#wordBytes.set(head, start);
    if (tail !== undefined) this.#wordBytes.set(tail, start + head.length);
  }

  /** Keeps the value as it is, until the changes are written. */
  hold(key: string, value: unknown, codec: Codec<unknown>, bytes: number): void {
    const address = this.find(key);
    if (address < 0 || this.#kindAt(address) !== HELD) {
      this.#append(address, HELD, this.#held.push({ value, codec, bytes }) - 1, 0);
      this.bytes += HELD_BYTES + bytes;
      return;
    }
    const held = this.#heldAt(address);
    this.bytes += bytes - held.bytes;
    held.value = value;
    held.bytes = bytes;
  }

  delete(key: string): void {
    const address = this.find(key);
    if (address < 0 || this.#kindAt(address) !== INSERTED)
      return void this.#append(address, DELETED, 0, 0);
    this.#searched = undefined;
    const run = this.#runs[this.#run]!;
    run.copyWithin(this.#index, this.#index + 1, run[0]! + 1);
    if (--run[0]! > 0 || this.#run === 0) return;
    this.#runs.splice(this.#run, 1);
    this.#fences.splice(this.#run, 1);
  }

  /** The addresses of the first changes in the range. */
  within({ from, to, isBackward = false }: KeyRange, count: number): number[] {
    const found: number[] = [];
    const step = isBackward ? -1 : 1;
    this.find(isBackward ? to : from);
    setSought(isBackward ? from : to);
    let index = isBackward ? this.#index - 1 : this.#index;
    for (let at = this.#run; at >= 0 && at < this.#runs.length; at += step) {
      const run = this.#runs[at]!;
      if (at !== this.#run) index = isBackward ? run[0]! : 1;
      for (; index >= 1 && index <= run[0]!; index += step) {
        const isBelowBound = compare(sought.words, this.#words, run[index]!) > 0;
        if (found.length === count || isBelowBound === isBackward) return found;
        found.push(run[index]!);
      }
    }
    return found;
  }

  /** Nothing is changed meanwhile. */
  *puts(): Generator<Put, undefined> {
    for (const run of this.#runs)
      for (let index = 1; index <= run[0]!; index++)
        yield [this.keyAt(run[index]!), this.#encodedAt(run[index]!)];
  }

  /** They are written, and nobody reads them or their values any more. */
  release(): void {
    if (this.#words.length > (spare?.deref()?.length ?? 0)) spare = new WeakRef(this.#words);
  }

  /** Adds a change of the key that was just sought, with the result `found`. Returns the byte at which its value begins. */
  #append(found: number, kind: number, number: number, valueBytes: number): number {
    this.#searched = undefined;
    const address = this.#end + 1;
    const end = address + sought.length + ((valueBytes + 3) >> 2);
    if (end > this.#words.length) this.#grow(end);
    this.#words[address - 1] = (number << 2) | kind;
    for (let at = 0; at < sought.length; at++) this.#words[address + at] = sought.words[at]!;
    this.bytes += 4 * (end - this.#end) + ADDRESS_BYTES;
    this.#end = end;
    if (found >= 0) this.#runs[this.#run]![this.#index] = address;
    else this.#insert(address);
    return 4 * (address + sought.length);
  }

  #grow(end: number): void {
    const ample = Math.min(8 * end, this.#expectedBytes >> 2);
    const length = Math.max(WORDS_MIN, 2 * end, ample);
    let words = spare?.deref();
    if (words !== undefined && words.length >= 2 * end && words.length <= 8 * length)
      spare = undefined;
    else words = new Uint32Array(length);
    words.set(this.#words);
    this.#words = words;
    this.#wordBytes = new Uint8Array(words.buffer);
  }

  #insert(address: number): void {
    const run = (this.#runs[this.#run] ??= new Int32Array(1 + RUN_LENGTH_MAX));
    for (let at = run[0]!; at >= this.#index; at--) run[at + 1] = run[at]!;
    run[this.#index] = address;
    if (++run[0]! < RUN_LENGTH_MAX) return;
    const upper = new Int32Array(1 + RUN_LENGTH_MAX);
    upper.set(run.subarray(RUN_LENGTH_MAX / 2));
    upper[0] = RUN_LENGTH_MAX / 2;
    run[0] = RUN_LENGTH_MAX / 2;
    this.#runs.splice(this.#run + 1, 0, upper);
    this.#fences.splice(this.#run + 1, 0, upper[1]!);
  }

  #kindAt(address: number): number {
    return this.#words[address - 1]! & 3;
  }

  #heldAt(address: number): Held {
    return this.#held[this.#words[address - 1]! >>> 2]!;
  }

  #encodedAt(address: number): Uint8Array | undefined {
    const kind = this.#kindAt(address);
    if (kind !== HELD) return kind === DELETED ? undefined : this.#bytesAt(address);
    const { codec, value } = this.#heldAt(address);
    return codec.encode(value);
  }

  #bytesAt(address: number): Uint8Array {
    let last = address;
    while ((this.#words[last]! & 0xff) !== 0) last++;
    const start = 4 * (last + 1);
    return this.#wordBytes.subarray(start, start + (this.#words[address - 1]! >>> 2));
  }
}
