/**
 * A simulated clock that never waits: `step` jumps to the due time of the next timer and runs that timer. Timers that
 * are due at the same time run in the order in which they were set, so a simulation can be repeated exactly.
 */
import type { Clock, TimerHandle } from '@odradek/ports';

interface Timer {
  readonly dueMs: number;
  readonly order: number;
  readonly callback: () => void;
}

export class SimClock implements Clock {
  nowMs = 0;
  #order = 0;
  readonly #timers = new Set<Timer>();

  wallTimeMs = (): number => 1_700_000_000_000 + this.nowMs;
  monotonicMs = (): number => this.nowMs;

  setTimeout(callback: () => void, delayMs: number): TimerHandle {
    const timer: Timer = {
      dueMs: this.nowMs + Math.max(0, delayMs),
      order: this.#order++,
      callback,
    };
    this.#timers.add(timer);
    return timer;
  }

  clearTimeout(handle: TimerHandle): void {
    this.#timers.delete(handle as Timer);
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.setTimeout(resolve, delayMs));
  }

  /** Runs the next timer if it is due by `untilMs`. Returns false if there is none. */
  step(untilMs: number): boolean {
    let next: Timer | undefined;
    for (const timer of this.#timers) {
      if (next === undefined || timer.dueMs < next.dueMs) next = timer;
      else if (timer.dueMs === next.dueMs && timer.order < next.order) next = timer;
    }
    if (next === undefined || next.dueMs > untilMs) {
      this.nowMs = untilMs;
      return false;
    }
    this.#timers.delete(next);
    this.nowMs = next.dueMs;
    next.callback();
    return true;
  }
}

/**
 * Resolves when everything that needs no timer has finished. There is no real disk or network, so one turn of the event
 * loop is enough.
 */
export const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
