/**
 * A semaphore that limits how many tasks run at the same time. Waiting tasks start in the order in which they were
 * passed to `run`.
 *
 * The broker's file storage uses the semaphore for operations that briefly open a file or a folder. Thousands of these
 * may be requested at once, so without a limit the process could run out of file descriptors.
 */
export class Semaphore {
  readonly #runningMax: number;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(runningMax: number) {
    this.#runningMax = Math.max(1, runningMax);
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#running < this.#runningMax) this.#running += 1;
    // A waiting task takes the place of the task that has resumed it, so `#running` does not change.
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }
}
