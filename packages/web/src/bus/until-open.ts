/**
 * All browser tabs of a site share one broker, which runs in one of the tabs. When a tab connects, the broker may still
 * be starting, either for the first time or because the tab that ran it was closed. This module retries the connecting
 * tab's first requests until the broker answers.
 */
import { ClientError } from '@odradek/client/errors';
import type { Clock, TimerHandle } from '@odradek/ports';
import { START_MS_MAX } from '../tabs/control.ts';
import type { Failure } from '../worker/control.ts';
import { errorOf } from '../worker/failure.ts';
import type { SharedBroker } from '../worker/share-broker.ts';

/** How often to ask the worker whether it has failed for good. */
const CHECK_MS = 250;
const RETRY_MS = 50;
/** The election of a leader usually takes less time. It can begin when the code of a worker is loaded. */
const LEADER_WAIT_MS = 15_000;

/**
 * Resolves with the result of `open`. Rejects when no tab has started a broker within `LEADER_WAIT_MS`, or when the
 * worker reports that it has failed for good. This time begins when this tab's worker is loaded, however long the
 * loading takes. If a broker is already starting, the limit is `START_MS_MAX` instead.
 */
export async function untilOpen<T>(
  clock: Clock,
  shared: Pick<SharedBroker, 'status' | 'isStarting'>,
  open: () => Promise<T>,
): Promise<T> {
  let loadedMs: number | undefined;
  let failure: Failure | undefined;
  let timer: TimerHandle | undefined;
  let isOver = false;
  const failedForGood = new Promise<never>((_, reject) => {
    const look = async (): Promise<void> => {
      // The worker answers when its code is loaded.
      const own = await shared.status();
      if (isOver) return;
      loadedMs ??= clock.monotonicMs();
      failure = own.failure;
      if (own.role === 'broken' || failure?.name === 'HostConfigError')
        return reject(errorOf(failure!));
      timer = clock.setTimeout(() => void look(), CHECK_MS);
    };
    void look();
  });
  const isTooLate = (): boolean => {
    if (loadedMs === undefined) return false;
    const isStarting = shared.isStarting && failure === undefined;
    return clock.monotonicMs() - loadedMs > (isStarting ? START_MS_MAX : LEADER_WAIT_MS);
  };
  const opened = async (): Promise<T> => {
    for (;;)
      try {
        return await open();
      } catch (error) {
        const mayPass = error instanceof ClientError && error.retriable;
        if (!mayPass) throw error;
        if (isTooLate()) throw failure === undefined ? error : errorOf(failure);
        await new Promise<void>((resolve) => void clock.setTimeout(resolve, RETRY_MS));
      }
  };
  try {
    return await Promise.race([failedForGood, opened()]);
  } finally {
    isOver = true;
    if (timer !== undefined) clock.clearTimeout(timer);
  }
}
