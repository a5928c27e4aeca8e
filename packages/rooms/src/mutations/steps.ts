/**
 * Runs the calls of `tx` in their order, and stops a function that misuses them. It is stopped by a promise that never
 * settles: a loop could catch a rejection, and in a function that nobody awaits a rejection ends the process.
 */
import type { Pace } from './pacing.ts';

const STEPS_MAX = 100_000;
/** Only a loop that awaits nothing gets so far, and only an exception ends that. */
const CALLS_MAX = 10 * STEPS_MAX;
/** Enough microtasks for a result to pass through nested async functions. */
const GRACE_TICKS = 32;

const tooManySteps = (): Error =>
  new Error(`a mutation may take ${STEPS_MAX} steps: does it have an endless loop?`);
const notAwaited = (): Error =>
  new Error('`tx` is in use after the mutation has returned: is an `await` missing?');

async function grace(): Promise<void> {
  for (let tick = 0; tick < GRACE_TICKS; tick++) await undefined;
}

/** `await` calls the `then` of a subclass, which shows whether code waits for a step. */
class Step<T> extends Promise<T> {
  isAwaited = false;

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (onValue) this.isAwaited = true;
    return super.then(onValue, onError);
  }
}

export class Steps {
  readonly #onLateUse: (error: Error) => void;
  readonly #pace: Pace | undefined;
  #state: 'running' | 'returned' | 'done' | 'failed' = 'running';
  #reject!: (error: unknown) => void;
  #last: Promise<void> = Promise.resolve();
  #spent = 0;
  #openCount = 0;
  /** Whether one function, which has not returned, may have made all calls one after the other. */
  #isSequential = true;

  /** `onLateUse` is called at most once, if `tx` is used after `run` has resolved. */
  constructor(onLateUse: (error: Error) => void, pace?: Pace) {
    this.#pace = pace;
    this.#onLateUse = onLateUse;
  }

  /** Resolves when `main` and its steps are done. Rejects at the first failure of a step. `main` must not reject. */
  run<T>(main: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      void main().then(async (result) => {
        this.#isSequential = false;
        if (this.#state === 'running') this.#state = 'returned';
        await this.#last;
        await grace();
        if (this.#state === 'returned') this.#state = 'done';
        resolve(result);
      });
    });
  }

  fail(error: unknown): void {
    this.#state = 'failed';
    this.#reject(error);
  }

  /** For the work within a step. Throws above the budget. */
  spend(steps: number): void {
    if ((this.#spent += steps) > STEPS_MAX) throw tooManySteps();
  }

  add<T>(kind: 'read' | 'write', work: () => Promise<T>): Promise<T> {
    if (++this.#spent > CALLS_MAX) throw tooManySteps();
    if (this.#state === 'done') this.#onLateUse(notAwaited());
    if (this.#state === 'done' || this.#state === 'returned') this.fail(notAwaited());
    if (this.#state === 'running' && this.#spent > STEPS_MAX) this.fail(tooManySteps());
    if (this.#state === 'failed') return new Promise(() => {});
    if (this.#openCount++ > 0) this.#isSequential = false;
    const step: Step<T> = new Step((resolve, reject) => {
      this.#last = this.#last.then(async () => {
        const pause = this.#pace?.(this.#spent);
        if (pause) await pause;
        if (this.#state === 'failed') return;
        try {
          const value = await work();
          this.#openCount--;
          if (this.#state === 'running') resolve(value);
          // Nothing follows from a write for which no code waits, so it is whole.
          else if (kind === 'read' || step.isAwaited) this.fail(notAwaited());
        } catch (error) {
          this.fail(error);
          await grace();
          step.catch(() => {});
          // So that its `finally` blocks run.
          if (this.#isSequential) reject(error);
        }
      });
    });
    return step;
  }
}
