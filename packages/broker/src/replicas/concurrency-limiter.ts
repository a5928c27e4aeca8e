/**
 * Limits how many logs are opened or removed at the same time. A topic may have thousands of logs, and each operation
 * in progress needs memory.
 */
import type { Clock } from '@odradek/ports';

/** More concurrent operations take memory and gain nothing on one disk. */
const AT_ONCE_MAX = 64;
/**
 * After this many operations in a row, the limiter yields to the event loop. This matters for logs that are stored in
 * memory: their operations never wait for a disk, so thousands of them would block the event loop.
 */
const IN_A_ROW_MAX = 256;

export class ConcurrencyLimiter {
  readonly #clock: Clock;
  /** Functions that start the waiting operations. Those before `#next` have started. */
  #queue: (() => void)[] = [];
  #next = 0;
  #count = 0;
  #inARow = 0;
  #isPaused = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#queue.push(() => void this.#run(work).then(resolve, reject));
      this.#startWaiting();
    });
  }

  async #run<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } finally {
      this.#count -= 1;
      if (this.#next === this.#queue.length) this.#inARow = 0;
      else this.#startWaiting();
    }
  }

  #startWaiting(): void {
    while (this.#next < this.#queue.length && this.#count < AT_ONCE_MAX && !this.#isPaused) {
      if (this.#inARow >= IN_A_ROW_MAX) return this.#pause();
      const start = this.#queue[this.#next++]!;
      if (this.#next * 2 >= this.#queue.length) {
        this.#queue = this.#queue.slice(this.#next);
        this.#next = 0;
      }
      this.#count += 1;
      this.#inARow += 1;
      start();
    }
  }

  #pause(): void {
    this.#isPaused = true;
    this.#clock.setTimeout(() => {
      this.#isPaused = false;
      this.#inARow = 0;
      this.#startWaiting();
    }, 0);
  }
}
