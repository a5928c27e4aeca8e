/**
 * Tracks the delivery state of each record in a share partition (a partition as read by one share group). Consecutive
 * records with the same state are kept as one range, and there are no gaps between the ranges. acquire.ts and
 * acknowledge.ts decide how the states change.
 */
import { GiveUpReason } from '@odradek/protocol';
import type { Lock, Locks } from './locks.ts';
import { OrderedRanges } from './ordered-ranges.ts';
import { RecordRange, STORED, isFinal, type RecordState } from './record-range.ts';

export class Deliveries {
  readonly #ranges = new OrderedRanges<RecordRange>();
  readonly #available = new OrderedRanges<RecordRange>();
  readonly #archiving = new OrderedRanges<RecordRange>();
  readonly #locks: Pick<Locks, 'give'>;
  readonly #hasDeadLetterTopic: () => boolean;
  #startOffset: number;
  #nextOffset: number;
  #unfinished = 0;
  #undecided = 0;

  constructor(startOffset: number, locks: Pick<Locks, 'give'>, hasDeadLetterTopic: () => boolean) {
    this.#hasDeadLetterTopic = hasDeadLetterTopic;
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

  /** The first range at or after this offset whose records wait for the dead-letter topic. */
  archivingAt(offset: number): RecordRange | undefined {
    return this.#archiving.size === 0 ? undefined : this.#archiving.at(offset);
  }

  /** Gives available records to the owner of the lock. */
  take(range: RecordRange, first: number, last: number, lock: Lock, isCounted: boolean): void {
    const part = this.carve(range, first, last);
    this.#change(part, 'acquired', STORED);
    part.deliveryCount += 1;
    part.isCounted = isCounted;
    this.#lock(part, lock);
    this.join(part);
  }

  /** Gives the records that were never delivered, up to `last`, to the owner of the lock. */
  takeNew(last: number, lock: Lock, isCounted: boolean): void {
    const first = this.#nextOffset;
    const before = this.#ranges.last;
    lock.records += last - first + 1;
    lock.last = last;
    this.#unfinished += last - first + 1;
    this.#undecided += last - first + 1;
    this.#nextOffset = last + 1;
    const isAlike = before?.lock === lock && before.deliveryCount === 1 && !before.isSuspect;
    if (isAlike && before.write === STORED) {
      before.last = last;
      before.companions = before.size;
      return;
    }
    const range = new RecordRange(first, last, 'acquired', 1, last - first + 1, lock);
    range.isCounted = isCounted;
    this.#add(range);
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
  restore(
    last: number,
    state: RecordState,
    deliveryCount: number,
    { isSuspect = false, reason }: Partial<Pick<RecordRange, 'isSuspect' | 'reason'>> = {},
  ): void {
    const range = new RecordRange(this.#nextOffset, last, state, deliveryCount);
    range.isSuspect = isSuspect;
    range.reason = reason;
    this.#nextOffset = last + 1;
    this.#count(range, range.size);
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

  /** The member does not have the records any more. After `deliveriesMax` deliveries they are given up. */
  free(range: RecordRange, deliveriesMax: number, write: number): void {
    this.#unlock(range);
    if (range.deliveryCount >= deliveriesMax) {
      this.giveUp(range, GiveUpReason.DELIVERY_LIMIT, write);
      return;
    }
    this.#change(range, 'available', STORED);
    this.join(range);
  }

  /** The lock has ended without an outcome. The delivery counts only if the member has started the records. */
  lose(range: RecordRange, deliveriesMax: number, write: number): void {
    if (!range.isCounted) range.deliveryCount -= 1;
    range.isSuspect = true;
    this.free(range, deliveriesMax, write);
  }

  /** The member starts the records, so the delivery counts. */
  start(range: RecordRange): void {
    range.isCounted = true;
    this.join(range);
  }

  /** The member has not started the records. They are as they were before the delivery. */
  giveBack(range: RecordRange): void {
    this.#unlock(range);
    range.deliveryCount -= 1;
    this.#change(range, 'available', STORED);
    this.join(range);
  }

  /** The records are never delivered again. With a dead-letter topic, they wait there for `archive`. */
  giveUp(range: RecordRange, reason: GiveUpReason, write: number): void {
    if (this.#hasDeadLetterTopic()) {
      this.#unlock(range);
      this.#change(range, 'archiving', STORED, reason);
    } else this.#change(range, 'archived', write, reason);
    this.join(range);
  }

  /** Records that are given up get their final state with this write. */
  archive(range: RecordRange, write: number): void {
    this.#change(range, 'archived', write, range.reason);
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

  /**
   * The log does not have records below this offset any more, so they are given up. Records that a member has are left
   * to it. `changed` receives the offsets whose state must be stored.
   */
  giveUpBelow(offset: number, write: number, changed: (first: number, last: number) => void): void {
    if (offset > this.#nextOffset) this.restore(offset - 1, 'available', 0);
    for (
      let range = this.availableAt(0);
      range !== undefined && range.first < offset;
      range = this.availableAt(0)
    ) {
      const part = this.carve(range, range.first, Math.min(range.last, offset - 1));
      changed(part.first, part.last);
      this.giveUp(part, GiveUpReason.DELETED, write);
    }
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

  #change(range: RecordRange, state: RecordState, write: number, reason?: GiveUpReason): void {
    this.#indexOf(range)?.remove(range);
    this.#count(range, -range.size);
    range.state = state;
    range.write = write;
    range.reason = reason;
    range.isCounted = true;
    this.#indexOf(range)?.add(range);
    this.#count(range, range.size);
  }

  #indexOf({ state }: RecordRange): OrderedRanges<RecordRange> | undefined {
    if (state === 'available') return this.#available;
    return state === 'archiving' ? this.#archiving : undefined;
  }

  #count({ state, write, reason }: RecordRange, change: number): void {
    // Any number of deleted records is one range, so they need not hold up the others.
    if (!isFinal(state) && reason !== GiveUpReason.DELETED) this.#undecided += change;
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
    this.#indexOf(range)?.add(range);
  }

  #remove(range: RecordRange): void {
    this.#ranges.remove(range);
    this.#indexOf(range)?.remove(range);
  }
}
