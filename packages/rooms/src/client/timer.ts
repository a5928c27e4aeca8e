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

const BACKOFF_MS = 1_000;
const BACKOFF_MS_MAX = 30_000;

/** Exponential backoff with full jitter. `failures` begins at 0. */
export const backoffMs = (random: Random, failures: number): number =>
  Math.ceil((random.uint32() / 2 ** 32) * Math.min(BACKOFF_MS_MAX, BACKOFF_MS * 2 ** failures));
