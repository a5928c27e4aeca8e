/** A fake clock for tests. Time stands still until the test calls `advance`. */
import type { Clock, TimerHandle } from '../clock.ts';

interface Timer {
  readonly dueMs: number;
  readonly callback: () => void;
}

export class ManualClock implements Clock {
  #nowMs = 0;
  readonly #timers = new Set<Timer>();

  get pendingTimers(): number {
    return this.#timers.size;
  }

  wallTimeMs(): number {
    return 1_700_000_000_000 + this.#nowMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  /** A timer of 0 ms does not wait for `advance`: it fires in a microtask. */
  setTimeout(callback: () => void, delayMs: number): TimerHandle {
    const timer: Timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    if (delayMs === 0) void Promise.resolve().then(() => this.#fire(timer));
    return timer;
  }

  clearTimeout(handle: TimerHandle): void {
    this.#timers.delete(handle as Timer);
  }

  /**
   * Fires the timers that are due within `byMs`, in the order of their deadlines. Time moves from one deadline to the
   * next, so timers that are set by other timers fire too.
   */
  advance(byMs: number): void {
    const endMs = this.#nowMs + byMs;
    for (let next = this.#next(); next !== undefined && next.dueMs <= endMs; next = this.#next()) {
      this.#nowMs = Math.max(this.#nowMs, next.dueMs);
      this.#fire(next);
    }
    this.#nowMs = endMs;
  }

  /**
   * Simulates a process that does not run for `forMs` (a suspended machine, a frozen tab): timers that are due by then
   * fire late.
   */
  suspend(forMs: number): void {
    this.#nowMs += forMs;
    this.advance(0);
  }

  #fire(timer: Timer): void {
    if (this.#timers.delete(timer)) timer.callback();
  }

  #next(): Timer | undefined {
    return [...this.#timers].sort((a, b) => a.dueMs - b.dueMs)[0];
  }
}
