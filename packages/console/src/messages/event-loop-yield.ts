/** Makes a long task yield to the event loop regularly, so that the page can render and handle input. */

/** The longest time without a pause. */
const WORK_MS_MAX = 12;

/** Lets long work pause regularly: await `due()` in its loop. */
export class EventLoopYield {
  #startedMs = performance.now();

  /** Returns a promise to await if it is time for a pause, otherwise undefined. */
  due(): Promise<void> | undefined {
    if (performance.now() - this.#startedMs < WORK_MS_MAX) return undefined;
    return new Promise((resolve) =>
      setTimeout(() => {
        this.#startedMs = performance.now();
        resolve();
      }),
    );
  }
}
