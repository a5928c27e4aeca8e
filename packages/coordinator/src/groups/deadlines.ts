/**
 * Tracks the timeouts of many group members, such as their session timeouts, with a single timer that is set for the
 * earliest deadline. This makes heartbeats cheap: a heartbeat postpones its member's deadline without resetting the
 * timer.
 */
import type { Clock } from '@odradek/ports';
import { STANDSTILL_MS } from './config.ts';
import { TIMER_DELAY_MS_MAX } from '../shards/timer-delay.ts';

interface Deadline {
  atMs: number;
  readonly lengthMs: number;
  isExtended: boolean;
}

export class Deadlines {
  readonly #clock: Clock;
  readonly #onPassed: (keys: readonly string[]) => void;
  readonly #deadlines = new Map<string, Deadline>();
  #timer: ReturnType<Clock['setTimeout']> | undefined;
  #earliestMs = Infinity;
  /** When the timer should fire. This is `#earliestMs`, limited by the maximum timer delay. */
  #dueMs = 0;

  /** `onPassed` gets the keys whose deadline has passed. They are already removed. */
  constructor(clock: Clock, onPassed: (keys: readonly string[]) => void) {
    this.#clock = clock;
    this.#onPassed = onPassed;
  }

  get size(): number {
    return this.#deadlines.size;
  }

  has(key: string): boolean {
    return this.#deadlines.has(key);
  }

  /** Sets the deadline of this key, or moves it. */
  set(key: string, lengthMs: number): void {
    const atMs = this.#clock.monotonicMs() + lengthMs;
    const known = this.#deadlines.get(key);
    if (known?.lengthMs === lengthMs) {
      known.atMs = atMs;
      known.isExtended = false;
    } else this.#deadlines.set(key, { atMs, lengthMs, isExtended: false });
    if (atMs < this.#earliestMs) this.#wakeBy(atMs);
  }

  delete(key: string): void {
    this.#deadlines.delete(key);
  }

  clear(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#earliestMs = Infinity;
    this.#deadlines.clear();
  }

  #wakeBy(atMs: number): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    const nowMs = this.#clock.monotonicMs();
    const delayMs = Math.min(Math.max(atMs - nowMs, 0), TIMER_DELAY_MS_MAX);
    this.#earliestMs = atMs;
    this.#dueMs = nowMs + delayMs;
    this.#timer = this.#clock.setTimeout(() => this.#wake(), delayMs);
  }

  /**
   * Reports the deadlines that have passed. Usually there are none, because a heartbeat has moved the earliest
   * deadline.
   *
   * If the process was suspended (a sleeping computer, a frozen tab), all deadlines are extended once. Heartbeats may
   * have arrived in time, but the process reads them only after its timers have run.
   */
  #wake(): void {
    this.#timer = undefined;
    this.#earliestMs = Infinity;
    const nowMs = this.#clock.monotonicMs();
    const wasSuspended = nowMs - this.#dueMs > STANDSTILL_MS;
    const passed: string[] = [];
    let earliestMs = Infinity;
    for (const [key, deadline] of this.#deadlines) {
      // Without the limit to one extension, members that are gone would never expire in a process whose timers are
      // always late (a hidden page).
      if (wasSuspended && !deadline.isExtended) {
        deadline.isExtended = true;
        deadline.atMs = Math.max(deadline.atMs, nowMs + deadline.lengthMs);
      }
      if (deadline.atMs > nowMs) earliestMs = Math.min(earliestMs, deadline.atMs);
      else passed.push(key);
    }
    for (const key of passed) this.#deadlines.delete(key);
    if (earliestMs < Infinity) this.#wakeBy(earliestMs);
    if (passed.length > 0) this.#onPassed(passed);
  }
}
