import { backoffMs } from '@odradek/ports';
import type { Clock, Random, TimerHandle } from '@odradek/ports';

const LAST_MS = 1_000;

/** At most one pending call. */
export class Timer {
  readonly #clock: Clock;
  #handle: TimerHandle | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isSet(): boolean {
    return this.#handle !== undefined;
  }

  /** Replaces the pending call. */
  set(delayMs: number, run: () => void): void {
    this.clear();
    this.#handle = this.#clock.setTimeout(() => {
      this.#handle = undefined;
      run();
    }, delayMs);
  }

  /**
   * As `set`, for a timeout. After a page has stood still, its timers can run before the answers that have waited. So the
   * last second has a timer of its own, and a wait that was overslept begins again, once.
   */
  limit(limitMs: number, run: () => void): void {
    const endMs = this.#clock.monotonicMs() + limitMs;
    this.set(limitMs - LAST_MS, () =>
      this.set(this.#clock.monotonicMs() > endMs ? limitMs : LAST_MS, run),
    );
  }

  clear(): void {
    if (this.#handle !== undefined) this.#clock.clearTimeout(this.#handle);
    this.#handle = undefined;
  }
}

const RETRIES = { firstMs: 1_000, maxMs: 30_000, jitter: 1 };

/** The pause before the next attempt. `failures` begins at 0. */
export const retryMs = (random: Random, failures: number): number =>
  backoffMs(RETRIES, failures, random);
