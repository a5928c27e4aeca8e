import { setImmediate, setTimeout } from 'node:timers/promises';

/** Work that can pause wherever it yields. */
export type Steps<Result = void> = Generator<void, Result, void>;

const SLICE_MS = 0.5;
const SLICE_MS_MAX = 20;
const PAUSE_MS = 3;

/**
 * Lets the event loop run between slices. With time to spare it pauses, because a busy core delays every delivery. Otherwise
 * the slices grow with the loop's turns, so that the work gets a third of the time.
 */
export async function inSlices(steps: Steps, hasTime?: () => boolean): Promise<void> {
  for (let endMs = performance.now() + SLICE_MS; !steps.next().done;) {
    const pausedMs = performance.now();
    if (pausedMs < endMs) continue;
    if (hasTime?.()) {
      await setTimeout(PAUSE_MS);
      endMs = performance.now() + SLICE_MS;
      continue;
    }
    await setImmediate();
    const nowMs = performance.now();
    endMs = nowMs + Math.min(SLICE_MS_MAX, Math.max(SLICE_MS, (nowMs - pausedMs) / 2));
  }
}
