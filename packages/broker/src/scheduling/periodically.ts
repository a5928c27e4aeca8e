/**
 * Repeats a task. The wait for the next run begins when the previous run has ended, so two runs never overlap. If a run
 * fails, the error is logged, and the task is still repeated.
 */
import type { Clock, Logger, TimerHandle } from '@odradek/ports';

export interface PeriodicTask {
  /** Starts no further run. Resolves when the current run has ended. */
  stop(): Promise<void>;
}

export const periodically = (
  name: string,
  intervalMs: () => number,
  clock: Clock,
  logger: Logger,
  task: () => Promise<void>,
): PeriodicTask => {
  let timer: TimerHandle | undefined;
  let isStopped = false;
  let running: Promise<void> = Promise.resolve();
  const arm = (): void => {
    if (isStopped) return;
    timer = clock.setTimeout(
      () => {
        running = task()
          .catch((error: unknown) =>
            logger.error(`${name} failed and will be tried again`, { error }),
          )
          .then(arm);
      },
      Math.min(Math.max(1, intervalMs()), TIMER_DELAY_MS_MAX),
    );
  };
  arm();
  return {
    stop() {
      isStopped = true;
      if (timer !== undefined) clock.clearTimeout(timer);
      return running;
    },
  };
};

/** The longest timer delay that all hosts support: 31 bits. */
const TIMER_DELAY_MS_MAX = 0x7fffffff;
