/**
 * A mutex per key: tasks with the same key run one after the other, and tasks with different keys run concurrently. The
 * controller uses topic names as keys, for example. Each change to a topic then sees the result of the previous one,
 * while changes to different topics can share one flush of the metadata log.
 */
export class KeyedMutex {
  readonly #last = new Map<string, Promise<unknown>>();

  /** The number of keys that have a running or waiting task. */
  get size(): number {
    return this.#last.size;
  }

  run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const before = this.#last.get(key);
    const own = before === undefined ? task() : before.then(task, task);
    const forget = (): void => {
      if (this.#last.get(key) === own) this.#last.delete(key);
    };
    this.#last.set(key, own);
    own.then(forget, forget);
    return own;
  }
}
