/**
 * After a long pause of the program, this module extends the timeouts of the records that are waiting in a producer.
 * Such a pause occurs when the computer sleeps or the browser freezes the page. Without the extension, records would
 * time out although their responses arrive a moment after the pause.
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
