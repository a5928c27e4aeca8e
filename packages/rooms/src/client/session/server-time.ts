/** Tells the time by the server's clock during one connection. The device's own clock may be wrong, and may be changed. */
import type { Clock } from '@odradek/ports';

/** If the welcome has taken longer, it may have been on its way for most of that time. */
const WELCOME_DELAY_MS = 2000;
/** No connection survives a longer sleep. A larger jump of the device's clock is therefore a change of that clock. */
const SLEEP_MS_MAX = 120_000;

/** Call it when the welcome with `nowMs` arrives. `askedAtMs` is the monotonic time of the `hello`. */
export function serverTimeOf(clock: Clock, nowMs: number, askedAtMs: number): () => number {
  const monotonicMs = clock.monotonicMs();
  const wallMs = clock.wallTimeMs();
  const startMs = nowMs + Math.max(0, monotonicMs - askedAtMs - WELCOME_DELAY_MS);
  return () => {
    const elapsedMs = clock.monotonicMs() - monotonicMs;
    // The monotonic clock may stop while the device sleeps.
    const sleptMs = clock.wallTimeMs() - wallMs - elapsedMs;
    return Math.round(startMs + elapsedMs + (sleptMs > 0 && sleptMs < SLEEP_MS_MAX ? sleptMs : 0));
  };
}
