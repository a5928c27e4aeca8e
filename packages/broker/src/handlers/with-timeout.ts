/**
 * Waits for a metadata change to be committed, up to the timeout in the client's request. A change that has timed out
 * may still be committed later.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import { refuse, type Decision } from '../controller/outcome.ts';

/** Clients that send a timeout of 0 also expect the result of the change, so the broker waits at least this long. */
const TIMEOUT_MS_MIN = 1_000;

export const withTimeout = <T>(
  clock: Clock,
  timeoutMs: number,
  change: Promise<Decision<T>>,
): Promise<Decision<T>> =>
  new Promise((resolve, reject) => {
    const limitMs = Math.max(TIMEOUT_MS_MIN, timeoutMs);
    const timer = clock.setTimeout(
      () =>
        resolve(
          refuse(
            ErrorCode.REQUEST_TIMED_OUT,
            `the change was not committed within ${limitMs} ms; it may still be committed later`,
          ),
        ),
      limitMs,
    );
    change.then(resolve, reject).finally(() => clock.clearTimeout(timer));
  });
