/**
 * Handles the consumer methods of an AMQP 0-9-1 channel, such as basic.consume and basic.get, and enforces the
 * channel's prefetch limits.
 */
import { AmqpError } from '../errors.ts';
import { COST_BYTES } from '../limits.ts';
import { ConsumerTimeout } from '../queues/consumer-timeout.ts';
import type { Delivery } from '../queues/delivery.ts';
import { drain } from '../queues/drain.ts';
import { declareTemporaryQueue } from '../queues/queue-commands.ts';
import { startOf } from '../queues/stream-offset.ts';
import type { Queue } from '../store/definitions.ts';
import { localName } from '../store/virtual-hosts.ts';
import { DIRECT_REPLY_TO, type ChannelContext } from './channel-context.ts';
import { consumerArgumentsOf } from './consumer-arguments.ts';
import { queueNameOf } from './declarations.ts';
import type { MethodOf } from './methods.ts';
import { Getter, QueueConsumer, type ConsumerHost } from './receivers.ts';
import { Unacknowledged, type Recipient } from './unacknowledged.ts';

/** The credit of a consumer without a prefetch limit. The credit is renewed with each message. */
const UNLIMITED_CREDIT = 1_000;

export class Consumers implements ConsumerHost {
  readonly #channel: ChannelContext;
  readonly #byTag = new Map<string, QueueConsumer>();
  /** By consumer tag: ends the counting of the consumer's memory. */
  readonly #uncount = new Map<string, () => void>();
  readonly #unacknowledged: Unacknowledged;
  /** The limit for each new consumer, and the limit for the whole channel. 0 means no limit. */
  #prefetch = 0;
  #channelPrefetch = 0;
  #isActive = true;
  #isClosed = false;
  #tagCount = 0;

  constructor(channel: ChannelContext) {
    this.#channel = channel;
    this.#unacknowledged = new Unacknowledged(channel);
  }

