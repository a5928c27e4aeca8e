/**
 * Timers of any length, based on the timers of the JavaScript runtime. In Node and browsers, a timer fires at once if
 * its delay is longer than 24 days. Retention times are often longer, so a long delay is split into steps.
 */
import type { Clock } from './clock.ts';

const STEP_MS_MAX = 2 ** 31 - 1;

interface LongTimer<Handle> {
  /** The host's timer for the current step. */
  step: Handle;
}

export function longTimers<Handle>(
  setTimer: (callback: () => void, delayMs: number) => Handle,
  clearTimer: (handle: Handle) => void,
): Pick<Clock, 'setTimeout' | 'clearTimeout'> {
  const startStep = (timer: LongTimer<Handle>, callback: () => void, delayMs: number): Handle =>
    delayMs <= STEP_MS_MAX
      ? setTimer(callback, delayMs)
      : setTimer(() => {
          timer.step = startStep(timer, callback, delayMs - STEP_MS_MAX);
        }, STEP_MS_MAX);
  return {
    setTimeout(callback, delayMs) {
      const timer = {} as LongTimer<Handle>;
      timer.step = startStep(timer, callback, delayMs);
      return timer;
    },
    clearTimeout: (timer) => clearTimer((timer as LongTimer<Handle>).step),
  };
}
