/** Larger files are streamed by default, and have queues of their own, so that no photo waits for a video. */
export const SMALL_BYTES_MAX: number = 16 * 2 ** 20;

/** Runs the work of each queue in order, one at a time. */
export class Turns {
  readonly #last = new Map<string, Promise<unknown>>();

  take<T>(queue: string, work: () => Promise<T>): Promise<T> {
    const result = Promise.resolve(this.#last.get(queue)).then(work);
    const ignore = (): void => {};
    this.#last.set(queue, result.then(ignore, ignore));
    return result;
  }
}
