/**
 * Measures time on a device whose clocks cannot be trusted. The monotonic clock may stand still while the device
 * sleeps, and the wall clock can be set to any time.
 */
import type { Clock } from '@odradek/ports';

/** The two clocks drift apart by less than this within the times that are measured here. */
const DRIFT_MS = 1_000;

export class Stopwatch {
  readonly #clock: Clock;
  readonly #monotonicMs: number;
  readonly #wallTimeMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#monotonicMs = clock.monotonicMs();
    this.#wallTimeMs = clock.wallTimeMs();
  }

  /** Includes sleep. After the wall clock was set, the result may be too long, but it is not too short. */
  get elapsedMs(): number {
    return Math.max(this.#awakeMs, Math.abs(this.#wallMs));
  }

  /** Whether the device has slept, or the wall clock was set. */
  get hasJumped(): boolean {
    return Math.abs(this.#wallMs - this.#awakeMs) > DRIFT_MS;
  }

  get #awakeMs(): number {
    return this.#clock.monotonicMs() - this.#monotonicMs;
  }

  get #wallMs(): number {
    return this.#clock.wallTimeMs() - this.#wallTimeMs;
  }
}
