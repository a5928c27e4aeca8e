/**
 * Reads messages from a queue, and decodes their keys and values. A queue is a topic that a share group reads
 * (KIP-932). The application can process the messages one at a time, or several at once.
 */
import { AcknowledgeType } from '@odradek/protocol';
import type { Admin } from '../admin/admin.ts';
import { KeyedQueues } from '../bus/keyed-queues.ts';
import { decodeMessage } from '../bus/message.ts';
import type { QueueOptions } from '../bus/queue.ts';
import type { Topic } from '../bus/topic.ts';
import type { Cluster } from '../cluster.ts';
import { backoffMs, pause } from '../retry.ts';
import type { RetryPolicy } from '../retry.ts';
import type { ClientParts } from './client-parts.ts';
import { Prefetch } from './prefetch.ts';
import { QueueConsumer } from './queue-consumer.ts';
import type { QueueRecord } from './delivery.ts';
import { QueueMessage } from './queue-message.ts';
import { queueSettingsOf } from './queue-options.ts';

/** The setting of a share group for `from`. */
const START = 'share.auto.offset.reset';
/**
 * The pauses after several failures in a row. Probably the program is broken then, or a service that it needs. Without
 * pauses, it would use up all attempts of all messages in a short time.
 */
const AFTER_FAILURES: RetryPolicy = { timeoutMs: 0, backoffMs: 100, backoffMaxMs: 30_000 };

export class QueueReader<K, V> {
  readonly consumer: QueueConsumer;
  readonly #cluster: Cluster;
  readonly #admin: Admin;
  readonly #topic: Topic<never, never, K, V>;
  readonly #options: QueueOptions;
  readonly #isOver: () => boolean;
  readonly #onClosed: () => void;
  /** How many messages have failed since the last one that was processed. */
  #failures = 0;

  constructor(
    cluster: Cluster,
    admin: Admin,
    parts: ClientParts,
    topic: Topic<never, never, K, V>,
    options: QueueOptions,
    isOver: () => boolean,
    onClosed: () => void,
  ) {
    this.#cluster = cluster;
    this.#admin = admin;
    this.#topic = topic;
    this.#options = options;
    this.#isOver = isOver;
    this.#onClosed = onClosed;
    const { concurrency = 1 } = options;
    const settings = queueSettingsOf(options);
    const prefetch = new Prefetch(concurrency);
    this.consumer = new QueueConsumer(cluster, parts, topic.name, settings, prefetch);
  }

  /** Joins the group. A missing topic is an error, because a queue would wait for it without a word. */
  async start(): Promise<void> {
    const { group, from, mayCreateTopics = false } = this.#options;
    await this.#cluster.topic(this.#topic.name, { mayCreate: mayCreateTopics });
    if (from !== undefined) {
      const [entry] = await this.#admin.describeConfig({ group }, [START]);
      if (entry?.value !== from) await this.#admin.alterConfig({ group }, { [START]: from });
    }
    this.consumer.start();
  }

  async *messages(): AsyncGenerator<QueueMessage<K, V>, void, undefined> {
    for (;;) {
      const record = await this.#next();
      if (record === undefined) return;
      const message = await this.#decode(record);
      if (message === undefined) continue;
      yield message;
      this.#failures = 0;
      this.consumer.finish(record, AcknowledgeType.ACCEPT);
    }
  }

  async each(handler: (message: QueueMessage<K, V>) => void | Promise<void>): Promise<void> {
    const { concurrency = 1, signal } = this.#options;
    const running = new KeyedQueues(concurrency, 0);
    const work = async (record: QueueRecord): Promise<void> => {
      const message = await this.#decode(record);
      if (message === undefined) return;
      try {
        await handler(message);
        this.#failures = 0;
        this.consumer.finish(record, AcknowledgeType.ACCEPT);
      } catch (error) {
        await this.#failed(error, record);
      }
    };
    let waiting: Promise<void> | undefined;
    try {
      while (signal?.aborted !== true && running.failure === undefined) {
        const record = running.isFull ? undefined : this.consumer.take();
        if (record !== undefined) {
          running.add(undefined, () => work(record));
          continue;
        }
        waiting ??= this.consumer.wait(signal).then(() => {
          waiting = undefined;
          running.notify();
        });
        await running.changed();
      }
    } catch (error) {
      this.#endOrThrow(error);
    } finally {
      await running.idle();
    }
    if (running.failure !== undefined) throw running.failure.error;
  }

  /** Reports the outcomes of all messages, and leaves the group. */
  async close(): Promise<void> {
    await this.consumer.close();
    this.#onClosed();
  }

  /** Undefined when reading has ended. */
  async #next(): Promise<QueueRecord | undefined> {
    const { signal } = this.#options;
    try {
      while (signal?.aborted !== true) {
        const record = this.consumer.take();
        if (record !== undefined) return record;
        await this.consumer.wait(signal);
      }
      return undefined;
    } catch (error) {
      return this.#endOrThrow(error);
    }
  }

  /** Undefined for a message that does not fit the topic. It is released, like one whose handler has failed. */
  async #decode(record: QueueRecord): Promise<QueueMessage<K, V> | undefined> {
    try {
      const message = await decodeMessage(this.#topic, record.record);
      return new QueueMessage(message, this.consumer, record);
    } catch (error) {
      await this.#failed(error, record);
      return undefined;
    }
  }

  async #failed(error: unknown, record: QueueRecord): Promise<void> {
    const { onFailed, signal } = this.#options;
    this.#failures += 1;
    await onFailed?.(error, record.record, record.deliveryCount);
    this.consumer.finish(record, AcknowledgeType.RELEASE);
    const { host } = this.#cluster;
    if (this.#failures > 1)
      await pause(host, backoffMs(host, AFTER_FAILURES, this.#failures - 2), signal).catch(
        () => {},
      );
  }

  readonly #endOrThrow = (error: unknown): undefined => {
    if (this.#isOver() || this.#options.signal?.aborted === true) return undefined;
    throw error;
  };
}
