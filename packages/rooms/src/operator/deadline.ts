import type { AbortSignalLike, Clock } from '@odradek/ports';

/** A signal without a timer, for readers, which look at it before each request. */
export function deadlineIn(clock: Clock, timeoutMs: number): AbortSignalLike {
  const endMs = clock.monotonicMs() + timeoutMs;
  return {
    get aborted() {
      return clock.monotonicMs() >= endMs;
    },
    reason: undefined,
    addEventListener() {},
    removeEventListener() {},
  };
}
