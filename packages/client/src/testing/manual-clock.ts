/** A clock for tests. Its time moves only when the test advances it. */
import type { Clock, TimerHandle } from '@odradek/ports';

/**
 * Time passes only when the test calls `advance`, `sleep` or `runUntil`. Timers fire during `advance` and `runUntil`.
 */
export class ManualClock implements Clock {
  readonly #timers = new Map<number, { readonly at: number; readonly callback: () => void }>();
  #now = 0;
  #nextId = 1;

  wallTimeMs(): number {
    return 1_700_000_000_000 + this.#now;
  }
  monotonicMs(): number {
    return this.#now;
  }
  setTimeout(callback: () => void, delayMs: number): TimerHandle {
    const id = this.#nextId++;
    this.#timers.set(id, { at: this.#now + delayMs, callback });
    return id;
  }
  clearTimeout(handle: TimerHandle): void {
    this.#timers.delete(handle as number);
  }
  get pendingTimers(): number {
    return this.#timers.size;
  }

  /** Moves time from deadline to deadline, and lets promises settle in between. */
  async advance(ms: number): Promise<void> {
    const end = this.#now + ms;
    for (;;) {
      await settle();
      const [next] = [...this.#timers]
        .filter(([, { at }]) => at <= end)
        .sort(([, a], [, b]) => a.at - b.at);
      if (next === undefined) break;
      const [id, { at, callback }] = next;
      this.#timers.delete(id);
      this.#now = Math.max(this.#now, at);
      callback();
    }
    this.#now = end;
    await settle();
  }

  /** Simulates a computer that sleeps: timers that become due run with the next `advance`. */
  sleep(ms: number): void {
    this.#now += ms;
  }

  /** Advances time until the promise settles. */
  async runUntil<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const watch = promise.finally(() => {
      isSettled = true;
    });
    watch.catch(() => {});
    for (let step = 0; step < 10_000 && !isSettled; step += 1) {
      await settle();
      if (!isSettled) await this.advance(50);
    }
    return promise;
  }
}

/** Lets the promises of one request and its response settle. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 30; turn += 1) await Promise.resolve();
}
