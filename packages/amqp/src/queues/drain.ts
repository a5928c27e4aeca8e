/**
 * Serves clients that want only the messages that are available now, without waiting for new ones. Such clients use
 * basic.get in AMQP 0-9-1, or a link with `drain` in AMQP 1.0.
 */
import { backoffMs, type Backoff, type Clock } from '@odradek/ports';
import type { Receiver, Source } from './delivery.ts';

/** The messages that the brokers count may be held by Kafka clients. So the wait has a limit. */
const WAIT_MS_MAX = 5_000;
const PAUSES: Backoff = { firstMs: 2, maxMs: 100 };

/** Resolves when an attached receiver has no credit any more, or when there are no more messages for it. */
export async function drain(
  source: Source,
  receiver: Receiver,
  hasCredit: () => boolean,
  clock: Clock,
): Promise<void> {
  const endMs = source.isCountExact === true ? Infinity : clock.monotonicMs() + WAIT_MS_MAX;
  const goesOn = (): boolean => hasCredit() && !source.isClosed && clock.monotonicMs() < endMs;
  source.wake(receiver);
  await undefined;
  for (let looks = 0; goesOn(); looks++) {
    if ((await source.readyCount(receiver)) === 0 || !goesOn()) return;
    await new Promise<void>((resolve) => clock.setTimeout(resolve, backoffMs(PAUSES, looks)));
  }
}
