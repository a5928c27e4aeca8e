import { setImmediate } from 'node:timers/promises';

/** Work that can pause wherever it yields. */
export type Steps<Result = void> = Generator<void, Result, void>;

const SLICE_MS = 0.5;
const SLICE_MS_MAX = 20;

/** Lets the event loop run between slices. If its turns are long, the slices grow, so the work gets a third of the time. */
export async function inSlices(steps: Steps): Promise<void> {
  for (let endMs = performance.now() + SLICE_MS; !steps.next().done;) {
    const pausedMs = performance.now();
    if (pausedMs < endMs) continue;
    await setImmediate();
    const nowMs = performance.now();
    endMs = nowMs + Math.min(SLICE_MS_MAX, Math.max(SLICE_MS, (nowMs - pausedMs) / 2));
  }
}
