/**
 * Throttles log compaction so that it does not delay requests. Also interrupts compaction when a more urgent operation
 * is waiting for the log.
 */
import { CLEANER_READ_BYTES, STEP_MS_MAX } from '../limits.ts';
import { nextTurn } from '../log-state.ts';
import type { LogState } from '../log-state.ts';

/** Thrown to end a compaction early. `compact` then returns the status 'interrupted'. */
export class Interrupted extends Error {}

/**
 * Yields to the event loop after a few milliseconds of work, and limits the bytes per second. If an urgent operation
 * waits, the next call of `step` throws Interrupted.
 */
export class Throttle {
  /** So much is read and worked on at a time. */
  readonly stepBytes: number;
  readonly #log: LogState;
  readonly #bytesPerSecondMax: number;
  #stepStartMs: number;
  readonly #startMs: number;
  #bytes = 0;

  constructor(log: LogState, bytesPerSecondMax: number, stepBytes: number = CLEANER_READ_BYTES) {
    this.stepBytes = stepBytes;
    this.#log = log;
    this.#bytesPerSecondMax = bytesPerSecondMax;
    this.#startMs = log.ports.clock.monotonicMs();
    this.#stepStartMs = this.#startMs;
  }

  assertNotInterrupted(): void {
    const { waitingOperations, phase, writer } = this.#log;
    if (waitingOperations > 0 || phase !== 'open' || writer.failure !== undefined)
      throw new Interrupted(`the compaction of ${this.#log.folder} was interrupted`);
  }

  async step(bytes: number): Promise<void> {
    this.assertNotInterrupted();
    const { clock } = this.#log.ports;
    this.#bytes += bytes;
    const aheadMs =
      (this.#bytes / this.#bytesPerSecondMax) * 1000 - (clock.monotonicMs() - this.#startMs);
    if (aheadMs > STEP_MS_MAX)
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, aheadMs));
    else if (clock.monotonicMs() - this.#stepStartMs < STEP_MS_MAX) return;
    else await nextTurn(clock);
    this.#stepStartMs = clock.monotonicMs();
    this.assertNotInterrupted();
  }
}
