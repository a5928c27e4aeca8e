/**
 * The entry point for applications: `connect` returns a `Bus`, which sends messages to one cluster and consumes
 * messages from it. A bus has one producer and any number of consumers. For typed keys and values, declare the topic
 * with `topic()` (topic.ts).
 */
import { asyncDispose, type AbortSignalLike, type Endpoint } from '@odradek/ports';
import { withoutQuery } from '@odradek/ports/errors';
import { checkOptions, pickOptions, type OptionTable } from '@odradek/ports/options';
import { Admin } from '../admin/admin.ts';
import { CLUSTER_OPTIONS } from '../cluster/cluster-base.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { ClusterOptions } from '../cluster/cluster.ts';
import { prepareCodecs } from '../records/codecs.ts';
import { Consumer } from '../consumer/consumer.ts';
import type { ConsumerOptions } from '../consumer/consumer-options.ts';
import { Fetched } from '../consumer/fetched.ts';
import type { Coordination, CoordinationOptions } from '../coordination/coordination.ts';
import { noteSettings } from '../cluster/described-topics.ts';
import { ClientClosed, ConnectionLost } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import { LeaderSearch } from '../cluster/leader-search.ts';
import { Producer } from '../producer/producer.ts';
import { PRODUCER_OPTIONS, type ProducerOptions } from '../producer/producer-options.ts';
import type { RecordMetadata } from '../producer/sinks.ts';
import { abortable, throwIfAborted, WAIT_OPTIONS } from '../errors/retry.ts';
import type { WaitOptions } from '../errors/retry.ts';
import type { Activity } from './activity.ts';
import { assignAgain } from './all-partitions.ts';
import { consumerWithBeginning } from './beginning.ts';
import { CLOSE_OPTIONS, type CloseOptions } from './close-options.ts';
import { consumeOptions, type ConsumeOptions } from './consume-options.ts';
import { Consumption } from './consumption.ts';
import type {} from './consumption.ts';
import { asTopic, toRecord } from './outgoing.ts';
import type { OutgoingMessage } from './outgoing.ts';
import { Queue, QUEUE_OPTIONS } from '../queue/bus-queue.ts';
import type { QueueOptions } from '../queue/bus-queue.ts';
import { checkCloseTimeout, runningWorkOf } from './running-work.ts';
import type { RunningWork } from './running-work.ts';
import { BusStatus } from './status.ts';
import type { Topic } from './topic.ts';

export type { CloseOptions, ConsumeOptions };

/**
 * How to connect to a cluster, and the options of the producer. All options of `Cluster` except `bootstrap` are
 * accepted, too.
 */
export interface ConnectOptions extends Omit<ClusterOptions, 'bootstrap'> {
  /**
   * The environment in which the client runs. The package `odradek` has one for Node, browsers and workers, so there
   * you leave it out.
   */
  readonly host: ClientHost;
  /**
   * The addresses of one or more brokers: "127.0.0.1:9092", several separated by commas, or a list. The port is 9092
   * when left out.
   */
  readonly brokers: string | readonly (string | Endpoint)[];
  /** The options of the producer behind `send`. */
  readonly producer?: ProducerOptions;
  /** Stops the attempt to connect. If the signal is aborted later, the bus is closed. */
  readonly signal?: AbortSignalLike;
  /**
   * How long `close` waits for running handlers, in milliseconds. `Infinity` means no limit.
   *
   * @defaultValue 30000
   */
  readonly closeTimeoutMs?: number;
}

export function connectOptions(): OptionTable<ConnectOptions> {
  const { bootstrap: _, ...ofCluster } = CLUSTER_OPTIONS;
  return {
    ...ofCluster,
    host: 'object',
    brokers: ['string', 'list'],
    producer: PRODUCER_OPTIONS,
    signal: 'object',
    closeTimeoutMs: 'numeric',
  };
}

const PORT_DEFAULT = 9092;

