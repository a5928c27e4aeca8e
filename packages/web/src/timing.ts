export const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms));

const STEPS = 4;
/** The timers of a hidden tab are up to a second late. */
const LATE_MS = 1_500;

/**
 * Settles as `work` does, or as `late` does if that takes longer. A page can stand still, under `confirm()` or in a
 * laptop's sleep, while the answer waits for it. So the limit passes in steps, and one that ends late hardly counts. It
 * counts a little, because in a tab that has been hidden for long every timer is late.
 */
export function within<T, Late>(
  limitMs: number,
  work: Promise<T>,
  late: () => Late,
): Promise<T | Late> {
  let timer: ReturnType<typeof setTimeout>;
  const over = new Promise<void>((resolve) => {
    const wait = (steps: number): void => {
      if (steps <= 0) return resolve();
      const lateAtMs = performance.now() + limitMs / STEPS + LATE_MS;
      timer = setTimeout(
        () => wait(steps - (performance.now() > lateAtMs ? 1 / STEPS : 1)),
        limitMs / STEPS,
      );
    };
    wait(STEPS);
  });
  return Promise.race([work, over.then(late)]).finally(() => clearTimeout(timer));
}
