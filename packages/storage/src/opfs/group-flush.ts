/**
 * Group commit for a broker's files in the browser's origin private file system (OPFS). To sync a file, the broker has
 * to flush it, which blocks the worker in which the broker runs. This module therefore collects sync requests and
 * serves them together, so that each flush covers many appends.
 */
import type { VolumeError } from '@odradek/ports';

export interface Flushable {
  flushNow(): void;
  /** Makes the file reject all later writes. Returns the error for the callers that wait for the sync. */
  syncFailed(error: unknown): VolumeError;
}

/**
 * Appends are synchronous, so a caller may never return to the event loop. After this many appends, the waiting sync
 * requests are therefore handled immediately.
 */
const APPENDS_MAX = 64;

interface SyncRequest {
  readonly file: Flushable;
  resolve(): void;
  reject(error: VolumeError): void;
}

export class GroupFlush {
  readonly #flushCatalog: () => void;
  readonly #confirmOwner: () => void;
  readonly #channel = new MessageChannel();
  #waiting: SyncRequest[] = [];
  #isScheduled = false;
  #appends = 0;

  /**
   * `flushCatalog` is called before each file is flushed. `confirmOwner` is called after all flushes. If `confirmOwner`
   * throws, all syncs fail.
   */
  constructor(flushCatalog: () => void, confirmOwner: () => void) {
    this.#flushCatalog = flushCatalog;
    this.#confirmOwner = confirmOwner;
    this.#channel.port1.onmessage = () => {
      this.#isScheduled = false;
      this.runNow();
    };
  }

  /**
   * Schedules a flush by posting a message to this same worker. The worker handles all earlier messages first, so the
   * flush also covers the appends that they cause. A timer is not used, because it could delay the flush by four
   * milliseconds.
   */
  request(file: Flushable): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ file, resolve, reject });
      if (this.#isScheduled) return;
      this.#isScheduled = true;
      this.#channel.port2.postMessage(undefined);
    });
  }

  /** Must be called after each append. */
  appended(): void {
    if (this.#waiting.length > 0 && ++this.#appends >= APPENDS_MAX) this.runNow();
  }

  runNow(): void {
    const requests = this.#waiting;
    if (requests.length === 0) return;
    this.#waiting = [];
    this.#appends = 0;
    const failures = new Map<Flushable, VolumeError>();
    for (const { file } of requests) {
      if (failures.has(file)) continue;
      try {
        this.#flushCatalog();
        file.flushNow();
      } catch (error) {
        failures.set(file, file.syncFailed(error));
      }
    }
    let lostOwnership: VolumeError | undefined;
    try {
      this.#confirmOwner();
    } catch (error) {
      lostOwnership = error as VolumeError;
    }
    for (const { file, resolve, reject } of requests) {
      const failure = lostOwnership ?? failures.get(file);
      if (failure === undefined) resolve();
      else reject(failure);
    }
  }

  /** Rejects the waiting requests with `error`, if given. No more requests are allowed. */
  end(error?: VolumeError): void {
    this.#channel.port1.close();
    for (const { reject } of this.#waiting.splice(0)) if (error !== undefined) reject(error);
  }
}
