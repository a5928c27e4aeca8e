/**
 * The heartbeats of all pages. Those that are due at about the same time share a timer, because waking the process
 * costs more than a heartbeat.
 */
import type { Clock, TimerHandle } from '@odradek/ports';

/** An alarm rings up to this much early. With more, the heartbeats of one timer would delay records. */
export const ALARM_STEP_MS = 100;

export interface Sleeper {
  /** Belongs to `Alarms`. */
  alarm?: Slot | undefined;
  onAlarm(): void;
}

export interface Slot {
  readonly atMs: number;
  readonly sleepers: Set<Sleeper>;
  readonly timer: TimerHandle;
}

export class Alarms {
  readonly #clock: Clock;
  readonly #slots = new Map<number, Slot>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Replaces the sleeper's alarm. */
  set(sleeper: Sleeper, delayMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const dueMs = nowMs + delayMs;
    const atMs = delayMs > ALARM_STEP_MS ? dueMs - (dueMs % ALARM_STEP_MS) : dueMs;
    if (sleeper.alarm?.atMs === atMs) return;
    this.clear(sleeper);
    sleeper.alarm = this.#slots.get(atMs) ?? this.#open(atMs, nowMs);
    sleeper.alarm.sleepers.add(sleeper);
  }

  clear(sleeper: Sleeper): void {
    const slot = sleeper.alarm;
    if (slot === undefined) return;
    sleeper.alarm = undefined;
    slot.sleepers.delete(sleeper);
    if (slot.sleepers.size > 0 || this.#slots.get(slot.atMs) !== slot) return;
    this.#slots.delete(slot.atMs);
    this.#clock.clearTimeout(slot.timer);
  }

  #open(atMs: number, nowMs: number): Slot {
    const sleepers = new Set<Sleeper>();
    const ring = (): void => {
      this.#slots.delete(atMs);
      for (const sleeper of sleepers) {
        this.clear(sleeper);
        sleeper.onAlarm();
      }
    };
    const timer = this.#clock.setTimeout(ring, Math.max(0, Math.ceil(atMs - nowMs)));
    const slot = { atMs, sleepers, timer };
    this.#slots.set(atMs, slot);
    return slot;
  }
}
