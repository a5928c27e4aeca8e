/** Waiting for a change or a time, in a way that leaves no timer behind when the server or a connection ends. */
import { ClientClosed } from '@odradek/client';
import { isThenable, type MaybePromise } from '@odradek/client/maybe-promise';
import { backoffMs, type Clock, type Random } from '@odradek/ports';

/** Wakes those who wait for some state to change. After `close`, waiting rejects with `ClientClosed`. */
export class Changes {
  readonly #clock: Clock;
  #waiters: Set<() => void> | undefined;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Resolves with true when `isDone` holds after a change, and with false after `timeoutMs`. */
  until(isDone: () => boolean, timeoutMs = Infinity): Promise<boolean> {
    if (this.#isClosed) return Promise.reject(closed());
    if (isDone()) return Promise.resolve(true);
    return new Promise((resolve, reject) => {
      const waiters = (this.#waiters ??= new Set());
      const end = (result: boolean): void => {
        if (waiters.delete(check) && waiters.size === 0) this.#waiters = undefined;
        if (timer !== undefined) this.#clock.clearTimeout(timer);
        if (this.#isClosed) reject(closed());
        else resolve(result);
      };
      const check = (): void => {
        if (this.#isClosed || isDone()) end(true);
      };
      const timer =
        timeoutMs === Infinity ? undefined : this.#clock.setTimeout(() => end(false), timeoutMs);
      waiters.add(check);
    });
  }

  async pause(delayMs: number): Promise<void> {
    await this.until(() => false, delayMs);
  }

  notify(): void {
    if (this.#waiters !== undefined) for (const check of this.#waiters) check();
  }

  close(): void {
    this.#isClosed = true;
    this.notify();
  }
}

const closed = (): ClientClosed => new ClientClosed('the room server or the connection is closed');

/** A number from 0 to below 1. */
export const fraction = (random: Random): number => random.uint32() / 2 ** 32;

/** The pause after `failures` failures in a row: from about 100 ms up to `maxMs`. */
export const retryPauseMs = (random: Random, failures: number, maxMs: number): number =>
  backoffMs({ firstMs: 50, maxMs, jitter: 0.25 }, failures, random);

export { isThenable, type MaybePromise };

export class Late extends Error {}

/** Rejects with `Late` after `timeoutMs`. */
export const inTime = <T>(clock: Clock, timeoutMs: number, answer: PromiseLike<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    const late = (): void => reject(new Late(`no answer within ${timeoutMs} ms`));
    const timer = clock.setTimeout(late, timeoutMs);
    void Promise.resolve(answer)
      .then(resolve, reject)
      .finally(() => clock.clearTimeout(timer));
  });

/** Runs `work` one run after the other. A run that has begun may be too old for a caller, so those who come meanwhile share the next. */
export function sharingRuns<T>(work: () => Promise<T>): () => Promise<T> {
  let running: Promise<unknown> = SETTLED;
  let next: Promise<T> | undefined;
  return () => {
    if (next !== undefined) return next;
    next = running.then(() => ((next = undefined), work()));
    running = next.catch(() => {});
    return next;
  };
}

/** `state` spares the caller a closure. */
export const andThen = <T, State, Next>(
  value: MaybePromise<T>,
  state: State,
  next: (state: State, value: T) => MaybePromise<Next>,
): MaybePromise<Next> =>
  value instanceof Promise ? value.then(next.bind(null, state)) : next(state, value);

/** A reaction to it is the cheapest microtask. */
export const SETTLED: Promise<void> = /* @__PURE__ */ Promise.resolve();

/** Runs its work once after the present synchronous code, however often that has requested it. */
export class Later {
  readonly #run: () => void;
  #isDue = false;

  /** `work` must not throw. */
  constructor(work: () => void) {
    this.#run = () => {
      this.#isDue = false;
      work();
    };
  }

  readonly request = (): void => {
    if (this.#isDue) return;
    this.#isDue = true;
    void SETTLED.then(this.#run);
  };
}
