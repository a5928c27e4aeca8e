/**
 * Holds the records that a member of a share group has fetched, in the order of arrival. They are grouped into
 * deliveries, one for each partition in a fetch response. A delivery is kept until the application has processed all of
 * its records, or until the member loses its acquisition lock on them.
 */
import type { Delivery, OnGap, QueueRecord } from './delivery.ts';
import type { LeaderLink } from './leader-link.ts';

/** Locks are renewed when this part of their time is left. */
const RENEWED_AT = 0.5;

export class Deliveries {
  readonly #links = new Map<Delivery, LeaderLink>();
  /** Deliveries whose locks the leader does not renew. */
  readonly #fixed = new WeakSet<Delivery>();
  /** How many records wait until the program takes them. */
  waiting = 0;
  /** How many records the program has taken and not finished. */
  started = 0;

  add(delivery: Delivery, link: LeaderLink): void {
    this.#links.set(delivery, link);
    this.waiting += delivery.waiting;
  }

  /** The leader of a delivery; undefined after the last record was finished, or if the lock was lost. */
  linkOf(delivery: Delivery): LeaderLink | undefined {
    return this.#links.get(delivery);
  }

  /** Takes the next record. `onGap` receives acquired offsets without a record. */
  next(nowMs: number, onGap: OnGap): QueueRecord | undefined {
    for (const delivery of this.#links.keys()) {
      if (delivery.waiting === 0) continue;
      const before = delivery.waiting;
      // After the end of the lock, another member may process the records.
      if (delivery.lockEndsMs <= nowMs) delivery.drop();
      const delivered = delivery.next(nowMs, onGap);
      this.waiting -= before - delivery.waiting;
      this.#forgetIfDone(delivery);
      if (delivered === undefined) continue;
      this.started += 1;
      return delivered;
    }
    return undefined;
  }

  /** Returns false if the record was finished before. */
  finished(delivery: Delivery, offset: number): boolean {
    if (!delivery.started.delete(offset)) return false;
    if (delivery.unannounced.size > 0) delivery.unannounced.delete(offset);
    this.started -= 1;
    this.#forgetIfDone(delivery);
    return true;
  }

  /** The deliveries whose locks have not ended. */
  held(nowMs: number): readonly Delivery[] {
    return [...this.#links.keys()].filter(({ lockEndsMs }) => lockEndsMs > nowMs);
  }

  /** Gives up the records of a delivery that the program has not taken. */
  dropWaiting(delivery: Delivery): void {
    this.waiting -= delivery.waiting;
    delivery.drop();
    this.#forgetIfDone(delivery);
  }

  /** See `Delivery.needsLeader`. */
  needs(link: LeaderLink): boolean {
    for (const [delivery, from] of this.#links)
      if (from === link && delivery.needsLeader) return true;
    return false;
  }

  /** The leader has released records of this member, and gives them to others. */
  lose(link: LeaderLink, isLost: (delivery: Delivery) => boolean = () => true): void {
    for (const [delivery, from] of this.#links) {
      if (from !== link || !isLost(delivery)) continue;
      this.#links.delete(delivery);
      this.waiting -= delivery.waiting;
      delivery.isLost = true;
      delivery.drop();
    }
  }

  /** A delivery of this leader whose locks should be renewed now. */
  dueForRenewal(link: LeaderLink, nowMs: number): Delivery | undefined {
    for (const [delivery, from] of this.#links)
      if (
        from === link &&
        !this.#fixed.has(delivery) &&
        delivery.lockEndsMs - nowMs < link.lockMs * RENEWED_AT
      )
        return delivery;
    return undefined;
  }

  cannotRenew(delivery: Delivery): void {
    this.#fixed.add(delivery);
  }

  #forgetIfDone(delivery: Delivery): void {
    if (delivery.waiting === 0 && delivery.started.size === 0) this.#links.delete(delivery);
  }
}
