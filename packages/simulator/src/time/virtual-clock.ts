/**
 * Implements the clock of a simulated process. Like a real clock, it may show the wrong time, and run too fast or too
 * slowly. The timers of the process run at the same speed as its clock.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { PlannedEvent, Process } from './process.ts';
import type { Scheduler } from './scheduler.ts';

/** 2025-10-09, the wall time at which every simulation starts. */
export const WALL_ORIGIN_MS = 1_760_000_000_000;

/** The shortest delay of a timer in Node. */
const TIMER_MS_MIN = 1;

/** The error of a machine's clock, which all its processes share. */
export interface MachineTime {
  /** How much faster the clock runs: 1e-4 is 0.1 ms a second. */
  readonly drift: number;
  /** A fault may change it at any time. */
  wallOffsetMs: number;
  /** Monotonic time starts at an arbitrary value. */
  readonly monotonicOffsetMs: number;
}

export const EXACT_TIME: MachineTime = { drift: 0, wallOffsetMs: 0, monotonicOffsetMs: 0 };

export class VirtualClock implements Clock {
  readonly #scheduler: Scheduler;
  readonly #process: Process;
  readonly #time: MachineTime;

  constructor(scheduler: Scheduler, process: Process, time: MachineTime = EXACT_TIME) {
    this.#scheduler = scheduler;
    this.#process = process;
    this.#time = time;
  }

  wallTimeMs(): number {
    // Whole milliseconds like Date.now, because records contain this number.
    return Math.floor(
      WALL_ORIGIN_MS + this.#time.wallOffsetMs + this.#scheduler.nowMs * (1 + this.#time.drift),
    );
  }

  monotonicMs(): number {
    return this.#time.monotonicOffsetMs + this.#scheduler.nowMs * (1 + this.#time.drift);
  }

  setTimeout(callback: () => void, delayMs: number): TimerHandle {
    // As in Node, a delay that is too short or not a number becomes one millisecond. So time advances before every
    // timer, even if its caller computes tiny fractions.
    const delay = delayMs > TIMER_MS_MIN ? delayMs : TIMER_MS_MIN;
    // The event of an ended process would only be dropped.
    if (!this.#process.isAlive) return NO_TIMER;
    return this.#scheduler.after(delay / (1 + this.#time.drift), this.#process, 'timer', callback);
  }

  clearTimeout(handle: TimerHandle): void {
    if (handle === undefined || handle === null) return;
    this.#scheduler.cancel(handle as PlannedEvent);
  }
}

const NO_TIMER: PlannedEvent = {
  atMs: 0,
  order: 0,
  process: undefined,
  kind: 'timer',
  run: undefined,
};
