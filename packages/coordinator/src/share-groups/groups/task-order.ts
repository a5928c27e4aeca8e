/**
 * Runs asynchronous tasks one at a time. A share group has a delivery state for each partition that it reads, and uses
 * `TaskOrder` to create and delete those states in order. Otherwise a deletion could overlap with a creation and remove
 * the state that was just created.
 */
export class TaskOrder {
  #last: Promise<unknown> = Promise.resolve();
  #count = 0;

  get isIdle(): boolean {
    return this.#count === 0;
  }

  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    this.#count += 1;
    const result = this.#last.then(task);
    this.#last = result.catch(() => {});
    try {
      return await result;
    } finally {
      this.#count -= 1;
    }
  }
}
