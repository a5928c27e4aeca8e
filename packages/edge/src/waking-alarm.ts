/** The object's alarm during one waking. Each change of it is billed as a row, so it changes only if it has to. */
import type { Clock, Logger } from '@odradek/ports';
import { isStorageFull } from '@odradek/storage/durable-object';
import type { ObjectState } from './runtime.ts';

/** After a write, the alarm is this far ahead. So after a crash the object wakes again, and finds what is due. */
export const WATCHDOG_MS = 30_000;

export class WakingAlarm {
  readonly #storage: ObjectState['storage'];
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #onFailure: (error: unknown) => void;
  #hasWritten = false;
  #hasStarted = false;
  #hasWarned = false;

  constructor(
    storage: ObjectState['storage'],
    clock: Clock,
    logger: Logger,
    onFailure: (error: unknown) => void,
  ) {
    this.#storage = storage;
    this.#clock = clock;
    this.#logger = logger;
    this.#onFailure = onFailure;
  }

  /**
   * Until the first write, the alarm of the last sleep is still right. Cloudflare stores the watchdog together with a
   * write of the same turn, so this does not wait.
   */
  beforeWrite(): void {
    if (this.#hasWritten) return;
    this.#hasWritten = true;
    if (this.#hasStarted) this.#setWatchdog().catch(this.#onFailure);
  }

  /** A start that fails before this call leaves the alarm as it is. */
  async started(): Promise<void> {
    this.#hasStarted = true;
    if (this.#hasWritten) await this.#setWatchdog();
  }

  /** With Infinity the object sleeps without an alarm. */
  async sleepUntil(dueMs: number): Promise<void> {
    const atMs = Math.ceil(dueMs);
    if (atMs === ((await this.#storage.getAlarm()) ?? Infinity)) return;
    await (atMs === Infinity ? this.#storage.deleteAlarm() : this.#storage.setAlarm(atMs));
  }

  /** A full database refuses the write as well as the alarm. Readers go on, and the next write tries again. */
  async #setWatchdog(): Promise<void> {
    try {
      await this.#storage.setAlarm(this.#clock.wallTimeMs() + WATCHDOG_MS);
    } catch (error) {
      if (!isStorageFull(error)) throw error;
      if (!this.#hasWarned)
        this.#logger.error("the object's storage is full: it can only be read", { error });
      this.#hasWarned = true;
      this.#hasWritten = false;
    }
  }
}
