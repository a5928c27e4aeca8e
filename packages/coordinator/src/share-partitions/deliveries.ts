/**
 * Tracks the delivery state of each record in a share partition (a partition as read by one share group). Consecutive
 * records with the same state are kept as one range, and there are no gaps between the ranges. acquire.ts and
 * acknowledge.ts decide how the states change.
 */
import type { Lock, Locks } from './locks.ts';
import { OrderedRanges } from './ordered-ranges.ts';
import { RecordRange, STORED, isFinal, type RecordState } from './record-range.ts';

export class Deliveries {
  readonly #ranges = new OrderedRanges<RecordRange>();
  readonly #available = new OrderedRanges<RecordRange>();
  readonly #locks: Pick<Locks, 'give'>;
  #startOffset: number;
  #nextOffset: number;
  #unfinished = 0;
  #undecided = 0;

  constructor(startOffset: number, locks: Pick<Locks, 'give'>) {
    this.#startOffset = startOffset;
    this.#nextOffset = startOffset;
    this.#locks = locks;
  }

  /**
   * All records below this offset are finished. A record is "finished" once its final state (acknowledged or archived)
   * has been written to storage.
   */
  get startOffset(): number {
    return this.#startOffset;
  }

  /** Records from this offset on were never delivered. */
  get nextOffset(): number {
    return this.#nextOffset;
  }

  /** How many records between the two offsets are not finished. */
  get unfinished(): number {
    return this.#unfinished;
  }

  /** How many of the unfinished records have no final state yet, not even one that is being stored. */
  get undecided(): number {
    return this.#undecided;
  }

  get rangeCount(): number {
    return this.#ranges.size;
  }

  /** The range with this offset. If there is none, the next one after it. */
  at(offset: number): RecordRange | undefined {
    return this.#ranges.at(offset);
  }

  /** The first range at or after this offset whose records may be delivered again. */
  availableAt(offset: number): RecordRange | undefined {
    return this.#available.size === 0 ? undefined : this.#available.at(offset);
  }

  /** Gives available records to the owner of the lock. */
  take(range: RecordRange, first: number, last: number, lock: Lock): void {
    const part = this.carve(range, first, last);
    this.#change(part, 'acquired', STORED);
    part.deliveryCount += 1;
    this.#lock(part, lock);
    this.join(part);
  }

  /** Gives the records that were never delivered, up to `last`, to the owner of the lock. */
  takeNew(last: number, lock: Lock): void {
    const first = this.#nextOffset;
    const before = this.#ranges.last;
    lock.records += last - first + 1;
    lock.last = last;
    this.#unfinished += last - first + 1;
    this.#undecided += last - first + 1;
    this.#nextOffset = last + 1;
    if (before?.lock === lock && before.deliveryCount === 1 && before.write === STORED) {
      before.last = last;
      before.companions = before.size;
    } else this.#add(new RecordRange(first, last, 'acquired', 1, last - first + 1, lock));
  }

