/** Steps on rows that are in memory are microtasks, so without pauses a long mutation would hold up the whole server. */
import type { Clock } from '@odradek/ports';

const SLICE_MS = 10;
/** A short mutation never pauses. */
const FREE_STEPS = 256;
/** The length of a slice if the clock cannot measure it. */
const SLICE_STEPS = 512;

/** Returns a promise if the next step has to wait. */
export type Pace = (spentSteps: number) => Promise<void> | undefined;

/**
 * Pauses only in the first half of the timeout. A run that times out is repeated, so on a slow machine an endless loop
 * would otherwise never reach the end of its steps.
 */
export function pacing(clock: Clock, timeoutMs: number): Pace {
  let resumedMs = clock.monotonicMs();
  let resumedSteps = 0;
  const endMs = resumedMs + timeoutMs / 2;
  return (spentSteps) => {
    if (spentSteps < FREE_STEPS) return undefined;
    const nowMs = clock.monotonicMs();
    const isSliceOver = clock.isFrozenDuringWork
      ? spentSteps - resumedSteps >= SLICE_STEPS
      : nowMs - resumedMs >= SLICE_MS;
    if (!isSliceOver || nowMs > endMs) return undefined;
    resumedSteps = spentSteps;
    return new Promise((resolve) => {
      clock.setTimeout(() => {
        resumedMs = clock.monotonicMs();
        resolve();
      }, 0);
    });
  };
}
