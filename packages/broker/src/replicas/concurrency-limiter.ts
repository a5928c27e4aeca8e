/**
 * Limits how many logs are opened or removed at the same time. A topic may have thousands of logs, and each operation
 * in progress needs memory. After many operations in a row, the limiter also pauses, so that the event loop can do
 * other work. The pause is necessary if the logs are stored in memory and not on a disk. Operations in memory never
 * wait, so thousands of them would block the event loop.
 */
import type { Clock } from '@odradek/ports';

/** More concurrent operations take memory and gain nothing on one disk. */
const AT_ONCE_MAX = 64;
const IN_A_ROW_MAX = 256;

export class ConcurrencyLimiter {
  readonly #clock: Clock;
  readonly #queue: (() => void)[] = [];
  #count = 0;
  #inARow = 0;
  #pause: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    while (this.#count >= AT_ONCE_MAX) {
      await new Promise<void>((resolve) => this.#queue.push(resolve));
    }
    this.#count += 1;
    this.#inARow += 1;
    try {
      if (this.#inARow > IN_A_ROW_MAX) await (this.#pause ??= this.#yield());
      return await work();
    } finally {
      this.#count -= 1;
      const next = this.#queue.shift();
      if (next === undefined) this.#inARow = 0;
      else next();
    }
  }

  async #yield(): Promise<void> {
    await new Promise<void>((resolve) => this.#clock.setTimeout(resolve, 0));
    this.#inARow = 0;
    this.#pause = undefined;
  }
}
