/** Decides what a queue does when a message expires, is rejected, or is delivered too often. */
import type { Clock, Logger } from '@odradek/ports';
import { changed } from '../message/message.ts';
import { toRecord } from '../message/to-record.ts';
import type { Lease } from '../store/clients.ts';
import type { Queue } from '../store/definitions.ts';
import type { Publisher } from '../store/publisher.ts';
import { asAmqpError } from '../errors.ts';
import { uint } from '../values/value.ts';
import { deadLetterOf, wouldCycle, type DeathReason } from './dead-letters.ts';
import type { Delivery } from './delivery.ts';
import type { ShareFeed } from './share-feed.ts';

/** Both functions return undefined if there is nothing to write. Their promises tell whether the write succeeded. */
export interface QueuePolicy {
  readonly messageTtlMs: number;
  readonly deliveryLimit: number;
  /** How many messages to fetch beyond the credit of the consumers. */
  ahead(): number;
  deadLetter(delivery: Delivery, reason: DeathReason): Promise<boolean> | undefined;
  /**
   * A share group gives up a record after a few deliveries, even if consumers have only prefetched it. A queue must not
   * lose it. So before the last deliveries, this function appends a copy to the queue, which has all its attempts again.
   */
  copyIfEndangered(delivery: Delivery): Promise<boolean> | undefined;
}

/** For readers of topics, and for share groups that are not AMQP queues. */
export const NO_POLICY: QueuePolicy = {
  messageTtlMs: Infinity,
  deliveryLimit: Infinity,
  ahead: () => 0,
  deadLetter: () => undefined,
  copyIfEndangered: () => undefined,
};

export interface QueuePolicyParts {
  readonly queue: Queue;
  readonly feed: ShareFeed;
  readonly lease: Lease;
  readonly publisher: Publisher;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** After a failed write, the message is held for this time. Otherwise it would use up its deliveries at once. */
const PAUSE_AFTER_FAILURE_MS = 5_000;

export function queuePolicyOf(parts: QueuePolicyParts): QueuePolicy {
  const { queue, feed, lease, clock, logger } = parts;
  const { messageTtlMs = Infinity, deliveryLimit = Infinity, deadLetterExchange } = queue.settings;
  const reported = async (what: string, written: Promise<unknown>): Promise<boolean> => {
    try {
      await written;
      return true;
    } catch (error) {
      logger.warn(`a message of the queue '${queue.name}' could not be ${what}`, { error });
      if (!lease.client.cluster.isClosed)
        await new Promise<void>((resolve) => clock.setTimeout(resolve, PAUSE_AFTER_FAILURE_MS));
      return false;
    }
  };
  let mayCopy = true;
  return {
    messageTtlMs,
    deliveryLimit,
    ahead: () => feed.ahead,
    deadLetter: (delivery, reason) =>
      deadLetterExchange === undefined
        ? undefined
        : reported('moved to its dead-letter exchange', moveToExchange(parts, delivery, reason)),
    copyIfEndangered({ taken, message, failures }) {
      if (!mayCopy || taken.deliveryCount < Math.max(2, feed.deliveryLimit - 1)) return undefined;
      const fields = changed(message.fields, { 'delivery-count': uint(failures) });
      const { partition, timestampMs } = taken.record;
      const copy = { ...toRecord({ ...message, fields }), partition, timestampMs };
      const written = lease.client.producer.send(queue.topic, copy);
      // Without the right to write, the consumers should at least get the last delivery.
      written.catch(() => (mayCopy = false));
      return reported('copied to the end of the queue before its last delivery', written);
    },
  };
}

async function moveToExchange(
  { queue, lease, publisher, clock }: QueuePolicyParts,
  { message }: Delivery,
  reason: DeathReason,
): Promise<void> {
  const dead = deadLetterOf(message, queue, reason, clock.wallTimeMs());
  let queues: readonly Queue[] = [];
  try {
    const routed = publisher.route(lease, dead.exchange, dead.routingKey, dead.message);
    queues = routed instanceof Promise ? await routed : routed;
  } catch (error) {
    // If the exchange does not exist, the message is dropped, as in RabbitMQ.
    if (asAmqpError(error).kind !== 'not-found') throw error;
  }
  const open = queues.filter(({ name }) => !wouldCycle(dead.message, name));
  await publisher.store(lease, open, dead.message);
}
