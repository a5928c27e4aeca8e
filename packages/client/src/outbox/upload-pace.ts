/**
 * Fits the requests of an outbox's sender to the speed of the uplink. A request that fails is sent again from its first
 * byte, so requests on a slow or unsteady link must be small. A single record cannot be divided, so its request gets
 * the time that its size needs.
 */
import { RequestTimedOut } from '../errors/errors.ts';
import type { PlanLimits } from './plan.ts';

const REQUEST_BYTES_MIN = 8 * 1024;
const REQUEST_BYTES_FIRST = 32 * 1024;
const REQUEST_BYTES_MAX = 768 * 1024;
const BATCH_BYTES_MAX = 128 * 1024;
const BATCH_ENTRIES_MAX = 1000;
/** How long a request should take at most. */
const REQUEST_MS = 5_000;
const GROWTH_MAX = 4;
/** The slowest link for which a request waits, in bytes a millisecond. Timeouts lower it down to the minimum. */
const SLOW_RATE_FIRST = 5;
const SLOW_RATE_MIN = 0.5;

export class UploadPace {
  #requestBytes = REQUEST_BYTES_FIRST;
  #slowRate = SLOW_RATE_FIRST;

  get limits(): PlanLimits {
    const requestBytes = this.#requestBytes;
    const batchBytes = Math.min(BATCH_BYTES_MAX, requestBytes);
    return { batchBytes, requestBytes, batchEntries: BATCH_ENTRIES_MAX };
  }

  /**
   * The time that is added to the timeout of a request. The connection cannot see all progress of an upload, because
   * the buffers of the system and of proxies take a whole request at once.
   */
  uploadMs(bytes: number): number {
    return Math.ceil(bytes / this.#slowRate);
  }

  answered(bytes: number, tookMs: number): void {
    const rate = bytes / Math.max(1, tookMs);
    const before = this.#requestBytes;
    const fitting = Math.min(rate * REQUEST_MS, before * GROWTH_MAX);
    // A small request that is answered in time says nothing against larger ones.
    this.#resize(tookMs > REQUEST_MS ? fitting : Math.max(before, fitting));
    if (rate > 2 * SLOW_RATE_FIRST) this.#slowRate = SLOW_RATE_FIRST;
  }

  unanswered(bytes: number, error: Error): void {
    if (bytes <= REQUEST_BYTES_MIN) return;
    this.#resize(Math.min(bytes, this.#requestBytes) / 2);
    if (error instanceof RequestTimedOut)
      this.#slowRate = Math.max(SLOW_RATE_MIN, this.#slowRate / 2);
  }

  #resize(bytes: number): void {
    this.#requestBytes = Math.floor(
      Math.min(REQUEST_BYTES_MAX, Math.max(REQUEST_BYTES_MIN, bytes)),
    );
  }
}