/**
 * Connects to a cluster. Resolves with a bus when a broker has answered. Rejects as soon as every address has failed
 * once. If the broker may still be starting, catch the error and call `connect` again until it succeeds. Once you have
 * a bus, it reconnects by itself when it loses its connection.
 *
 * @throws NoBrokerReachable when no address can be reached
 * @throws AuthenticationFailed when a broker rejects the login in `sasl`
 * @throws RangeError when an address is not `host:port`
 * @throws ClientClosed when `signal` is aborted before a broker has answered
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 *
 * const bus = await connect({
 *   brokers: '127.0.0.1:9092',
 *   producer: { mayCreateTopics: true },
 * });
 * await bus.send('greetings', { value: 'hello' });
 * await bus.close();
 * ```
 */
export async function connect(given: ConnectOptions): Promise<Bus> {
  checkOptions('connect', given, connectOptions());
  const { host, brokers, producer, signal, closeTimeoutMs, ...options } = given;
  checkCloseTimeout(closeTimeoutMs);
  throwIfAborted(signal);
  const cluster = new Cluster(
    host,
    pickOptions({ ...options, bootstrap: parseBrokers(brokers) }, CLUSTER_OPTIONS),
  );
  try {
    await abortable(cluster.metadata({ topics: [] }), signal);
  } catch (error) {
    cluster.close();
    throw error;
  }
  return new Bus(cluster, pickOptions(producer ?? {}, PRODUCER_OPTIONS), signal, closeTimeoutMs);
}

/**
 * Sends and consumes messages of a cluster. `connect` creates one.
 *
 * A bus has one producer for all messages that it sends, and one consumer for each loop that reads. Close it at the
 * end: open connections keep a Node process running.
 */
export class Bus {
  /** The connection to the cluster, for `Consumer`, `readTopic` and other functions that need it. */
  readonly cluster: Cluster;
  /** Creates topics, and does everything else that administrators do. */
  readonly admin: Admin;
  /** The producer behind `send`, for records whose keys and values are bytes. */
  readonly producer: Producer;
  /** Whether the cluster can be reached, and the states of producer and consumers, for a program that shows them. */
  readonly status: BusStatus;
  readonly #consumers = new Set<Consumer>();
  readonly #queues = new Set<{ close(): Promise<void> }>();
  readonly #coordinations: Coordination[] = [];
  readonly #signal: AbortSignalLike | undefined;
  readonly #work: RunningWork;
  readonly #closeTimeoutMs: number | undefined;
  #closing: Promise<void> | undefined;

