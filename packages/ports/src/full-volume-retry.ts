/**
 * Retries writes that must not be lost, such as votes in the metadata quorum. If such a write fails because the disk is
 * full or too many files are open, it is repeated until it succeeds.
 */
import type { Clock, TimerHandle } from './clock.ts';
import { VolumeError } from './volume.ts';

const RETRY_PAUSE_MS = 1_000;

export class FullVolumeRetry {
  readonly #clock: Clock;
  readonly #onFull: (error: VolumeError) => void;
  /** The writes that are waiting, each with the error of its last attempt. */
  readonly #errors = new Map<() => Promise<void>, VolumeError>();
  #isOver = false;
  #pause: { readonly timer: TimerHandle; readonly end: () => void } | undefined;

  /** `onFull` is called when a write starts to wait while no other write is waiting. */
  constructor(clock: Clock, onFull: (error: VolumeError) => void) {
    this.#clock = clock;
    this.#onFull = onFull;
  }

  /** The reason why writes are waiting. Undefined if no write is waiting. */
  get error(): VolumeError | undefined {
    return [...this.#errors.values()][0];
  }

  /**
   * Runs `work` until it no longer fails with VolumeError 'full'. Before each further attempt, `undo` removes what the
   * failed attempt has left behind. Rejects when an attempt fails with another error, or fails after `stop`. If an
   * earlier attempt failed with 'full', the rejection is that error.
   */
  async run(work: () => Promise<void>, undo?: () => Promise<void>): Promise<void> {
    for (let tries = 0; ; tries++) {
      try {
        if (tries > 0) await undo?.();
        await work();
        this.#errors.delete(work);
        return;
      } catch (error) {
        if (this.#isOver || !(error instanceof VolumeError) || error.kind !== 'full') {
          const fullError = this.#errors.get(work);
          this.#errors.delete(work);
          // The full volume is the cause, so its error explains more than an error that followed from it.
          throw fullError ?? error;
        }
        if (this.#errors.size === 0) this.#onFull(error);
        this.#errors.set(work, error);
      }
      await this.#wait();
    }
  }

  /** Stops the repetition: each waiting write is tried once more, without a pause. */
  stop(): void {
    this.#isOver = true;
    if (this.#pause === undefined) return;
    this.#clock.clearTimeout(this.#pause.timer);
    this.#pause.end();
  }

  /** All waiting writes share one timer. When another write starts to wait, the timer starts again. */
  #wait(): Promise<void> {
    return new Promise((resolve) => {
      const others = this.#pause;
      if (others !== undefined) this.#clock.clearTimeout(others.timer);
      const end = (): void => {
        this.#pause = undefined;
        others?.end();
        resolve();
      };
      this.#pause = { timer: this.#clock.setTimeout(end, RETRY_PAUSE_MS), end };
    });
  }
}
