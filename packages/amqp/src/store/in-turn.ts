/**
 * Runs tasks one after the other if they have the same key. For example, two tasks that declare the same queue never
 * overlap.
 */
export class InTurn {
  readonly #last = new Map<string, Promise<unknown>>();

  run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const result = (this.#last.get(key) ?? Promise.resolve()).then(task);
    const done: Promise<unknown> = result
      .catch(() => {})
      .then(() => this.#last.get(key) === done && this.#last.delete(key));
    this.#last.set(key, done);
    return result;
  }
}
