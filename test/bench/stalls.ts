/** Measures for how long the event loop of this process is held up. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';

/** The monitor sees a stall only between two of its ticks. */
const TICKS_MS = 5;

/** Returns a function that ends the measurement, and returns the longest stall in milliseconds. */
export async function watchStalls(): Promise<() => Promise<number>> {
  const delays = monitorEventLoopDelay({ resolution: 1 });
  delays.enable();
  await sleep(TICKS_MS);
  return async () => {
    await sleep(TICKS_MS);
    delays.disable();
    return delays.max / 1e6;
  };
}
