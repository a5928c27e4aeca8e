/**
 * Tracks the acquisition locks that a share group (KIP-932) has on one partition. Each lock reserves records for one
 * member of the group, for a limited time.
 */
import type { Clock } from '@odradek/ports';
import { STANDSTILL_MS } from '../../groups/config.ts';

/** Reserves records for one member until a deadline. Ends earlier if these records are finished or released. */
export interface Lock {
  readonly memberId: string;
  readonly deadlineMs: number;
  readonly durationMs: number;
  /** All records of the lock are between these offsets, both included. Others may be there, too. */
  readonly first: number;
  last: number;
  /** How many records the lock still has. */
  records: number;
  /** The member has lost the records that it has not finished. */
  hasEnded: boolean;
}

export class Locks {
  readonly #clock: Clock;
  readonly #onExpired: (locks: readonly Lock[]) => void;
  /**
   * By duration, each in the order of the deadlines. There is more than one duration only for a while after
   * share.record.lock.duration.ms has changed.
   */
  readonly #byDuration = new Map<number, Set<Lock>>();
  readonly #byMember = new Map<string, Set<Lock>>();
  /** One timer serves all locks. It is set for the earliest deadline. */
  #timer: ReturnType<Clock['setTimeout']> | undefined;
  #dueMs = Infinity;
  /** The process was suspended, and the locks got some more time once. */
  #isExtended = false;

  constructor(clock: Clock, onExpired: (locks: readonly Lock[]) => void) {
    this.#clock = clock;
    this.#onExpired = onExpired;
  }

  get memberCount(): number {
    return this.#byMember.size;
  }

  /** Creates a lock without records. */
  create(memberId: string, first: number, durationMs: number): Lock {
    const deadlineMs = this.#clock.monotonicMs() + durationMs;
    const lock: Lock = {
      memberId,
      deadlineMs,
      durationMs,
      first,
      last: first,
      records: 0,
      hasEnded: false,
    };
    listOf(this.#byDuration, durationMs).add(lock);
    listOf(this.#byMember, memberId).add(lock);
    if (deadlineMs < this.#dueMs) this.#expireAt(deadlineMs);
    return lock;
  }

  /** Some records of the lock are finished or have another lock now. */
  give(lock: Lock, records: number): void {
    lock.records -= records;
    if (lock.records === 0) this.#forget(lock);
  }

  /** Ends all locks of a member and returns them. */
  endAllOf(memberId: string): readonly Lock[] {
    return this.#end([...(this.#byMember.get(memberId) ?? [])]);
  }

  close(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    // No deadline is earlier, so no timer is set again.
    this.#dueMs = -Infinity;
  }

  #end(locks: readonly Lock[]): readonly Lock[] {
    for (const lock of locks) {
      lock.hasEnded = true;
      this.#forget(lock);
    }
    return locks;
  }

  #forget(lock: Lock): void {
    remove(this.#byDuration, lock.durationMs, lock);
    remove(this.#byMember, lock.memberId, lock);
  }

  #expireAt(deadlineMs: number): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    const delayMs = Math.max(deadlineMs - this.#clock.monotonicMs(), 0);
    this.#dueMs = deadlineMs;
    this.#timer = this.#clock.setTimeout(() => this.#expire(), delayMs);
  }

  #expire(): void {
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    const wasSuspended = nowMs - this.#dueMs > STANDSTILL_MS;
    this.#dueMs = Infinity;
    if (wasSuspended && !this.#isExtended) {
      // Acknowledgements may have arrived that the broker has not read yet.
      this.#isExtended = true;
      this.#expireAt(nowMs + STANDSTILL_MS);
      return;
    }
    this.#isExtended = false;
    const due: Lock[] = [];
    let nextMs = Infinity;
    for (const locks of this.#byDuration.values()) {
      for (const lock of locks) {
        if (lock.deadlineMs > nowMs) {
          nextMs = Math.min(nextMs, lock.deadlineMs);
          break;
        }
        due.push(lock);
      }
    }
    if (nextMs < Infinity) this.#expireAt(nextMs);
    if (due.length > 0) this.#onExpired(this.#end(due));
  }
}

const listOf = <Key>(lists: Map<Key, Set<Lock>>, key: Key): Set<Lock> => {
  let list = lists.get(key);
  if (list === undefined) lists.set(key, (list = new Set()));
  return list;
};

const remove = <Key>(lists: Map<Key, Set<Lock>>, key: Key, lock: Lock): void => {
  const list = lists.get(key);
  if (list?.delete(lock) === true && list.size === 0) lists.delete(key);
};
