/**
 * Shares the one thread of a server among its clients. Work is divided into tasks of small steps. While the server has
 * time, a task runs at once. Otherwise the tasks take turns, and the event loop runs between the turns.
 */
import type { Clock } from './clock.ts';

/** Does one step, and returns true if further steps remain. It must not throw. */
export type Task = () => boolean;

/** After this much work of all tasks together, the event loop gets a turn. */
const SLICE_MS = 5;
/** After this much work of one task, the other tasks get a turn. */
const TURN_MS = 2;
/** What a step counts as if the clock cannot measure it. */
const ASSUMED_STEP_MS = 0.5;
/** Other clients need several turns of the event loop for one response, so a pause follows a slice of this length. */
const OVERLONG_SLICE_MS = 40;
const PAUSE_MS_MAX = 100;

export class WorkSlices {
  readonly #clock: Clock;
  /** In the order of their next turns. A timer is set while a task waits. */
  readonly #waiting = new Set<Task>();
  /** Those of the waiting tasks that were passed to `runBrief`. */
  readonly #brief = new Set<Task>();
  #workedMs = 0;
  /** The part of `#workedMs` that brief tasks have added after the slice was overlong. */
  #briefMs = 0;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs the task until it returns false, now or later. A task that waits already keeps its place. */
  run(task: Task): void {
    if (this.#waiting.size === 0 && this.#workedMs < SLICE_MS) this.#giveTurn(task);
    else this.#waiting.add(task);
    this.#schedule();
  }

  /**
   * Like `run`, for a task that is expected to end within one turn, such as the answer to a small request. It does not
   * wait for the pause after an overlong slice. If it did, it could also have to wait for long work that begins during
   * the pause. Such tasks get one slice in each pause, so a wrong expectation delays others by one step at most.
   */
  runBrief(task: Task): void {
    if (this.#mayPass) return this.#pass(task);
    this.run(task);
    if (this.#waiting.has(task)) this.#brief.add(task);
  }

  /** Runs a single step, now or later. */
  step<T>(work: () => T): Promise<T> {
    return new Promise((resolve, reject) =>
      this.run(() => {
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
        return false;
      }),
    );
  }

  get #mayPass(): boolean {
    return this.#workedMs >= OVERLONG_SLICE_MS && this.#briefMs < SLICE_MS;
  }

  #pass(task: Task): void {
    const workedMs = this.#workedMs;
    const briefMs = this.#briefMs;
    this.#remove(task);
    // A task that this one starts must wait, so that turns are not nested without limit.
    this.#briefMs = Infinity;
    this.#giveTurn(task);
    this.#briefMs = briefMs + this.#workedMs - workedMs;
    this.#schedule();
  }

  #remove(task: Task): void {
    this.#waiting.delete(task);
    this.#brief.delete(task);
  }

  #giveTurn(task: Task): void {
    const startMs = this.#clock.monotonicMs();
    const workedMs = this.#workedMs;
    // The more tasks wait, the shorter their turns. So a small task has its turn within about one slice.
    const turnMs = Math.min(TURN_MS, SLICE_MS / this.#waiting.size);
    const stepMsMin = this.#clock.isFrozenDuringWork ? ASSUMED_STEP_MS : 0;
    for (let hasMore = true, steps = 1; hasMore; steps++) {
      hasMore = task();
      const tookMs = Math.max(this.#clock.monotonicMs() - startMs, steps * stepMsMin);
      this.#workedMs = workedMs + tookMs;
      if (hasMore && tookMs >= turnMs) return void this.#waiting.add(task);
    }
  }

  /**
   * A timer takes at least a millisecond, so it is set in the middle of a slice, and is due by its end. Then the thread
   * is not idle between two slices, and occasional short tasks get a new slice before any of them has to wait.
   */
  #schedule(): void {
    if (this.#isScheduled || (this.#waiting.size === 0 && this.#workedMs < SLICE_MS / 2)) return;
    this.#isScheduled = true;
    this.#clock.setTimeout(() => this.#endSlice(), 0);
  }

  #endSlice(): void {
    for (const task of this.#brief) if (this.#mayPass) this.#pass(task);
    if (this.#workedMs < OVERLONG_SLICE_MS || this.#waiting.size === 0) return this.#runSlice();
    this.#clock.setTimeout(() => this.#runSlice(), Math.min(this.#workedMs / 2, PAUSE_MS_MAX));
  }

  #runSlice(): void {
    this.#workedMs = 0;
    this.#briefMs = 0;
    this.#isScheduled = false;
    try {
      // The loop also visits the tasks that are added again.
      for (const task of this.#waiting) {
        if (this.#workedMs >= SLICE_MS) break;
        this.#remove(task);
        this.#giveTurn(task);
        this.#schedule();
      }
    } finally {
      this.#schedule();
    }
  }
}
