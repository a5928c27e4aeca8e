import type { Clock, Random } from '@odradek/ports';
import { Timer, retryMs } from '../timer.ts';

export interface ChoreHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly onProblem: () => void;
  /** A run has met a full quota. */
  readonly onFull?: () => void;
}

/** Work on the storage that runs once at a time, for all who have asked meanwhile, and again after a failure. */
export class Chore {
  /** Why the last run has failed. */
  problem: string | undefined;
  readonly #host: ChoreHost;
  readonly #work: () => Promise<void>;
  readonly #timer: Timer;
  #running: Promise<void> | undefined;
  #failures = 0;
  #isDue = false;
  #isClosed = false;

  constructor(host: ChoreHost, work: () => Promise<void>) {
    this.#host = host;
    this.#work = work;
    this.#timer = new Timer(host.clock);
  }

  request(): void {
    this.#isDue = true;
    if (!this.#timer.isSet && !this.#isClosed) this.#running ??= this.#run();
  }

  /** Runs the work without a pause, and rejects if it fails. */
  async finish(): Promise<void> {
    this.#timer.clear();
    this.request();
    await this.#running;
    if (this.problem !== undefined) throw new Error(this.problem);
  }

  /** Resolves when the work that is due is done, or has failed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.clear();
    await this.#running;
  }

  async #run(): Promise<void> {
    await undefined;
    const before = this.problem;
    try {
      while (this.#isDue) {
        this.#isDue = false;
        await this.#work();
      }
      [this.problem, this.#failures] = [undefined, 0];
    } catch (error) {
      // A browser's QuotaExceededError may have only its name.
      this.problem = String(error);
      if (!this.#isClosed)
        this.#timer.set(retryMs(this.#host.random, this.#failures++), () => this.request());
      if (this.problem.includes('QuotaExceeded')) this.#host.onFull?.();
    }
    this.#running = undefined;
    if (this.problem !== before) this.#host.onProblem();
  }
}
