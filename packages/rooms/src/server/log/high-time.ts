/**
 * Keeps what pages need to tell a restore from a wrong clock (client/undone.ts). A page must know an upper bound for the time of
 * each record that its copy has passed. Its own estimate of the server's time is one, unless a record is ahead of that clock.
 */
import type { Clock } from '@odradek/ports';

/** Pages allow for this. */
const LEAD_MS_MAX = 2000;
/** A clock that stays ahead thus costs each page one number in this time. */
const HEADROOM_MS = 60_000;

export class HighTime {
  /** What a page must hear before its next record. It is 0 as long as no record has been ahead of the clock. */
  boundMs = 0;
  readonly #clock: Clock;
  /** The latest time at which any server has accepted a record that this one has read. */
  #latestMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(timeMs: number): void {
    if (timeMs <= this.#latestMs) return;
    this.#latestMs = timeMs;
    this.check();
  }

  /** The clock may have been put back. */
  check(): void {
    const latestMs = this.#latestMs;
    if (latestMs > this.boundMs && latestMs > this.#clock.wallTimeMs() + LEAD_MS_MAX)
      this.boundMs = latestMs + HEADROOM_MS;
  }
}
