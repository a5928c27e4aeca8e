/**
 * An entry of the index is eight 32-bit words. The first five are its key.
 *
 * | Kind     | Words 0 to 2: group | 3 and 4           | 5 and 6        | 7                           |
 * | -------- | ------------------- | ----------------- | -------------- | --------------------------- |
 * | deletion | room                | 0                 | offset         | 0                           |
 * | event    | room                | offset            | author's hash  | timestamp                   |
 * | row      | room                | key's hash        | offset, `FLAG` | timestamp, or minute if set |
 * | write    | room and writer     | inverted sequence | offset, `FLAG` | minute                      |
 *
 * An app with quotas also has the sizes of records: deletions, events and rows whose group is an owner's, and whose last
 * word has the bytes.
 *
 * A room whose events were changed has two more groups among the owners. Its *changes* are events, and rows whose key is
 * the offset of an edited event. Its *summary* has only deletions, so most runs need not be read for it: one with the key
 * 0 for the last change, and one for each erased author. A removed event has `REMOVED` in place of its author's hash.
 *
 * A group is 94 bits of a hash, followed by two bits for the kind. So the entries of a room are adjacent, and its
 * deletion comes first. The minute is when the entry was added. Of two entries with one key, the later one counts.
 */

export const ENTRY_WORDS = 8;
export const ENTRY_BYTES = 4 * ENTRY_WORDS;
export const KEY_WORDS = 5;

export const SUB_KEY = 3;
export const VALUE = 5;
export const STAMP = 7;

export const DELETION = 0;
export const EVENT = 1;
export const ROW = 2;
export const WRITE = 3;
export type Kind = typeof DELETION | typeof EVENT | typeof ROW | typeof WRITE;
const KIND_BITS = 3;

/** Marks a deleted row, or a refused write. */
const FLAG = 0x8000_0000;
export const WORD_MAX = 0xffff_ffff;

/** The first 40 bits of an owner's group are set, so these come behind all rooms. */
export const OWNER_BITS = [WORD_MAX, 0xff00_0000] as const;

export const REMOVED = WORD_MAX;
export const isRemoved = (words: Uint32Array, at: number): boolean =>
  words[at + VALUE] === REMOVED && words[at + VALUE + 1] === REMOVED;

const besides = (room: Uint32Array, bit: number): Uint32Array =>
  Uint32Array.of(OWNER_BITS[0], OWNER_BITS[1] | room[1]!, room[0]! ^ bit);
export const changesOf = (room: Uint32Array): Uint32Array => besides(room, 4);
export const summaryOf = (room: Uint32Array): Uint32Array => besides(room, 8);

export const kindAt = (words: Uint32Array, at: number): number => words[at + 2]! & KIND_BITS;
export const isFlagged = (words: Uint32Array, at: number): boolean => words[at + VALUE]! >= FLAG;

export function putGroup(words: Uint32Array, at: number, hash: Uint32Array, kind: Kind): void {
  words[at] = hash[0]!;
  words[at + 1] = hash[1]!;
  words[at + 2] = (hash[2]! & ~KIND_BITS) | kind;
}

/** Puts a non-negative safe integer into two words. */
export function putNumber(words: Uint32Array, at: number, value: number, hasFlag = false): void {
  words[at] = Math.floor(value / 2 ** 32) + (hasFlag ? FLAG : 0);
  words[at + 1] = value;
}

export const numberAt = (words: Uint32Array, at: number): number =>
  (words[at]! & ~FLAG) * 2 ** 32 + words[at + 1]!;

export const offsetAt = (words: Uint32Array, at: number): number =>
  numberAt(words, at + (kindAt(words, at) === EVENT ? SUB_KEY : VALUE));

/** Makes the latest write of a writer the first. Applying it twice gives the sequence back. */
export const inverted = (sequence: number): number => Number.MAX_SAFE_INTEGER - sequence;

export function compareKeys(a: Uint32Array, atA: number, b: Uint32Array, atB: number): number {
  for (let word = 0; word < KEY_WORDS; word++)
    if (a[atA + word] !== b[atB + word]) return a[atA + word]! < b[atB + word]! ? -1 : 1;
  return 0;
}

export const isSameGroup = (a: Uint32Array, atA: number, b: Uint32Array, atB: number): boolean =>
  a[atA] === b[atB] && a[atA + 1] === b[atB + 1] && a[atA + 2]! >>> 2 === b[atB + 2]! >>> 2;

export function copyEntry(from: Uint32Array, atFrom: number, to: Uint32Array, atTo: number): void {
  for (let word = 0; word < ENTRY_WORDS; word++) to[atTo + word] = from[atFrom + word]!;
}

/** Counts the sorted keys, one every `stride` words, that are below `key`, or also equal to it. */
export function countBelow(
  words: Uint32Array,
  stride: number,
  key: Uint32Array,
  orEqual: boolean,
): number {
  const limit = orEqual ? 1 : 0;
  let low = 0;
  for (let high = words.length / stride; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareKeys(words, middle * stride, key, 0) < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

export const bytesOf = (words: Uint32Array): Uint8Array =>
  new Uint8Array(words.buffer, words.byteOffset, words.byteLength);

export function wordsOf(bytes: Uint8Array): Uint32Array {
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : bytes.slice();
  return new Uint32Array(aligned.buffer, aligned.byteOffset, aligned.length >>> 2);
}
