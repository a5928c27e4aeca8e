/** The interface to the clock and the timers of the host (Node or a browser). */

/** Handle of a pending timer. Callers only pass it to `clearTimeout`. */
export type TimerHandle = { readonly __timer?: never } | number | object;

/**
 * Time, provided by the host. Records are stamped with wall time. Wall time may jump, so leases, timeouts and the order
 * of events use `monotonicMs`. `setTimeout` and `clearTimeout` have the signatures that XState expects of an actor
 * system's clock.
 */
export interface Clock {
  /** Milliseconds since 1970-01-01T00:00Z. May jump in either direction. */
  wallTimeMs(): number;
  /** Milliseconds since an arbitrary origin, possibly with a fraction. Never decreases. */
  monotonicMs(): number;
  /**
   * True if the time advances only between events, as on Cloudflare. Such a clock cannot measure how long code has run,
   * so long work has to count its steps to know when to pause.
   */
  readonly isFrozenDuringWork?: boolean;
  /**
   * Calls `callback` once after `delayMs` milliseconds, never from within this call. Delays of more than 24 days must
   * work too: `longTimers` provides them over a host's own timers.
   */
  setTimeout(callback: () => void, delayMs: number): TimerHandle;
  /** Cancels a timer. Does nothing if the timer has fired or was cancelled before. */
  clearTimeout(handle: TimerHandle): void;
}
