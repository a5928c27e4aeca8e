/**
 * Throttles the replication traffic of a reassignment (KIP-73). The limits are `leader.replication.throttled.rate` and
 * `follower.replication.throttled.rate`, in bytes per second.
 *
 * Each limit is enforced by a token bucket that holds up to one second's worth of bytes. A large fetch response may
 * overdraw the bucket. The next fetch then waits until the bucket's level is above zero again.
 */
import type { Clock } from '@odradek/ports';
import { TokenBucket } from '@odradek/ports/token-bucket';

const BURST_MS = 1000;

export class ReplicationQuota {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #bucket = new TokenBucket(BURST_MS);
  #bytesPerSecond: number;

  /** `bytesPerSecond` is Infinity without a limit. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  set bytesPerSecond(bytesPerSecond: number) {
    // The time until now counts at the old rate.
    this.take(0);
    this.#bytesPerSecond = bytesPerSecond;
  }

  take(bytes: number): void {
    this.#bucket.take(bytes, this.#bytesPerSecond, this.#clock.monotonicMs());
  }

  /** 0 if bytes may be sent now. */
  waitMs(): number {
    if (this.#bytesPerSecond <= 0) return Infinity;
    const waitMs = this.#bucket.waitMs(0, this.#bytesPerSecond, this.#clock.monotonicMs());
    return waitMs < 0 ? 0 : Math.max(1, Math.ceil(waitMs));
  }
}
