/**
 * Limits how many records some work handles before the event loop gets a turn.
 *
 * `WorkSlices` measures the time of synchronous tasks. The work on records continues in promises, where no task could
 * measure it, so it is counted here. Counting also needs no clock, which keeps it cheap for a lone message.
 */
import type { Clock } from '@odradek/ports';

/** So many events take a few milliseconds on their way into a store. */
export const RECORDS_PER_TURN = 512;
/** A batch with at most so many records does not wait behind the large ones of other partitions, and is not measured. */
export const SMALL_BATCH_RECORDS = 16;
const TURN_MS = 8;
const WEIGHT_MAX = 8;

/**
 * How many events a partition's record counts for. A row costs by its indexes, and by whether it replaces another, so the
 * weight follows the time that the last batches took.
 */
export function weightAfter(weight: number, recordCount: number, tookMs: number): number {
  const measured = ((tookMs / recordCount) * RECORDS_PER_TURN) / TURN_MS;
  return Math.min(WEIGHT_MAX, Math.max(1, (3 * weight + measured) / 4));
}

export class WorkBudget {
  /** Whether somebody waits for the next turn. */
  isExhausted = false;
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  /** Those who have had a part of this turn's budget. */
  readonly #served = new Set<() => void>();
  #spent = 0;
  #isRenewalDue = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns true if the caller may handle `count` records now. Otherwise `retry` is called in a later turn of the event
   * loop. It must not throw. An untouched budget allows any count.
   */
  take(count: number, retry: () => void): boolean {
    const isAllowed = this.#spent === 0 || this.#spent + count <= RECORDS_PER_TURN;
    if (isAllowed) this.#spent += count;
    else this.isExhausted = true;
    (isAllowed ? this.#served : this.#waiting).add(retry);
    // The renewal begins early, so that occasional work never has to wait for it.
    if (!this.#isRenewalDue && (!isAllowed || this.#spent >= RECORDS_PER_TURN / 2)) {
      this.#isRenewalDue = true;
      this.#clock.setTimeout(() => this.#renew(), 0);
    }
    return isAllowed;
  }

  #renew(): void {
    this.#spent = 0;
    this.isExhausted = false;
    this.#isRenewalDue = false;
    const waiting = [...this.#waiting];
    const unserved = waiting.filter((retry) => !this.#served.has(retry));
    const served = waiting.filter((retry) => this.#served.has(retry));
    this.#waiting.clear();
    this.#served.clear();
    for (const retry of [...unserved, ...served]) retry();
  }
}
