/** Steps on rows that are in memory are microtasks, so without pauses a long mutation would hold up the whole server. */
import type { Clock } from '@odradek/ports';

const SLICE_MS = 10;
/** A short mutation never pauses. */
const FREE_STEPS = 256;

/** Returns a promise if the next step has to wait. */
export type Pace = (spentSteps: number) => Promise<void> | undefined;

/**
 * Pauses only in the first half of the timeout. A run that times out is repeated, so on a slow machine an endless loop
 * would otherwise never reach the end of its steps.
 */
export function pacing(clock: Clock, timeoutMs: number): Pace {
  let resumedMs = clock.monotonicMs();
  const endMs = resumedMs + timeoutMs / 2;
  return (spentSteps) => {
    if (spentSteps < FREE_STEPS) return undefined;
    const nowMs = clock.monotonicMs();
    if (nowMs - resumedMs < SLICE_MS || nowMs > endMs) return undefined;
    return new Promise((resolve) => {
      clock.setTimeout(() => {
        resumedMs = clock.monotonicMs();
        resolve();
      }, 0);
    });
  };
}
