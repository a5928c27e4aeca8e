/** Lets a test wait for a condition to become true. */

/** The default timeout. It is long enough for a busy machine. */
export const WAIT_MS_MAX = 120_000;
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 100;

/**
 * Waits until a condition is true. It checks the condition again and again, with growing pauses, because each check of
 * a page or a broker costs processor time. The error after the timeout contains the source code of the condition.
 */
export const until = async (
  holds: () => boolean | Promise<boolean>,
  timeoutMs = WAIT_MS_MAX,
): Promise<void> => {
  const end = performance.now() + timeoutMs;
  for (
    let pauseMs = PAUSE_MS_MIN;
    !(await holds());
    pauseMs = Math.min(pauseMs * 1.2, PAUSE_MS_MAX)
  ) {
    if (performance.now() > end)
      throw new Error(`condition not met after ${timeoutMs} ms: ${holds.toString()}`);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
};
