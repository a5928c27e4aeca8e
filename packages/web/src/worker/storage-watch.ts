/**
 * Detects that a broker in a browser cannot use its storage any more, for example because the browser has deleted the
 * data. The broker must then stop, so that a new broker can open the storage again. If the storage is only full, the
 * broker keeps running and recovers by itself.
 */
import type { Clock, TimerHandle, Volume, VolumeError } from '@odradek/ports';

export interface StorageWatchOptions {
  readonly volume: Volume;
  readonly clock: Clock;
  /** Called when the broker cannot continue. */
  readonly giveUp: (reason: VolumeError) => void;
}

const CHECK_MS = 1_000;
/**
 * The broker gives up after this many failed reads in a row. A single read may fail because the browser is busy. After
 * the error 'closed' no read can succeed.
 */
const FAILURES_MAX = 3;
/** Any file name works, whether or not the file exists: if the storage is gone, the read fails. */
const NAME = 'lost';

export class StorageWatch {
  readonly #options: StorageWatchOptions;
  #timer: TimerHandle | undefined;
  #failures = 0;
  #isOver = false;

  constructor(options: StorageWatchOptions) {
    this.#options = options;
    this.#wait();
  }

  end(): void {
    this.#isOver = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
  }

  #wait(): void {
    const { clock, volume, giveUp } = this.#options;
    this.#timer = clock.setTimeout(() => {
      volume.readSmall(NAME).then(
        () => {
          this.#failures = 0;
          if (!this.#isOver) this.#wait();
        },
        (error: VolumeError) => {
          if (this.#isOver) return;
          if (error.kind === 'closed' || ++this.#failures >= FAILURES_MAX) giveUp(error);
          else this.#wait();
        },
      );
    }, CHECK_MS);
  }
}
