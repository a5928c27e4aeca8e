/**
 * Keeps what pages need to tell a restore from a wrong clock (client/undone.ts): a *time bound*, which is a second that no record
 * that this server has read lies behind.
 */
import type { Clock } from '@odradek/ports';

export class HighTime {
  readonly #clock: Clock;
  /** The latest time at which any server has accepted a record that this one has read. */
  #latestMs = 0;
  #nowMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(timeMs: number): void {
    if (timeMs > this.#latestMs) this.#latestMs = timeMs;
  }

  /** The start of that second. It follows the clock, so that it does not tell a page when other rooms were written. */
  boundMs(readsClock = true): number {
    if (readsClock) this.#nowMs = this.#clock.wallTimeMs();
    return Math.floor(Math.max(this.#latestMs, this.#nowMs) / 1000) * 1000;
  }
}
