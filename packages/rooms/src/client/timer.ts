import { backoffMs } from '@odradek/ports';
import type { Clock, Random, TimerHandle } from '@odradek/ports';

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

  clear(): void {
    if (this.#handle !== undefined) this.#clock.clearTimeout(this.#handle);
    this.#handle = undefined;
  }
}

const RETRIES = { firstMs: 1_000, maxMs: 30_000, jitter: 1 };

/** The pause before the next attempt. `failures` begins at 0. */
export const retryMs = (random: Random, failures: number): number =>
  backoffMs(RETRIES, failures, random);
