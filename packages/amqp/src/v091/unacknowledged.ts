/**
 * Delivers messages to the client on one AMQP 0-9-1 channel, and tracks each delivery until the client acknowledges it.
 */
import { AmqpError } from '../errors.ts';
import { EXCHANGE, ROUTING_KEY } from '../message/message.ts';
import type { ConsumerTimeout } from '../queues/consumer-timeout.ts';
import type { Delivery, Outcome, Position, Source } from '../queues/delivery.ts';
import { STREAM_OFFSET } from '../queues/stream-offset.ts';
import type { Queue } from '../store/definitions.ts';
import { localName } from '../store/virtual-hosts.ts';
import { long, textIn, type Table } from '../values/value.ts';
import type { ChannelContext } from './channel-context.ts';

/** A consumer, or a single basic.get. */
export interface Recipient {
  readonly queue: Queue;
  readonly source: Source;
  /** The message is finished when it is sent. */
  readonly noAck: boolean;
  readonly timeout: ConsumerTimeout | undefined;
  unacknowledgedCount: number;
  /** Its credit has grown. */
  wake?(): void;
}

/** As in RabbitMQ, only a quorum queue tells how often a delivery has failed. */
function extraHeadersOf(
  { ticket, failures }: Delivery,
  { queue, source }: Recipient,
): Table | undefined {
  if (!source.isQueue) return new Map([[STREAM_OFFSET, long(ticket.offset)]]);
  const counts = queue.isQuorum === true || queue.settings.deliveryLimit !== undefined;
  return counts && failures > 0 ? new Map([['x-delivery-count', long(failures)]]) : undefined;
}

export class Unacknowledged {
  readonly #channel: ChannelContext;
  /** By delivery tag, in rising order. */
  readonly #messages = new Map<number, readonly [Position, Recipient]>();
  #lastTag = 0;

  constructor(channel: ChannelContext) {
    this.#channel = channel;
  }

  get size(): number {
    return this.#messages.size;
  }

  /** Sends basic.deliver for a consumer, and basic.get-ok otherwise. */
  send(
    delivery: Delivery,
    recipient: Recipient,
    how: { readonly consumerTag: string } | { readonly messageCount: number },
  ): void {
    const { message, ticket, isRedelivered: redelivered } = delivery;
    const { queue, source, noAck } = recipient;
    const deliveryTag = ++this.#lastTag;
    const exchange = textIn(message.annotations.get(EXCHANGE)) ?? '';
    const routingKey = textIn(message.annotations.get(ROUTING_KEY)) ?? localName(queue.name);
    const name = 'consumerTag' in how ? 'basic.deliver' : 'basic.get-ok';
    // With `how` in front, V8 would copy it on a slow path.
    this.#channel.send(name, { deliveryTag, redelivered, exchange, routingKey, ...how });
    this.#channel.sendContent(message, extraHeadersOf(delivery, recipient));
    if (noAck) return source.settle(ticket, 'accepted');
    recipient.unacknowledgedCount += 1;
    recipient.timeout?.delivered(ticket);
    this.#messages.set(deliveryTag, [ticket, recipient]);
  }

  /** With `multiple`, all messages up to the tag are meant. The tag 0 then stands for all messages. */
  settle(deliveryTag: number, multiple: boolean, outcome: Outcome): void {
    const isAll = multiple && deliveryTag === 0;
    if (!isAll && !this.#messages.has(deliveryTag))
      throw new AmqpError(
        'precondition-failed',
        `unknown delivery tag ${deliveryTag}: acknowledge each message once, on its own channel`,
      );
    for (const tag of multiple ? this.#messages.keys() : [deliveryTag]) {
      if (!isAll && tag > deliveryTag) break;
      const [ticket, recipient] = this.#messages.get(tag)!;
      this.#messages.delete(tag);
      recipient.unacknowledgedCount -= 1;
      recipient.timeout?.settled(ticket);
      recipient.wake?.();
      recipient.source.settle(ticket, outcome);
    }
  }
}
