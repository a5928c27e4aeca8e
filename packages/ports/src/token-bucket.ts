/**
 * Limits a rate. The bucket is full at first, and gets `perSecond` tokens each second. It may be overdrawn: new tokens then
 * pay off the debt. Each call names the rate, because a rate can change. Infinity means no limit.
 */
export class TokenBucket {
  readonly #burstMs: number;
  #tokens = Infinity;
  #filledMs = 0;

  /** The bucket holds at most the tokens that it gets in `burstMs`. */
  constructor(burstMs: number) {
    this.#burstMs = burstMs;
  }

  take(tokens: number, perSecond: number, nowMs: number): void {
    const filled = this.#tokens + (perSecond * (nowMs - this.#filledMs)) / 1000;
    this.#tokens =
      perSecond === Infinity ? Infinity : Math.min(this.#capacity(perSecond), filled) - tokens;
    this.#filledMs = nowMs;
  }

  /** How long until so many tokens have come in, even if they are more than it holds. Negative if that time has passed. */
  waitMs(tokens: number, perSecond: number, nowMs: number): number {
    if (this.#tokens === Infinity || perSecond === Infinity) return -Infinity;
    return ((tokens - this.#tokens) * 1000) / perSecond - (nowMs - this.#filledMs);
  }

  #capacity(perSecond: number): number {
    return (perSecond * this.#burstMs) / 1000;
  }
}
