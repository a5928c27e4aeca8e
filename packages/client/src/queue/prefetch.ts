/**
 * Decides how many messages a member of a share group acquires in advance. Acquired messages are locked, so no other
 * member can process them. A slow member therefore acquires only what it can process right away, while a fast member
 * prefetches so that it does not have to wait for the next message.
 */

/** The member holds the messages that it can process in this time. */
const AHEAD_MS = 200;
/** The weight of the last message in the average. */
const WEIGHT = 1 / 8;

export interface PrefetchPolicy {
  /** A message was processed in this time. */
  processed(durationMs: number): void;
  /** How many messages the member may hold. `max` is the number that keeps all partition leaders busy. */
  limit(max: number): number;
  /**
   * How long a fetch waits for records while the member holds none. The default is `maxWaitMs`. A longer time saves
   * requests if a process has many idle members.
   */
  readonly idleWaitMs?: number;
}

export class Prefetch implements PrefetchPolicy {
  readonly #concurrency: number;
  /** The average time that a message takes; undefined before the first one. */
  #averageMs: number | undefined;

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  processed(durationMs: number): void {
    this.#averageMs =
      this.#averageMs === undefined
        ? durationMs
        : this.#averageMs + (durationMs - this.#averageMs) * WEIGHT;
  }

  limit(max: number): number {
    if (this.#averageMs === undefined) return this.#concurrency;
    const ahead = Math.floor((AHEAD_MS * this.#concurrency) / Math.max(this.#averageMs, 0.001));
    return Math.max(this.#concurrency, Math.min(max, ahead));
  }
}
