/** Decides when a page downloads the code that its start did not need. */
import { backoffMs } from '@odradek/ports';
import type { Clock, TimerHandle } from '@odradek/ports';

export interface IdlePreloadOptions {
  readonly clock: Clock;
  /** Downloads what is missing. */
  load(): Promise<unknown>;
  /** Settles when the work that the application has begun so far is over. */
  whenQuiet?(): Promise<unknown>;
}

declare function requestIdleCallback(run: () => void, options: { timeout: number }): void;

/** An application usually begins its first work within this time. */
const FIRST_WORK_MS = 50;
/** A page that is never quiet or idle must get the code, too. */
const QUIET_WAIT_MS_MAX = 10_000;
const IDLE_WAIT_MS_MAX = 1_000;
const RETRIES = { firstMs: 2_000, maxMs: Infinity };
const RETRIES_MAX = 9;

/**
 * Waits for the application's first work, then for an idle moment, and then loads. After a failure it tries again
 * whenever the browser reports that the network is back, and after growing pauses for about a quarter of an hour.
 */
export class IdlePreload {
  readonly #options: IdlePreloadOptions;
  #timer: TimerHandle | undefined;
  #failures = 0;
  #isOver = false;

  constructor(options: IdlePreloadOptions) {
    this.#options = options;
    this.#after(FIRST_WORK_MS, () => void this.#start());
  }

  close(): void {
    this.#isOver = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    globalThis.removeEventListener('online', this.#attempt);
  }

  async #start(): Promise<void> {
    await new Promise<unknown>((resolve) => {
      this.#after(QUIET_WAIT_MS_MAX, () => resolve(undefined));
      Promise.resolve(this.#options.whenQuiet?.()).then(resolve, resolve);
    });
    // Safari and workers cannot tell when they are idle.
    if ('requestIdleCallback' in globalThis)
      requestIdleCallback(this.#attempt, { timeout: IDLE_WAIT_MS_MAX });
    else this.#attempt();
  }

  readonly #attempt = (): void => {
    if (this.#isOver) return;
    globalThis.addEventListener('online', this.#attempt);
    // A feature that misses its code reports that when it is used.
    this.#options.load().then(
      () => this.close(),
      () => {
        if (this.#failures < RETRIES_MAX)
          this.#after(backoffMs(RETRIES, this.#failures++), this.#attempt);
      },
    );
  };

  #after(delayMs: number, run: () => void): void {
    const { clock } = this.#options;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    if (!this.#isOver) this.#timer = clock.setTimeout(run, delayMs);
  }
}
