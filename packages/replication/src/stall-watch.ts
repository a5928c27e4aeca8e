/**
 * Notices that a follower or a mirror makes no progress. A *setback* is a fetch after which the log has not gone on: an
 * error, refused records, or a truncation. Single setbacks are normal, for example after an election. A replica is
 * *stalled* when it has had nothing but setbacks for `STALLED_AFTER_MS`.
 */
import type { Clock } from '@odradek/ports';

export const STALLED_AFTER_MS = 15_000;
/** Without a setback for this time, the replica is idle or no longer fetched. A leader leaves idle partitions out of its responses. */
const FORGOTTEN_AFTER_MS = 60_000;

interface Setbacks {
  readonly clock: Clock;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly lastReason: string;
}

export class StallWatch {
  #setbacks: Setbacks | undefined;

  /** Why the replica is stalled. Undefined if it is not. */
  get reason(): string | undefined {
    const setbacks = this.#recent();
    if (setbacks === undefined) return undefined;
    return setbacks.lastMs - setbacks.firstMs >= STALLED_AFTER_MS ? setbacks.lastReason : undefined;
  }

  /** Returns true if the replica has become stalled with this setback. */
  noteSetback(reason: string, clock: Clock): boolean {
    const wasStalled = this.reason !== undefined;
    const nowMs = clock.monotonicMs();
    const firstMs = this.#recent()?.firstMs ?? nowMs;
    this.#setbacks = { clock, firstMs, lastMs: nowMs, lastReason: reason };
    return !wasStalled && this.reason !== undefined;
  }

  /** Returns true if the replica was stalled. */
  clear(): boolean {
    const wasStalled = this.reason !== undefined;
    this.#setbacks = undefined;
    return wasStalled;
  }

  #recent(): Setbacks | undefined {
    const setbacks = this.#setbacks;
    if (setbacks === undefined) return undefined;
    const silentMs = setbacks.clock.monotonicMs() - setbacks.lastMs;
    return silentMs > FORGOTTEN_AFTER_MS ? undefined : setbacks;
  }
}