  /** There are no records at these offsets that a member could get. Records that a member has are left to it. */
  skip(first: number, last: number): void {
    for (
      let range = this.availableAt(first);
      range !== undefined && range.first <= last;
      range = this.availableAt(first)
    ) {
      const part = this.carve(range, Math.max(first, range.first), Math.min(last, range.last));
      this.#change(part, 'archived', STORED);
      this.join(part);
    }
    if (last >= this.#nextOffset) {
      const skipped = new RecordRange(this.#nextOffset, last, 'archived');
      this.#nextOffset = last + 1;
      this.#add(skipped);
      this.join(skipped);
    }
    this.advance();
  }

  /** Restores a range after a restart. It must begin at the next offset. */
  restore(last: number, state: RecordState, deliveryCount: number): void {
    const range = new RecordRange(this.#nextOffset, last, state, deliveryCount);
    this.#nextOffset = last + 1;
    if (!isFinal(state)) {
      this.#unfinished += range.size;
      this.#undecided += range.size;
    }
    this.#add(range);
    this.join(range);
  }

  /**
   * The records get their final state when the write is committed. Until then they keep their acquisition lock, because
   * the write may fail.
   */
  finish(range: RecordRange, state: 'acknowledged' | 'archived', write: number): void {
    this.#change(range, state, write);
    this.join(range);
  }

  /** The member does not have the records any more. After `deliveriesMax` deliveries they are archived. */
  free(range: RecordRange, deliveriesMax: number, write: number): void {
    this.#unlock(range);
    if (range.deliveryCount >= deliveriesMax) this.#change(range, 'archived', write);
    else this.#change(range, 'available', STORED);
    this.join(range);
  }

  renew(range: RecordRange, lock: Lock): void {
    this.#unlock(range);
    this.#lock(range, lock);
    this.join(range);
  }

  /** The final state of the range is stored. */
  commit(range: RecordRange): void {
    this.#unlock(range);
    this.#change(range, range.state, STORED);
    this.join(range);
  }

  /** The final state of the range could not be stored. The member has the records again. */
  takeBack(range: RecordRange): void {
    this.#change(range, 'acquired', STORED);
    this.join(range);
  }

  /**
   * Moves the start offset over finished records and drops their ranges, so the first range always holds unfinished
   * records.
   */
  advance(): void {
    for (let range = this.#ranges.first; range !== undefined; range = this.#ranges.first) {
      if (!isFinal(range.state) || range.write !== STORED) {
        this.#startOffset = range.first;
        return;
      }
      this.#ranges.remove(range);
    }
    this.#startOffset = this.#nextOffset;
  }

  /** The log does not have records below this offset any more. */
  dropBelow(offset: number): void {
    for (let range = this.#ranges.first; range !== undefined; range = this.#ranges.first) {
      if (range.first >= offset) break;
      const part = this.carve(range, range.first, Math.min(range.last, offset - 1));
      this.#unlock(part);
      this.#change(part, 'archived', STORED);
      this.#ranges.remove(part);
    }
    this.#nextOffset = Math.max(this.#nextOffset, offset);
    this.advance();
  }

  /** Divides a range so that these offsets have a range of their own, and returns it. */
  carve(range: RecordRange, first: number, last: number): RecordRange {
    let part = range;
    if (first > part.first) {
      const rest = part.part(first, part.last);
      part.last = first - 1;
      this.#add(rest);
      part = rest;
    }
    if (last < part.last) {
      const rest = part.part(last + 1, part.last);
      part.last = last;
      this.#add(rest);
    }
    return part;
  }

  /** Unites the range with neighbours in the same state. */
  join(range: RecordRange): void {
    const before = range.first > this.#startOffset ? this.#ranges.at(range.first - 1) : undefined;
    let whole = range;
    if (before !== undefined && before !== range && before.isLike(range)) {
      this.#remove(range);
      before.last = range.last;
      whole = before;
    }
    const after = whole.last + 1 < this.#nextOffset ? this.#ranges.at(whole.last + 1) : undefined;
    if (after !== undefined && whole.isLike(after)) {
      this.#remove(after);
      whole.last = after.last;
    }
  }

  #change(range: RecordRange, state: RecordState, write: number): void {
    if (range.state === 'available') this.#available.remove(range);
    this.#count(range, -range.size);
    range.state = state;
    range.write = write;
    if (state === 'available') this.#available.add(range);
    this.#count(range, range.size);
  }

  #count({ state, write }: RecordRange, change: number): void {
    if (!isFinal(state)) this.#undecided += change;
    if (!isFinal(state) || write !== STORED) this.#unfinished += change;
  }

  #lock(range: RecordRange, lock: Lock): void {
    range.lock = lock;
    lock.records += range.size;
    lock.last = Math.max(lock.last, range.last);
  }

  #unlock(range: RecordRange): void {
    if (range.lock !== undefined) this.#locks.give(range.lock, range.size);
    range.lock = undefined;
  }

  #add(range: RecordRange): void {
    this.#ranges.add(range);
    if (range.state === 'available') this.#available.add(range);
  }

  #remove(range: RecordRange): void {
    this.#ranges.remove(range);
    if (range.state === 'available') this.#available.remove(range);
  }
}
