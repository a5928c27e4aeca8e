/**
 * The token bucket that limits how fast a client can create and delete partitions (KIP-599). Each partition costs one
 * token, and the client's quota is the refill rate in tokens per second. A request may overdraw the bucket. The client
 * then has to wait until new tokens have paid off the debt.
 */
import { WAIT_MS_MAX, type Windows } from '../../quotas/windowed-rate.ts';

export class TokenBucket {
  /** The bucket holds at most the tokens that are added in this time, as in Kafka's class TokenBucket. */
  readonly #burstMs: number;
  #tokens = Infinity;
  #filledMs = 0;

  constructor({ count, sizeMs }: Windows) {
    this.#burstMs = count * sizeMs;
  }

  /** Milliseconds until the debt is paid. 0 without a debt. `limit` is the number of new tokens per second. */
  debtMs(limit: number, nowMs: number): number {
    this.#fill(limit, nowMs);
    if (this.#tokens >= 0) return 0;
    return Math.min(WAIT_MS_MAX, Math.round((-this.#tokens / limit) * 1000));
  }

  take(tokens: number, limit: number, nowMs: number): void {
    this.#fill(limit, nowMs);
    this.#tokens -= tokens;
  }

  #fill(limit: number, nowMs: number): void {
    const fresh = (limit * (nowMs - this.#filledMs)) / 1000;
    this.#tokens = Math.min((limit * this.#burstMs) / 1000, this.#tokens + fresh);
    this.#filledMs = nowMs;
  }
}
