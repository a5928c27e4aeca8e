/**
 * Measures a rate, such as the bytes per second of a client, over the most recent time windows. Also calculates how
 * long a client that exceeds a quota has to wait.
 */

export interface Windows {
  /** How many windows are kept. The last one is incomplete. */
  readonly count: number;
  readonly sizeMs: number;
}

/** The throttle time in a response has 32 bits. */
export const WAIT_MS_MAX = 2 ** 31 - 1;

interface Window {
  readonly startMs: number;
  lastMs: number;
  sum: number;
}

/**
 * The rate of a value over the most recent windows, as Kafka's class Rate measures it. A window begins with the first
 * value after the end of the previous window. The rate always covers at least the time of all windows but one, so a
 * burst after a pause does not count as a high rate.
 */
export class WindowedRate {
  readonly #windows: Windows;
  /** Oldest first. */
  #kept: Window[] = [];

  constructor(windows: Windows) {
    this.#windows = windows;
  }

  /** Whether nothing was recorded in the most recent windows. */
  isIdle(nowMs: number): boolean {
    this.#forgetOld(nowMs);
    return this.#kept.every((it) => it.sum === 0);
  }

  /** A negative value takes an earlier one back. */
  record(value: number, nowMs: number): void {
    this.#forgetOld(nowMs);
    let current = this.#kept.at(-1);
    if (current === undefined || nowMs - current.startMs >= this.#windows.sizeMs) {
      current = { startMs: nowMs, lastMs: nowMs, sum: 0 };
      this.#kept.push(current);
    }
    current.sum += value;
    current.lastMs = nowMs;
  }

  /** Milliseconds without new values until the rate has fallen to `limit`, which is a value per second. */
  excessMs(limit: number, nowMs: number): number {
    const spanMs = this.#spanMs(nowMs);
    let sum = 0;
    for (const it of this.#kept) sum += it.sum;
    const rate = (sum * 1000) / spanMs;
    if (rate <= limit) return 0;
    return Math.min(WAIT_MS_MAX, Math.round(((rate - limit) / limit) * spanMs));
  }

  #spanMs(nowMs: number): number {
    this.#forgetOld(nowMs);
    const { count, sizeMs } = this.#windows;
    const elapsedMs = nowMs - (this.#kept[0]?.startMs ?? nowMs);
    const missing = Math.max(0, count - 1 - Math.floor(elapsedMs / sizeMs));
    return Math.max(1, elapsedMs + missing * sizeMs);
  }

  #forgetOld(nowMs: number): void {
    const { count, sizeMs } = this.#windows;
    while (this.#kept.length > 0 && nowMs - this.#kept[0]!.lastMs >= count * sizeMs)
      this.#kept.shift();
  }
}
