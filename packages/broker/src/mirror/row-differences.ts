/**
 * Finds the keys whose latest records differ between a mirror and its source, from the records of both logs in the
 * order of their offsets. Memory is limited: if there are too many keys, some are left for a further pass.
 */
import type { RecordView } from '@odradek/protocol';

/** Which logs have a record. `ahead`: the mirror has yet to copy it. */
export type Holder = 'both' | 'mirror' | 'source' | 'ahead';

/** The keys whose hash has this remainder. */
interface Slice {
  readonly divisor: number;
  readonly remainder: number;
}

/** The state of a key is a sum of these flags. A key without a row in either log has no entry. */
const ROW_IN_MIRROR = 1;
const ROW_IN_SOURCE = 2;
const SAME_ROW = 4;

export class RowDifferences {
  readonly #keysMax: number;
  /** By the hash of the key. */
  readonly #rows = new Map<number, number>();
  readonly #laterSlices: Slice[] = [];
  #slice: Slice = { divisor: 1, remainder: 0 };
  #count = 0;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  /** The number of keys that differ so far. */
  get count(): number {
    return this.#count;
  }

  add({ key, value, offset }: Pick<RecordView, 'key' | 'value' | 'offset'>, holder: Holder): void {
    const hash = key === null ? offset : hashOf(key);
    if (!this.#isInSlice(hash)) return;
    this.#set(hash, nextState(this.#rows.get(hash) ?? 0, holder, value !== null));
    while (this.#rows.size > this.#keysMax) this.#halveSlice();
  }

  /** Returns false if all keys were compared. Otherwise all records must be added once more. */
  beginNextPass(): boolean {
    const slice = this.#laterSlices.pop();
    if (slice === undefined) return false;
    this.#slice = slice;
    this.#rows.clear();
    this.#count = 0;
    return true;
  }

  #isInSlice(hash: number): boolean {
    return hash % this.#slice.divisor === this.#slice.remainder;
  }

  #halveSlice(): void {
    const { divisor, remainder } = this.#slice;
    this.#slice = { divisor: divisor * 2, remainder };
    this.#laterSlices.push({ divisor: divisor * 2, remainder: remainder + divisor });
    for (const hash of this.#rows.keys()) if (!this.#isInSlice(hash)) this.#set(hash, 0);
  }

  #set(hash: number, state: number): void {
    this.#count += Number(differs(state)) - Number(differs(this.#rows.get(hash) ?? 0));
    if (state === 0) this.#rows.delete(hash);
    else this.#rows.set(hash, state);
  }
}

const differs = (state: number): boolean => state !== 0 && (state & SAME_ROW) === 0;

const nextState = (state: number, holder: Holder, hasValue: boolean): number => {
  switch (holder) {
    case 'ahead':
      return 0;
    case 'both':
      return hasValue ? ROW_IN_MIRROR | ROW_IN_SOURCE | SAME_ROW : 0;
    case 'mirror':
      return (state & ROW_IN_SOURCE) | (hasValue ? ROW_IN_MIRROR : 0);
    case 'source':
      return (state & ROW_IN_MIRROR) | (hasValue ? ROW_IN_SOURCE : 0);
  }
};

/** 53 bits, from two multiplicative hashes of 32 bits. */
const hashOf = (key: Uint8Array): number => {
  let low = 0x811c9dc5;
  let high = key.length;
  for (const byte of key) {
    low = Math.imul(low ^ byte, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high ^ byte, 0x85ebca6b);
    high ^= high >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
};
