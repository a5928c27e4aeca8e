/**
 * Reads messages from a queue, and decodes their keys and values. A queue is a topic that a share group reads
 * (KIP-932). The application can process the messages one at a time, or several at once.
 */
import { AcknowledgeType } from '@odradek/protocol';
import type { Admin } from '../admin/admin.ts';
import type { Activity } from '../bus/activity.ts';
import { KeyedQueues } from '../bus/keyed-queues.ts';
import { decodeMessage } from '../bus/message.ts';
import type { QueueOptions } from './bus-queue.ts';
import type { Topic } from '../bus/topic.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { backoffMs, pause } from '../errors/retry.ts';
import type { RetryPolicy } from '../errors/retry.ts';
import type { ClientParts } from './client-parts.ts';
import { Prefetch, type Slots } from './prefetch.ts';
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
  readonly #activity: Activity;
  readonly #slots: Slots;
  readonly #onClosed: () => void;
  /** How many messages have failed since the last one that was processed. */
  #failures = 0;
  /**
   * A broker that counts every delivery may have sent records before reading was stopped. They would lose an attempt,
   * so they are still started. This is how many more may be. While it is above 0, it counts as a running handler.
   */
  #lateStartsLeft = 0;

  constructor(
    cluster: Cluster,
    admin: Admin,
    parts: ClientParts,
    topic: Topic<never, never, K, V>,
    options: QueueOptions,
    activity: Activity,
    onClosed: () => void,
  ) {
    this.#cluster = cluster;
    this.#admin = admin;
    this.#topic = topic;
    this.#options = options;
    this.#activity = activity;
    this.#onClosed = onClosed;
    const { concurrency = 1 } = options;
    const settings = queueSettingsOf(options);
    const prefetch = new Prefetch(concurrency);
    this.consumer = new QueueConsumer(cluster, parts, topic.name, settings, prefetch);
    this.#slots = prefetch.slots;
    activity.signal.addEventListener('abort', () => this.#stop());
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
      const isBegun = !record.mustAnnounce || (await this.#begin(record));
      const message = isBegun ? await this.#decode(record) : undefined;
      if (message !== undefined) {
        yield message;
        this.#accept(record);
      }
      if (record.mustRunAlone) await this.consumer.reported(record);
      this.consumer.freeSlot();
      this.#activity.end();
    }
  }

  async each(handler: (message: QueueMessage<K, V>) => void | Promise<void>): Promise<void> {
    const activity = this.#activity;
    const running = new KeyedQueues(this.#slots.concurrency, 0, activity);
    const work = activity.marked(async (record: QueueRecord): Promise<void> => {
      try {
        if (record.mustAnnounce && !(await this.#begin(record))) return;
        const message = await this.#decode(record);
        try {
          if (message === undefined) return;
          await handler(message);
          this.#accept(record);
        } catch (error) {
          await this.#failed(error, record);
        }
      } catch (error) {
        activity.signal.abort(error);
        activity.throwOrReport(error);
      } finally {
        this.consumer.freeSlot();
      }
    });
    activity.signal.addEventListener('abort', () => running.notify());
    let waiting: Promise<void> | undefined;
    try {
      while (this.#mayStart() && running.failure === undefined) {
        const record = running.isFull ? undefined : this.consumer.take();
        if (record === undefined) {
          waiting ??= this.consumer.wait().then(() => {
            waiting = undefined;
            running.notify();
          });
          await running.changed();
          continue;
        }
        if (record.mustRunAlone) await running.idle(activity.abandoned);
        running.add(undefined, () => work(record));
        this.#noteStart();
        if (!record.mustRunAlone) continue;
        await running.idle(activity.abandoned);
        await this.consumer.reported(record);
      }
    } catch (error) {
      this.#endOrThrow(error);
    } finally {
      activity.signal.abort(undefined);
      this.#endLateStarts();
      await running.idle(activity.abandoned);
    }
    if (running.failure !== undefined) throw running.failure.error;
  }

  /** Reports the outcomes of all messages, and leaves the group. */
  async close(): Promise<void> {
    const closing = this.consumer.close();
    this.#activity.dispose();
    await closing;
    this.#onClosed();
  }

  /** The record has a slot, and counts as a running handler. Undefined when reading has ended. */
  async #next(): Promise<QueueRecord | undefined> {
    try {
      while (this.#mayStart()) {
        const record = this.consumer.take();
        if (record !== undefined) {
          this.#activity.begin();
          this.#noteStart();
          return record;
        }
        await this.consumer.wait();
      }
      return undefined;
    } catch (error) {
      return this.#endOrThrow(error);
    }
  }

  #stop(): void {
    this.consumer.stop();
    if (!this.consumer.expectsCounted) return;
    this.#lateStartsLeft = Math.max(0, this.#slots.concurrency - this.#slots.busy);
    if (this.#lateStartsLeft > 0) this.#activity.begin();
  }

  #mayStart(): boolean {
    const { signal, abandoned } = this.#activity;
    if (!signal.aborted) return true;
    if (abandoned.aborted || !this.consumer.expectsCounted) this.#endLateStarts();
    return this.#lateStartsLeft > 0;
  }

  #noteStart(): void {
    if (this.#lateStartsLeft > 1) this.#lateStartsLeft -= 1;
    else this.#endLateStarts();
  }

  #endLateStarts(): void {
    if (this.#lateStartsLeft === 0) return;
    this.#lateStartsLeft = 0;
    this.#activity.end();
  }

  /** Resolves with whether the record is to be processed. */
  async #begin(record: QueueRecord): Promise<boolean> {
    const { signal } = this.#activity;
    const isStopped = (): boolean => signal.aborted;
    if (!isStopped() && !(await this.consumer.begin(record))) return false;
    if (isStopped()) this.consumer.giveBack(record);
    return !isStopped();
  }

  #accept(record: QueueRecord): void {
    this.#failures = 0;
    this.consumer.finish(record, AcknowledgeType.ACCEPT);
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
    const { onFailed } = this.#options;
    const { signal } = this.#activity;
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
    if (this.#activity.signal.aborted || this.#cluster.isClosed) return undefined;
    throw error;
  };
}
