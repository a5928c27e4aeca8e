/**
 * Decides whether a durable write to the journal blocks the event loop, or goes to the thread pool. On a fast disk the
 * way to the pool and back costs about half as much CPU time as the write. Blocking harms only other work that is ready,
 * so the loop blocks for no longer than it has lately been idle.
 */
import type { performance as inNode } from 'node:perf_hooks';

/** A disk that takes longer on average gets its writes from the pool. */
const USUAL_MS_MAX = 1;
/** Of the latest write in that average. */
const WEIGHT = 1 / 16;
/** After a longer write, the pool gets all writes for `PAUSE_FACTOR` times as long. So stalls take at most 1 % of the loop's time. */
const STALL_MS = 20;
const PAUSE_FACTOR = 100;
const PAUSE_MS_MAX = 60_000;
/** A burst after a quiet time goes to the pool after so much, and its writes then share their flushes. */
const SPARE_MS_MAX = 1;

export interface LoopTimes {
  nowMs(): number;
  /** How long the event loop has waited for events so far. */
  idleMs(): number;
}

export const loopTimes: LoopTimes = {
  nowMs: () => performance.now(),
  // A program that also has the types of browsers sees their `performance`.
  idleMs: () => (performance as unknown as typeof inNode).nodeTiming.idleTime,
};

export class IdleWrites {
  readonly #times: LoopTimes;
  #idleMs = 0;
  /** The idle time that blocking writes have not used up. */
  #spareMs = 0;
  #startMs = 0;
  #isBlocking = false;
  /** The first writes have to show that the disk is fast. */
  #usualMs = 2 * USUAL_MS_MAX;
  #notBeforeMs = 0;

  constructor(times: LoopTimes = loopTimes) {
    this.#times = times;
  }

  /** Returns whether the write may block. `end` must follow it, before the next one begins. */
  begin(): boolean {
    const idleMs = this.#times.idleMs();
    this.#spareMs = Math.min(SPARE_MS_MAX, this.#spareMs + idleMs - this.#idleMs);
    this.#idleMs = idleMs;
    this.#startMs = this.#times.nowMs();
    const isDiskFast = this.#usualMs <= USUAL_MS_MAX && this.#startMs >= this.#notBeforeMs;
    return (this.#isBlocking = isDiskFast && this.#spareMs > 0);
  }

  end(): void {
    const endMs = this.#times.nowMs();
    const tookMs = endMs - this.#startMs;
    if (this.#isBlocking) this.#spareMs -= tookMs;
    this.#usualMs += WEIGHT * (tookMs - this.#usualMs);
    if (tookMs > STALL_MS)
      this.#notBeforeMs = Math.max(
        this.#notBeforeMs,
        endMs + Math.min(PAUSE_FACTOR * tookMs, PAUSE_MS_MAX),
      );
  }
}
