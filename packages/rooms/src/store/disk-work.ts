/** Notes since when the stores of a server have been waiting for their engine. A disk that hangs reports no error. */
import type { Clock } from '@odradek/ports';

export interface DiskDelays {
  /** For how long work has been waiting without any of it ending. */
  readonly silentMs: number;
  /** The age of the oldest write that has not ended. */
  readonly writeMs: number;
}

export class DiskWork {
  readonly #clock: Clock;
  /** The oldest comes first. */
  readonly #running = new Set<{ readonly sinceMs: number; readonly isWrite: boolean }>();
  #silentSinceMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get delays(): DiskDelays {
    const nowMs = this.#clock.monotonicMs();
    const write = [...this.#running].find(({ isWrite }) => isWrite);
    return {
      silentMs: this.#running.size > 0 ? nowMs - this.#silentSinceMs : 0,
      writeMs: nowMs - (write?.sinceMs ?? nowMs),
    };
  }

  /** Returns `work`. */
  note(work: Promise<void>, isWrite = false): Promise<void> {
    const entry = { sinceMs: this.#clock.monotonicMs(), isWrite };
    if (this.#running.size === 0) this.#silentSinceMs = entry.sinceMs;
    this.#running.add(entry);
    const end = (): void => {
      this.#running.delete(entry);
      this.#silentSinceMs = this.#clock.monotonicMs();
    };
    void work.then(end, end);
    return work;
  }
}
