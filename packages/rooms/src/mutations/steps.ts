/**
 * Runs the calls of `tx` in their order, and stops a function that misuses them. It is stopped by a promise that never
 * settles: a loop could catch a rejection, and in a function that nobody awaits a rejection ends the process.
 */
import { grace } from '../refusals/grace.ts';
import type { Pace } from './pacing.ts';

const STEPS_MAX = 100_000;
/** Only a loop that awaits nothing gets so far, and only an exception ends that. */
const CALLS_MAX = 10 * STEPS_MAX;

const tooManySteps = (): Error =>
  new Error(`a mutation may take ${STEPS_MAX} steps: does it have an endless loop?`);
const notAwaited = (): Error =>
  new Error('`tx` is in use after the mutation has returned: is an `await` missing?');
const readNotAwaited = (method: Read): Error =>
  new Error(`the result of \`tx.${method}\` was never awaited: is an \`await\` missing?`);

/** The methods of `tx` that read. */
type Read = 'get' | 'list' | 'query' | 'count';

/** `await` calls the `then` of a subclass, which shows whether code waits for a step. */
class Step<T> extends Promise<T> {
  isAwaited = false;
  /** The step on which `catch` was called to make this promise. To await this one is to await that. */
  #source: Step<unknown> | undefined;

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const next = super.then(onValue, onError) as Step<A | B>;
    const step = this.#source ?? this;
    if (onValue) step.isAwaited = true;
    else next.#source = step;
    return next;
  }
}

export class Steps {
  readonly #onLateUse: (error: Error) => void;
  readonly #pace: Pace | undefined;
  #state: 'running' | 'returned' | 'done' | 'failed' = 'running';
  #reject!: (error: unknown) => void;
  #last: Promise<void> = Promise.resolve();
  /** The reads for which no code was waiting when they were done. */
  readonly #earlyReads: { readonly method: Read; readonly step: Step<unknown> }[] = [];
  #spent = 0;
  #openCount = 0;
  /** Whether one function, which has not returned, may have made all calls one after the other. */
  #isSequential = true;

  /** `onLateUse` is called at most once, if `tx` is used after `run` has resolved. */
  constructor(onLateUse: (error: Error) => void, pace?: Pace) {
    this.#pace = pace;
    this.#onLateUse = onLateUse;
  }

  /** Resolves when `main` and its steps are done. Rejects at the first failure of a step, and if a read was never awaited. `main` must not reject. */
  run<T>(main: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      // V8's stack traces lead from `main` to the caller only if `resolve` itself is the callback (stack-context.ts).
      void main()
        .then((result) => this.#finish(result))
        .then(resolve);
    });
  }

  async #finish<T>(result: T): Promise<T> {
    this.#isSequential = false;
    if (this.#state === 'running') this.#state = 'returned';
    await this.#last;
    await grace();
    const forgotten = this.forgottenRead();
    if (forgotten) this.fail(forgotten);
    if (this.#state === 'returned') this.#state = 'done';
    return result;
  }

  /** Returns an error that names the first read that is done and has not been awaited, if there is one. */
  forgottenRead(): Error | undefined {
    const forgotten = this.#earlyReads.find(({ step }) => !step.isAwaited);
    return forgotten && readNotAwaited(forgotten.method);
  }

  fail(error: unknown): void {
    this.#state = 'failed';
    this.#reject(error);
  }

  /** For the work within a step. Throws above the budget. */
  spend(steps: number): void {
    if ((this.#spent += steps) > STEPS_MAX) throw tooManySteps();
  }

  add<T>(kind: Read | 'write', work: () => Promise<T>): Promise<T> {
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
          if (kind !== 'write' && !step.isAwaited) this.#earlyReads.push({ method: kind, step });
          if (this.#state === 'running') resolve(value);
          // Nothing follows from a write for which no code waits, so it is whole.
          else if (kind !== 'write' || step.isAwaited)
            this.fail(kind === 'write' || step.isAwaited ? notAwaited() : readNotAwaited(kind));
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
