/** Enough microtasks for a result to pass through nested async functions. */
const GRACE_TICKS = 32;

/** Lets the functions that are about to return do so. */
export async function grace(): Promise<void> {
  for (let tick = 0; tick < GRACE_TICKS; tick++) await undefined;
}
