/**
 * Lets requests wait until the cluster's metadata (a ZooKeeper-like tree) changes, or until this broker has applied the
 * metadata log up to an offset. Each wait has a timeout, and also ends when the client disconnects.
 */
import type { Clock, TimerHandle } from '@odradek/ports';

export interface WaitLimits {
  readonly maxWaitMs: number;
  /** Registers a listener for the end of the client's connection or of the broker. The result removes the listener. */
  readonly onClosed: (listener: () => void) => () => void;
}

interface Waiting {
  readonly condition: () => boolean;
  readonly settle: (condition: boolean) => void;
}

export class TreeWaits {
  readonly #clock: Clock;
  readonly #waitingMax: number;
  readonly #checkMs: number | undefined;
  readonly #waiting = new Set<Waiting>();
  #check: TimerHandle | undefined;

  /**
   * With `checkMs`, the conditions are also checked at this interval, because some become true without a call of
   * `changed`.
   */
  constructor(clock: Clock, waitingMax: number, checkMs?: number) {
    this.#clock = clock;
    this.#waitingMax = waitingMax;
    this.#checkMs = checkMs;
  }

  get count(): number {
    return this.#waiting.size;
  }

  /** Resolves when the condition is true, or when the wait ends. The result is the state of the condition. */
  until(condition: () => boolean, limits: WaitLimits): Promise<boolean> {
    if (condition()) return Promise.resolve(true);
    if (limits.maxWaitMs <= 0 || this.#waiting.size >= this.#waitingMax)
      return Promise.resolve(false);
    return new Promise((resolve) => {
      const settle = (found: boolean): void => {
        if (!this.#waiting.delete(waiting)) return;
        this.#clock.clearTimeout(timer);
        removeCloseListener();
        resolve(found);
      };
      const waiting: Waiting = { condition, settle };
      this.#waiting.add(waiting);
      const timer = this.#clock.setTimeout(() => settle(condition()), limits.maxWaitMs);
      const removeCloseListener = limits.onClosed(() => settle(condition()));
      this.#look();
    });
  }

  changed(): void {
    for (const waiting of [...this.#waiting]) if (waiting.condition()) waiting.settle(true);
  }

  #look(): void {
    if (this.#checkMs === undefined || this.#check !== undefined) return;
    this.#check = this.#clock.setTimeout(() => {
      this.#check = undefined;
      this.changed();
      if (this.#waiting.size > 0) this.#look();
    }, this.#checkMs);
  }
}
