/**
 * Runs asynchronous tasks in named queues. Each queue runs one task at a time, in the order in which the tasks were
 * added. Tasks in different queues run concurrently.
 */
export class TaskQueues {
  readonly #last = new Map<string, Promise<unknown>>();
  readonly #running = new Set<Promise<unknown>>();

  run<T>(name: string, task: () => Promise<T>): Promise<T> {
    const previous = this.#last.get(name);
    const done = this.track(previous === undefined ? task() : previous.then(task, task));
    this.#last.set(name, done);
    const forget = (): void => {
      if (this.#last.get(name) === done) this.#last.delete(name);
    };
    done.then(forget, forget);
    return done;
  }

  /** Whether the queue has a running or waiting task. */
  isBusy(name: string): boolean {
    return this.#last.has(name);
  }

  /** Adds a task that needs no queue, so that `idle` waits for it. */
  track<T>(done: Promise<T>): Promise<T> {
    this.#running.add(done);
    const forget = (): void => void this.#running.delete(done);
    done.then(forget, forget);
    return done;
  }

  /** Resolves when all tasks that were added earlier have succeeded or failed. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#running);
  }
}