  /** `connect` creates a bus for you. `close` also closes `cluster`. */
  constructor(
    cluster: Cluster,
    options: ProducerOptions = {},
    signal?: AbortSignalLike,
    closeTimeoutMs?: number,
  ) {
    this.#work = runningWorkOf(cluster);
    this.#closeTimeoutMs = closeTimeoutMs;
    this.cluster = cluster;
    this.admin = new Admin(cluster);
    this.producer = new Producer(cluster, options);
    this.status = new BusStatus(cluster, this.producer);
    this.#signal = signal;
    signal?.addEventListener('abort', this.#abort);
    if (signal?.aborted === true) this.#abort();
  }

  /**
   * Sends a message. Resolves when the broker has acknowledged the record. By default, all in-sync replicas have the
   * record then (see `acks` of the producer).
   *
   * To send many messages quickly, call `send` for each of them without waiting for the previous call to resolve. This
   * lets the producer put several messages into one batch. In each partition they keep the order of the calls, unless a
   * schema validates them asynchronously.
   *
   * The producer repeats a failed request for up to `deliveryTimeoutMs`. The broker recognises repeated requests, so
   * the record is written only once.
   *
   * @param to - a topic from `topic()`, or a name. With a name, keys are strings and values are JSON; null is a
   * tombstone.
   * @throws SchemaMismatch when the key or value does not fit the topic
   * @throws BrokerError when the broker rejects the record, for example because the topic does not exist
   * @throws NoBrokerReachable when the topic cannot be looked up within `maxBlockMs`
   * @throws BufferFull when the producer's buffer is still full after the message has waited for `maxBlockMs`
   * @throws DeliveryTimedOut when the record is not acknowledged in time
   * @throws ClientClosed when the bus is closed or `signal` is aborted. The record may still be written.
   *
   * @example
   * ```js
   * import { connect, topic } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * const orders = topic('orders', { key: 'string', value: 'json' });
   *
   * const { partition, offset } = await bus.send(orders, { key: '42', value: { item: 'two books' } });
   * console.log(`written to partition ${partition} at offset ${offset}`);
   * await bus.close();
   * ```
   */
  async send<K, V>(
    to: Topic<K, V, unknown, unknown> | string,
    message: OutgoingMessage<NoInfer<K>, NoInfer<V>>,
    options: WaitOptions = {},
  ): Promise<RecordMetadata> {
    checkOptions('bus.send', options, WAIT_OPTIONS);
    const { signal } = options;
    throwIfAborted(signal);
    const topic = asTopic<K, V>(to);
    const record = toRecord(topic, message);
    noteSettings(this.cluster, topic);
    // Without a schema nothing is awaited here, so that messages which are sent one after the other stay in order.
    return this.producer.send(
      topic.name,
      record instanceof Promise ? await record : record,
      signal && { signal },
    );
  }

  /**
   * Reads a topic. Nothing happens until you iterate over the result, or call its method `each` or `batches`.
   *
   * With the option `group`, the members of this consumer group share the partitions. The group stores which messages
   * are processed, so the next run of the program continues after them. Without a group, the consumer reads all
   * partitions, and stores nothing.
   *
   * `options.from` sets where a consumer begins if it has no group, or if the group has no committed offset. By default
   * ('latest'), it reads only messages that are sent from now on. It can also begin at the oldest message ('earliest'),
   * at an offset (`49950`), with the last messages (`{ last: 50 }`), or at a time (`{ timestampMs }`).
   *
   * @param from - the topic to read (unrelated to `options.from`): a result of `topic()`, or a name. With a name, keys
   * are strings and values are JSON.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * await bus.send('orders', { key: '42', value: { item: 'two books' } });
   *
   * // Reads for ten seconds. Without a signal, the loop runs until the bus is closed.
   * const signal = AbortSignal.timeout(10_000);
   * for await (const { key, value } of bus.consume('orders', { group: 'billing', from: 'earliest', signal }))
   *   console.log(key, value);
   * await bus.close();
   * ```
   */
  consume<K, V>(
    from: Topic<never, never, K, V> | string,
    options: ConsumeOptions = {},
  ): Consumption<K, V> {
    checkOptions('bus.consume', options, consumeOptions());
    const topic = asTopic<K, V>(from as Topic<K, V>) as unknown as Topic<never, never, K, V>;
    const { group, partitions, rebalance } = options;
    const mayCreate = options.mayCreateTopics ?? false;
    noteSettings(this.cluster, topic);
    const open = async (signal: AbortSignalLike): Promise<Consumer> => {
      const waiting = { signal };
      let assigning: Promise<unknown> | undefined;
      const onTopicReplaced = (name: string): void => {
        if (group === undefined && partitions === undefined)
          assigning ??= assignAgain(this.cluster, consumer, name).finally(
            () => (assigning = undefined),
          );
        try {
          options.onTopicReplaced?.(name);
        } catch (error) {
          this.cluster.report(error);
        }
      };
      const { consumer, begin } = consumerWithBeginning(this.cluster, {
        ...options,
        ...rebalance,
        onTopicReplaced,
      });
      this.#consumers.add(consumer);
      consumer.onClosed(() => {
        this.#consumers.delete(consumer);
        this.status.removed(consumer);
      });
      try {
        if (group !== undefined) await consumer.subscribe([topic.name], waiting);
        else {
          const all =
            partitions ??
            (await this.cluster.topic(topic.name, { mayCreate })).partitions.map(
              (each) => each.partitionIndex,
            );
          await consumer.assign(
            all.map((partition) => ({ topic: topic.name, partition })),
            waiting,
          );
          await abortable(begin(), signal);
        }
      } catch (error) {
        await consumer.close();
        throw error;
      }
      this.status.added(consumer, group);
      return consumer;
    };
    return new Consumption(topic, open, this.#work, options);
  }

  /**
   * Returns a consumer for records whose keys and values are bytes. It is for programs that choose partitions and
   * offsets themselves. Other programs use `consume`. Close the consumer before you close the bus.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * await bus.send('orders', { value: 'two books' });
   *
   * const consumer = bus.newConsumer();
   * await consumer.assign([{ topic: 'orders', partition: 0 }]);
   * consumer.seek({ topic: 'orders', partition: 0 }, 'earliest');
   * const batch = await consumer.poll();
   * console.log(batch?.records.length);
   * await consumer.close({ abandon: true });
   * await bus.close();
   * ```
   */
  newConsumer(options: ConsumerOptions = {}): Consumer {
    return new Consumer(this.cluster, options);
  }

  /**
   * Reads a topic as a queue: the members of the group share the messages, not the partitions. So there can be more
   * members than partitions, and a slow message does not delay the others. Each message is accepted, released or
   * rejected on its own. Nothing happens until you iterate over the result, or call its method `each`.
   *
   * What you have to know:
   *
   * - **Each message is processed at least once.** The member holds a lock on the message while it processes the
   *   message. If the member crashes or loses its connection, another member gets the message.
   * - **A message that fails is delivered again.** By default, the group gives a message up after five attempts
   *   (`share.delivery.count.limit`). `deliveryCount` is the number of this attempt. `admin.listGivenUp` shows what
   *   was given up, and the broker can copy it to a dead-letter topic.
   * - **There is no order.** Use `consume` if messages with the same key must be processed one after the other.
   * - **A new group begins with the messages that are sent from now on**, unless you set `from: 'earliest'`.
   *
   * Queues need Apache Kafka 4.2 or later, or Odradek. A web page loads the code for queues when it first reads a
   * queue.
   *
   * @param from - a topic from `topic()`, or a name. With a name, keys are strings and values are JSON.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * await bus.send('emails', { value: { to: 'ada@example.org', text: 'Welcome!' } });
   *
   * // Start as many of these workers as you like. Without a signal, a worker runs until the bus is closed.
   * const signal = AbortSignal.timeout(10_000);
   * const emails = bus.queue('emails', { group: 'senders', from: 'earliest', concurrency: 4, signal });
   * await emails.each(async (message) => {
   *   if (!message.value.to.includes('@')) return message.reject(); // never try it again
   *   console.log('sent to', message.value.to); // if this throws, a worker gets the message again
   * });
   * await bus.close();
   * ```
   */
  queue<K, V>(from: Topic<never, never, K, V> | string, options: QueueOptions): Queue<K, V> {
    checkOptions('bus.queue', options, QUEUE_OPTIONS);
    const topic = asTopic<K, V>(from as Topic<K, V>) as unknown as Topic<never, never, K, V>;
    const { signal, concurrency = 1 } = options;
    noteSettings(this.cluster, topic);
    const open = async (activity: Activity) => {
      const part = await import('../queue/queue-reader.ts').catch((cause: unknown) => {
        throw new ConnectionLost('the code for queues cannot be loaded: check the network', {
          cause,
        });
      });
      throwIfAborted(activity.signal);
      const reader = new part.QueueReader(
        this.cluster,
        this.admin,
        { Fetched, LeaderSearch, prepareCodecs },
        topic,
        options,
        activity,
        () => {
          this.#queues.delete(reader);
          this.status.removed(reader.consumer);
        },
      );
      this.#queues.add(reader);
      try {
        await abortable(reader.start(), activity.signal);
      } catch (error) {
        await reader.close();
        throw error;
      }
      this.status.added(reader.consumer, options.group);
      return reader;
    };
    return new Queue(async (loop) => {
      if (!(concurrency >= 1)) throw new RangeError('concurrency must be at least 1');
      if (signal?.aborted === true) return undefined;
      if (this.#work.isStopping) throw new ClientClosed('the bus is closed');
      const activity = this.#work.open(`the queue ${topic.name}`, signal);
      activity.loopPlace = loop?.place;
      return open(activity).catch((error: unknown) => {
        activity.dispose();
        if (activity.signal.aborted) return undefined;
        throw error;
      });
    });
  }

  /**
   * Opens the cluster's coordination tree, a store of nodes like ZooKeeper's. It provides locks, elections, group
   * membership and counters. Only Odradek brokers have such a tree. Closing the bus closes the connection to the tree.
   * A web page loads the code for the tree when it first calls this method.
   *
   * @throws ConnectionLost when this code cannot be loaded
   */
  async coordination(options: CoordinationOptions = {}): Promise<Coordination> {
    const part = await import('../coordination/coordination.ts').catch((cause: unknown) => {
      const message = 'the code for coordination cannot be loaded: check the network';
      throw new ConnectionLost(message, { cause });
    });
    if (this.#closing !== undefined) throw new ClientClosed('the bus is closed');
    const coordination = new part.Coordination(this.cluster, options);
    this.#coordinations.push(coordination);
    return coordination;
  }

  /**
   * Closes the bus in two steps.
   *
   * 1. Loops over `consume` and `queue` start no further message. `close` waits for the handlers and loop bodies that
   *    are running, and for `run` and `each` of `Transactions`. They keep their locks and partitions, and can still
   *    send. After `timeoutMs`, `close` stops waiting and passes `HandlersAbandoned` to `onError`. Their messages are
   *    then delivered again. A later call with a shorter limit shortens the wait.
   * 2. It sends all messages that were passed to `send`, commits the offsets of processed messages, leaves the groups
   *    and closes all connections. If no broker can be reached, this takes until the producer gives up the unsent
   *    messages (`deliveryTimeoutMs`).
   *
   * A handler may call `close`. If it awaits the result, the bus closes without waiting for this handler, so its
   * message is delivered again. To finish the message first, do not await the result in the handler. Firefox and Safari
   * do not reveal who has called. There `close` waits for one second, unless you set a limit.
   *
   * Closes the producer and the consumers of the bus, but not consumers that `newConsumer` has returned.
   *
   * @throws RangeError when `timeoutMs` is negative or no number
   */
  close(options?: CloseOptions): Promise<void> {
    checkOptions('bus.close', options, CLOSE_OPTIONS);
    // `close` may be passed as a listener, and then gets other arguments.
    const timeoutMs = options?.timeoutMs ?? this.#closeTimeoutMs;
    checkCloseTimeout(timeoutMs);
    this.#signal?.removeEventListener('abort', this.#abort);
    this.#closing ??= new Promise((resolve) => this.#work.onOver(() => resolve(this.closeParts())));
    return this.#work.stop(timeoutMs, this.#closing);
  }

  /** For `await using`: the same as `close`. */
  [asyncDispose](): Promise<void> {
    return this.close();
  }

  readonly #abort = (): void => {
    void this.close();
  };

  /** The second step of `close`. A subclass closes its own parts here, so that running handlers can still use them. */
  protected async closeParts(): Promise<void> {
    const outcomes = await Promise.allSettled([
      this.producer.close(),
      ...[...this.#consumers].map((consumer) => consumer.close({ abandon: true })),
      ...[...this.#queues].map((queue) => queue.close()),
      ...this.#coordinations.map((coordination) => coordination.close()),
    ]);
    for (const outcome of outcomes)
      if (outcome.status === 'rejected') this.cluster.report(outcome.reason);
    this.cluster.close();
  }
}

/** Turns the addresses of `connect` into a list of hosts and ports. Throws RangeError when one is not `host:port`. */
export function parseBrokers(brokers: ConnectOptions['brokers']): readonly Endpoint[] {
  const list =
    typeof brokers === 'string'
      ? brokers.split(',').filter((each, at) => each.trim() !== '' || at === 0)
      : brokers;
  return list.map((broker) => {
    if (typeof broker !== 'string') return broker;
    const match = /^(?:\[([0-9A-Fa-f:.%]+)\]|([^:/[\]]+))(?::(\d{1,5}))?$/.exec(
      broker.trim().replace(/^PLAINTEXT:\/\//i, ''),
    );
    const port = Number(match?.[3] ?? PORT_DEFAULT);
    if (match === null || port > 65_535)
      throw new RangeError(`${JSON.stringify(withoutQuery(broker))} is not host:port`);
    return { host: match[1] ?? match[2] ?? '', port };
  });
}
