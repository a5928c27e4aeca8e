/**
 * Routes a message published by an AMQP client to the matching queues. Each queue is stored in a Kafka topic, and the
 * message is written to that topic with the permissions of the user who published it.
 */
import { ErrorCode, utf8Decode } from '@odradek/protocol';
import { AmqpError, ignoring } from '../errors.ts';
import { EXCHANGE, ROUTING_KEY, changed, type Message } from '../message/message.ts';
import { toRecord } from '../message/to-record.ts';
import type { Lease } from './clients.ts';
import type { DefinitionLog } from './definition-log.ts';
import type { Queue } from './definitions.ts';
import type { ExchangeCatalog } from './exchange-catalog.ts';
import type { QueueCatalog } from './queue-catalog.ts';
import type { Router } from './router.ts';

export interface PublisherParts {
  readonly definitions: DefinitionLog;
  readonly router: Router;
  readonly queues: QueueCatalog;
  readonly exchanges: ExchangeCatalog;
  /** Called when a queue has got a message. */
  readonly onStored: (queue: Queue, message: Message) => void;
}

const ANONYMOUS = 'ANONYMOUS';
const unlessDeleted = ignoring(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID);

/** Caches topics that have no definition, for one channel or link. */
export type KnownTopics = Map<string, Queue>;
const KNOWN_TOPICS_MAX = 1_000;

export class Publisher {
  readonly #parts: PublisherParts;

  constructor(parts: PublisherParts) {
    this.#parts = parts;
  }

  /**
   * Finds the queues for a message. The default exchange '' takes the routing key as the name of a queue. The result is
   * a promise only if the cluster must be asked. The caller must then hold back later messages, to keep their order.
   */
  route(
    lease: Lease,
    exchangeName: string,
    routingKey: string,
    message: Message,
    known?: KnownTopics,
  ): readonly Queue[] | Promise<readonly Queue[]> {
    const { definitions, router, exchanges } = this.#parts;
    if (exchangeName === '') {
      const queue = definitions.get('queue', routingKey) ?? known?.get(routingKey);
      return queue === undefined ? this.#findQueue(lease, routingKey, known) : [queue];
    }
    const exchange = router.exchange(exchangeName);
    if (exchange === undefined)
      return exchanges
        .require(exchangeName)
        .then(() => this.route(lease, exchangeName, routingKey, message));
    if (exchange.isInternal)
      throw new AmqpError('access-refused', `the exchange '${exchangeName}' is internal`);
    return router.route(exchange, routingKey, message.properties);
  }

  async #findQueue(lease: Lease, name: string, known?: KnownTopics): Promise<readonly Queue[]> {
    const queue = name === '' ? undefined : await this.#parts.queues.find(lease, name);
    if (queue === undefined) return [];
    if (known?.size === KNOWN_TOPICS_MAX) known.clear();
    if (queue.declaredBy === undefined) known?.set(name, queue);
    return [queue];
  }

  /** Resolves when all in-sync replicas have the message. The result is false if none of the queues exists. */
  async store({ client }: Lease, queues: readonly Queue[], message: Message): Promise<boolean> {
    if (queues.length === 0) return false;
    const record = toRecord(message);
    const results = await Promise.all(
      queues.map(({ topic }) => client.producer.send(topic, record).catch(unlessDeleted)),
    );
    for (const queue of queues) this.#parts.onStored(queue, message);
    return results.some((it) => it !== undefined);
  }
}

/**
 * Returns the message as its consumers get it: with its exchange and routing key, and without the header BCC. A message
 * of the default exchange needs neither annotation, because its routing key is the name of its queue.
 */
export function asPublished(message: Message, exchange: string, routingKey: string): Message {
  const { annotations, properties } = message;
  const isDefault = exchange === '';
  if (isDefault && !annotations.has(EXCHANGE) && !properties.has('BCC')) return message;
  return {
    ...message,
    annotations: changed(annotations, {
      [EXCHANGE]: isDefault ? undefined : exchange,
      [ROUTING_KEY]: isDefault ? undefined : routingKey,
    }),
    properties: properties.has('BCC') ? changed(properties, { BCC: undefined }) : properties,
  };
}

/** Consumers may trust the user id of a message, because a user who has logged in can send only its own name. */
export function assertOwnUserId({ user }: Lease, { fields }: Message): void {
  const userId = fields.get('user-id');
  if (!(userId instanceof Uint8Array) || user.name === ANONYMOUS) return;
  if (userId.length > 0 && utf8Decode(userId) !== user.name)
    throw new AmqpError('precondition-failed', `the user id of a message must be '${user.name}'`);
}
