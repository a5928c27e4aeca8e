/**
 * Runs tasks one after the other. A share group has a delivery state for each partition that it reads. The tasks that
 * create and delete these states must not overlap. Otherwise a state that was just created could be deleted.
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
