/**
 * Limits how many records some work handles before the event loop gets a turn.
 *
 * `WorkSlices` measures the time of synchronous tasks. The work on records continues in promises, where no task could
 * measure it, so it is counted here. Counting also needs no clock, which keeps it cheap for a lone message.
 */
import type { Clock } from '@odradek/ports';

/** So many rows with two indexes take about 8 ms on their way into a store. */
export const RECORDS_PER_TURN = 512;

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