  setPrefetch({ prefetchSize, prefetchCount, global }: MethodOf<'basic.qos'>): void {
    if (prefetchSize !== 0) throw new AmqpError('not-implemented', 'prefetch_size must be 0');
    if (global) this.#channelPrefetch = prefetchCount;
    else this.#prefetch = prefetchCount;
    if (!global && this.#channel.peer.changesPrefetch)
      for (const consumer of this.#byTag.values()) consumer.prefetch = prefetchCount;
    this.#channel.send('basic.qos-ok');
    this.wake();
  }

  setActive(isActive: boolean): void {
    this.#isActive = isActive;
    this.wake();
  }

  wake(): void {
    for (const consumer of this.#byTag.values()) consumer.wake();
  }

  async consume(method: MethodOf<'basic.consume'>): Promise<void> {
    const { peer } = this.#channel;
    const consumerTag =
      method.consumerTag || `amq.ctag-${peer.owner.connection}-${++this.#tagCount}`;
    if (this.#byTag.has(consumerTag))
      throw new AmqpError(
        'not-allowed',
        `the consumer tag '${consumerTag}' is in use on this channel`,
      );
    const queue = await this.#queueOf(method);
    await peer.services.upkeep.unused.used(queue);
    const { dispatchers, desk, clock, warnings } = peer.services;
    const { start, timeoutMs, selectorBytes, ...wishes } = consumerArgumentsOf(
      method.arguments,
      queue,
    );
    warnings.aboutUnknown('consumer', method.arguments);
    const source = await (start
      ? dispatchers.ofTopic(peer.lease, queue.topic, startOf(start, clock.wallTimeMs()))
      : desk.frontOf(peer.lease, queue));
    const timeout = this.#timeoutOf(timeoutMs);
    const fields = { ...method, ...wishes, consumerTag, queue, source, timeout, reader: peer };
    const consumer = new QueueConsumer(this, fields, this.#prefetch);
    await source.admit(consumer);
    try {
      if (this.#isClosed) return source.detach(consumer);
      this.#uncount.set(consumerTag, peer.addLink(start ? COST_BYTES.reader + selectorBytes : 0));
    } catch (error) {
      source.detach(consumer);
      throw error;
    }
    this.#byTag.set(consumerTag, consumer);
    if (!method.noWait) this.#channel.send('basic.consume-ok', { consumerTag });
    source.attach(consumer);
  }

  async cancel({ consumerTag, noWait }: MethodOf<'basic.cancel'>): Promise<void> {
    await this.#remove(consumerTag);
    if (!noWait) this.#channel.send('basic.cancel-ok', { consumerTag });
  }

  async get({ queue: name, noAck }: MethodOf<'basic.get'>): Promise<void> {
    const { peer } = this.#channel;
    const { queues, desk, clock } = peer.services;
    const queue = await queues.require(peer, queueNameOf(this.#channel, name));
    if (queue.settings.isStream)
      throw new AmqpError('precondition-failed', `'${queue.name}' is a stream: use basic.consume`);
    await peer.services.upkeep.unused.used(queue);
    const source = await desk.frontOf(peer.lease, queue);
    const getter = new Getter(peer);
    await source.admit(getter);
    source.attach(getter);
    let messageCount = 0;
    try {
      await drain(source, getter, () => getter.credit > 0, clock);
      source.detach(getter);
      if (getter.delivery !== undefined) messageCount = await source.readyCount();
    } catch (error) {
      getter.error = error;
      source.detach(getter);
    }
    const { delivery, error } = getter;
    if (delivery === undefined && error !== undefined) throw error;
    if (delivery === undefined) this.#channel.send('basic.get-empty');
    else if (this.#isClosed) source.settle(delivery.ticket, 'released');
    else {
      const timeout = this.#timeoutOf(queue.terms?.consumerTimeoutMs);
      const recipient = { queue, source, noAck, timeout, unacknowledgedCount: 0 };
      this.#unacknowledged.send(delivery, recipient, { messageCount });
    }
  }

  settle(method: MethodOf<'basic.ack' | 'basic.nack' | 'basic.reject'>): void {
    const outcome =
      method.name === 'basic.ack' ? 'accepted' : method.requeue ? 'failed' : 'rejected';
    if (this.#channelPrefetch > 0) this.wake();
    this.#unacknowledged.settle(
      method.deliveryTag,
      'multiple' in method && method.multiple,
      outcome,
    );
  }

  requeueAll(): void {
    this.wake();
    this.#unacknowledged.settle(0, true, 'failed');
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const removed = [...this.#byTag.keys()].map((tag) => this.#remove(tag));
    this.requeueAll();
    await Promise.all(removed);
  }

  /** How many more messages a consumer with this prefetch limit may get. */
  creditOf({ noAck, unacknowledgedCount }: Recipient, prefetch: number): number {
    if (!this.#isActive || this.#channel.peer.socket.isCongested) return 0;
    const left = (limit: number, used: number): number =>
      noAck || limit === 0 ? UNLIMITED_CREDIT : Math.max(0, limit - used);
    const ofChannel = left(this.#channelPrefetch, this.#unacknowledged.size);
    return Math.min(left(prefetch, unacknowledgedCount), ofChannel);
  }

  deliver(delivery: Delivery, recipient: Recipient, consumerTag: string): void {
    this.#unacknowledged.send(delivery, recipient, { consumerTag });
  }

  /** Tells the client that the server has ended a consumer. */
  ended(consumerTag: string, error: AmqpError): void {
    void this.#remove(consumerTag);
    if (error.kind === 'not-found')
      this.#channel.send('basic.cancel', { consumerTag, noWait: true });
    else this.#channel.fail(error, 'basic.consume');
  }

  /** As in RabbitMQ, the whole channel is closed, which gives back all its messages. */
  #timeoutOf(timeoutMs: number | undefined): ConsumerTimeout | undefined {
    const channel = this.#channel;
    if (timeoutMs === undefined) return undefined;
    return new ConsumerTimeout(channel.peer.services.clock, timeoutMs, (it) => channel.fail(it));
  }

  async #queueOf({ queue: name, noAck }: MethodOf<'basic.consume'>): Promise<Queue> {
    const channel = this.#channel;
    const { peer } = channel;
    if (name !== DIRECT_REPLY_TO)
      return peer.services.queues.require(peer, queueNameOf(channel, name));
    if (!noAck || channel.replyQueue !== undefined)
      throw new AmqpError(
        'precondition-failed',
        `${name} takes one consumer for each channel, with no_ack`,
      );
    const queue = await declareTemporaryQueue(peer.services, peer);
    channel.replyQueue = localName(queue.name);
    return queue;
  }

  async #remove(consumerTag: string): Promise<void> {
    const { peer, replyQueue } = this.#channel;
    const consumer = this.#byTag.get(consumerTag);
    if (consumer === undefined) return;
    this.#byTag.delete(consumerTag);
    this.#uncount.get(consumerTag)!();
    this.#uncount.delete(consumerTag);
    const { source, queue } = consumer;
    source.detach(consumer);
    if (localName(queue.name) !== replyQueue) return peer.services.upkeep.consumerLeft(queue);
    this.#channel.replyQueue = undefined;
    await peer.services.upkeep.delete(queue);
  }
}
