/**
 * Defines a range: consecutive records with the same delivery state. The state is kept per range, so memory use and
 * processing time depend on the number of ranges, not of records. For example, if a member of a share group acquires a
 * million records together, one range represents all of them.
 */
import type { GiveUpReason } from '@odradek/protocol';
import type { Lock } from './locks.ts';

/**
 * - available: may be delivered.
 * - acquired: one member has it. Only this member may acknowledge it, until its lock ends.
 * - acknowledged: a member has processed it.
 * - archiving: it is given up, and waits until it is written to the dead-letter topic.
 * - archived: it is never delivered again.
 */
export type RecordState = 'available' | 'acquired' | 'acknowledged' | 'archiving' | 'archived';

export const isFinal = (state: RecordState): boolean =>
  state === 'acknowledged' || state === 'archived';

/** The value of `write` when nothing waits for a write. */
export const STORED = 0;

export class RecordRange {
  /** The first and the last offset, both included. */
  first: number;
  last: number;
  state: RecordState;
  /** How often the records were delivered, including the present delivery. */
  deliveryCount: number;
  /** How many records were delivered together with these at the last complete delivery (see `deliveriesAtOnce`). */
  companions: number;
  /** The lock of an acquired range. A range whose final state is not stored yet keeps it, in case the write fails. */
  lock: Lock | undefined;
  /** The number of the write that stores the final state of these records. STORED if there is none. */
  write: number;
  /** False while a member that reports its starts holds the records, and has not started them. */
  isCounted = true;
  /** A member has vanished while it held the records, perhaps because of one of them. Later starts are announced. */
  isSuspect = false;
  /** Why the records are given up, until this is stored. */
  reason: GiveUpReason | undefined = undefined;

  constructor(
    first: number,
    last: number,
    state: RecordState,
    deliveryCount = 0,
    companions = last - first + 1,
    lock: Lock | undefined = undefined,
    write = STORED,
  ) {
    this.first = first;
    this.last = last;
    this.state = state;
    this.deliveryCount = deliveryCount;
    this.companions = companions;
    this.lock = lock;
    this.write = write;
  }

  get size(): number {
    return this.last - this.first + 1;
  }

  /** A range with the same state and other offsets. */
  part(first: number, last: number): RecordRange {
    const { state, deliveryCount, companions, lock, write } = this;
    const part = new RecordRange(first, last, state, deliveryCount, companions, lock, write);
    part.isCounted = this.isCounted;
    part.isSuspect = this.isSuspect;
    part.reason = this.reason;
    return part;
  }

  /** Whether a neighbour can become a part of this range. */
  isLike(other: RecordRange): boolean {
    if (this.state !== other.state || this.write !== other.write) return false;
    if (isFinal(this.state) && this.write === STORED) return true;
    return (
      this.lock === other.lock &&
      this.deliveryCount === other.deliveryCount &&
      this.companions === other.companions &&
      this.isCounted === other.isCounted &&
      this.isSuspect === other.isSuspect &&
      this.reason === other.reason
    );
  }
}
