/**
 * A partition goes offline when the broker runs out of disk space or file descriptors. `Shortages` periodically tries
 * to write a test file, and reopens the affected partitions once that succeeds.
 */
import {
  backoffMs,
  type Backoff,
  type Clock,
  type Logger,
  type Random,
  type TimerHandle,
  type Volume,
} from '@odradek/ports';
import type { ReplicaKey } from '@odradek/replication';

/** The interval grows if partitions soon fail again. */
const CHECKS: Backoff = { firstMs: 1_000, maxMs: 30_000 };
const CALM_MS = 60_000;
const NAME = 'room';
/** The size of the test file: about two batches of the default maximum size. */
const ROOM_BYTES = 2 * 1024 * 1024;

export interface ShortagesOptions {
  readonly volume: Volume;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The replicas that wait for space or open files. */
  readonly waitingReplicas: () => readonly ReplicaKey[];
  /** Opens the logs of these replicas again. */
  readonly reopen: (replicas: readonly ReplicaKey[]) => Promise<void>;
}

export class Shortages {
  readonly #options: ShortagesOptions;
  #timer: TimerHandle | undefined;
  #reopenings = 0;
  #reopenedAtMs = -Infinity;
  #isStopped = false;

  constructor(options: ShortagesOptions) {
    this.#options = options;
  }

  /** Call this when a replica goes offline because the disk was full or too many files were open. */
  onShortage(): void {
    if (this.#isStopped || this.#timer !== undefined) return;
    const { clock, logger, waitingReplicas } = this.#options;
    if (clock.monotonicMs() - this.#reopenedAtMs > CALM_MS) this.#reopenings = 0;
    const checkMs = backoffMs(CHECKS, this.#reopenings);
    this.#timer = clock.setTimeout(() => {
      void this.#check()
        .catch((error: unknown) => logger.debug('partitions are still offline', { error }))
        .finally(() => {
          this.#timer = undefined;
          if (waitingReplicas().length > 0) this.onShortage();
        });
    }, checkMs);
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
  }

  /**
   * Opens the waiting logs if a file can be written. Rejects if it cannot. Checking the reported free space would not
   * be enough, because that figure ignores disk quotas and the limit on open files.
   */
  async #check(): Promise<void> {
    const { volume, random, clock, waitingReplicas, reopen } = this.#options;
    const waiting = waitingReplicas();
    if (waiting.length === 0) return;
    try {
      // Some disks compress their data, and zeros would take no space.
      await volume.replace(NAME, random.bytes(ROOM_BYTES));
    } finally {
      await volume.remove(NAME);
    }
    if (this.#isStopped) return;
    this.#reopenedAtMs = clock.monotonicMs();
    this.#reopenings += 1;
    await reopen(waiting);
  }
}
