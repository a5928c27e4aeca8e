/**
 * Keeps a producer's pending records from timing out just because the program was suspended, for example while the
 * computer slept or the browser froze the page. Their deadlines are extended when the program resumes. Otherwise the
 * records would fail at once, even if the broker's responses arrived a moment later.
 */
export interface Wait {
  deadlineMs: number;
  isRenewed: boolean;
}

/** Timers of a visible page or an awake process are hardly ever this late. */
const ASLEEP_MS = 5000;

/**
 * Gives all waiting records the whole timeout again, if the first deadline passed at least five seconds ago. The client
 * could not check the deadlines in time, so it was probably asleep.
 *
 * Each record gets more time only once. The timers of hidden pages are always late, so the records of a hidden page
 * would otherwise wait for ever. `waits` must be in the order of their deadlines.
 */
export function renewAfterSleep(waits: readonly Wait[], nowMs: number, timeoutMs: number): void {
  const [first] = waits;
  if (first === undefined || first.isRenewed || nowMs - first.deadlineMs < ASLEEP_MS) return;
  for (const wait of waits) {
    wait.deadlineMs = nowMs + timeoutMs;
    wait.isRenewed = true;
  }
}
