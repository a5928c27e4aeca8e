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

const DELETED = 0;
const STORED = 1;
/** Stored under a key that no earlier buffer can have had. */
const INSERTED = 2;
/** Stored with spare room behind it, up to `roomFor` its length, so that it can change in place. */
const GROWING = 3;
const KIND_BITS = 2;
const KIND_MASK = 3;

/** The next power of two, and at least 32. */
const roomFor = (length: number): number => 1 << (32 - Math.clz32(Math.max(32, length) - 1));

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
    const bytes = this.#bytesAt(address);
    if (bytes === undefined) return undefined;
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
    const start = this.#append(this.find(key), isInserted ? INSERTED : STORED, length);
    this.#wordBytes.set(head, start);
    if (tail !== undefined) this.#wordBytes.set(tail, start + head.length);
  }

  /** Overwrites the last such value of the key, if it fits. Returns the address for `extend`. */
  storeGrowing(key: string, bytes: Uint8Array): number {
    const found = this.find(key);
    const head = found < 0 ? DELETED : this.#words[found - 1]!;
    const fits = (head & KIND_MASK) === GROWING && bytes.length <= roomFor(head >>> KIND_BITS);
    const address = fits ? found : this.#end + 1;
    if (fits) this.#words[address - 1] = (bytes.length << KIND_BITS) | GROWING;
    else this.#append(found, GROWING, bytes.length);
    this.#wordBytes.set(bytes, 4 * (address + sought.length));
    return address;
  }

  /** Appends the first `count` of `bytes` without a search. Returns the address, which changes if the value has to move. */
  extend(address: number, bytes: Uint8Array, count: number): number {
    const head = this.#words[address - 1]!;
    if ((head & KIND_MASK) !== GROWING) throw new RangeError('the value to extend was replaced');
    const length = head >>> KIND_BITS;
    const start = this.#startOfValue(address);
    if (length + count > roomFor(length)) {
      const found = this.find(this.keyAt(address));
      const moved = this.#end + 1;
      const newStart = this.#append(found, GROWING, length + count);
      this.#wordBytes.copyWithin(newStart, start, start + length);
      this.#wordBytes.set(bytes.subarray(0, count), newStart + length);
      return moved;
    }
    for (let at = 0; at < count; at++) this.#wordBytes[start + length + at] = bytes[at]!;
    this.#words[address - 1] = head + (count << KIND_BITS);
    return address;
  }

  delete(key: string): void {
    const address = this.find(key);
    if (address < 0 || this.#kindAt(address) !== INSERTED)
      return void this.#append(address, DELETED, 0);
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
        yield [this.keyAt(run[index]!), this.#bytesAt(run[index]!)];
  }

  /** They are written, and nobody reads them or their values any more. */
  release(): void {
    if (this.#words.length > (spare?.deref()?.length ?? 0)) spare = new WeakRef(this.#words);
  }

  /** Adds a change of the key that was just sought, with the result `found`. Returns the byte at which its value begins. */
  #append(found: number, kind: number, length: number): number {
    const valueBytes = kind === GROWING ? roomFor(length) : length;
    this.#searched = undefined;
    const address = this.#end + 1;
    const end = address + sought.length + ((valueBytes + 3) >> 2);
    if (end > this.#words.length) this.#grow(end);
    this.#words[address - 1] = (length << KIND_BITS) | kind;
    for (let at = 0; at < sought.length; at++) this.#words[address + at] = sought.words[at]!;
    this.bytes += 4 * (end - this.#end) + ADDRESS_BYTES;
    this.#end = end;
    if (found < 0) this.#insert(address);
    else {
      this.#runs[this.#run]![this.#index] = address;
      // So `extend` refuses the old address.
      this.#words[found - 1] = DELETED;
    }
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
    return this.#words[address - 1]! & KIND_MASK;
  }

  #bytesAt(address: number): Uint8Array | undefined {
    if (this.#kindAt(address) === DELETED) return undefined;
    const start = this.#startOfValue(address);
    return this.#wordBytes.subarray(start, start + (this.#words[address - 1]! >>> KIND_BITS));
  }

  #startOfValue(address: number): number {
    let last = address;
    while ((this.#words[last]! & 0xff) !== 0) last++;
    return 4 * (last + 1);
  }
}
