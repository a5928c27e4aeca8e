/**
 * Implements `Bus.consume`, with which an application reads the messages of a topic. The application can process them
 * one at a time, in parallel, or in batches.
 */
import { asyncIterator, type AbortSignalLike } from '@odradek/ports';
import type { Consumer } from '../consumer/consumer.ts';
import type { ConsumerRecord } from '../consumer/fetched.ts';
import { ClientClosed, SchemaMismatch } from '../errors/errors.ts';
import type { Activity } from './activity.ts';
import { callers, type Caller } from './callers.ts';
import { KeyedQueues } from './keyed-queues.ts';
import { decodeMessage } from './message.ts';
import type { Message } from './message.ts';
import type { RunningWork } from './running-work.ts';
import type { Topic } from './topic.ts';

/** How the messages of a topic are processed. */
export interface ConsumptionOptions {
  /** Reading ends when this signal is aborted. The loop then ends without an error. */
  readonly signal?: AbortSignalLike;
  /**
   * For `each`: how many messages are processed at the same time. Messages with the same key are still processed one
   * after the other.
   *
   * @defaultValue 1
   */
  readonly concurrency?: number;
  /**
   * For `batches`: the largest number of messages in a batch.
   *
   * @defaultValue 500
   */
  readonly batchRecordsMax?: number;
  /**
   * What happens to a record that does not fit the topic:
   *
   * - 'reject' ends the loop with `SchemaMismatch`.
   * - 'skip' ignores the record and marks it as processed.
   * - A function receives the error and the record, for example to store the record elsewhere. Then the record counts
   *   as processed.
   *
   * @defaultValue 'reject'
   */
  readonly onInvalid?:
    | 'reject'
    | 'skip'
    | ((error: SchemaMismatch, record: ConsumerRecord) => void | Promise<void>);
}

/** Messages of one partition, in order. */
export interface MessageBatch<K, V> {
  readonly topic: string;
  readonly partition: number;
  /** The offset after the last record that all in-sync replicas have. */
  readonly highWatermark: number;
  readonly messages: readonly Message<K, V>[];
}

const BATCH_RECORDS_MAX = 500;

/**
 * The messages of a topic, as `Bus.consume` returns them. Read them in one of three ways:
 *
 * - `for await (const message of consumption)` returns one message after the other. When the loop asks for the next
 *   message, the previous message counts as processed. If the loop ends with `break` or an error, the group delivers
 *   the last message again.
 * - `each(handler)` calls a function for each message, for up to `concurrency` messages in parallel.
 * - `batches()` returns lists of messages.
 *
 * Reading ends without an error when the signal is aborted or the bus is closed. It fails with errors that a retry
 * cannot solve. Each loop and each call of `each` or `batches` starts a consumer of its own.
 */
export class Consumption<K, V> implements AsyncIterable<Message<K, V>> {
  readonly #topic: Topic<never, never, K, V>;
  readonly #open: (signal: AbortSignalLike) => Promise<Consumer>;
  readonly #work: RunningWork;
  readonly #options: ConsumptionOptions;

  /** `open` creates a consumer for each reader. */
  constructor(
    topic: Topic<never, never, K, V>,
    open: (signal: AbortSignalLike) => Promise<Consumer>,
    work: RunningWork,
    options: ConsumptionOptions,
  ) {
    this.#topic = topic;
    this.#open = open;
    this.#work = work;
    this.#options = options;
  }

  /** For `for await`: one message after the other. */
  async *[asyncIterator](): AsyncGenerator<Message<K, V>, void, undefined> {
    const reading = await this.#start(callers()?.[1]);
    if (reading === undefined) return;
    const { consumer, activity } = reading;
    try {
      for (;;) {
        const record = await this.#next(reading);
        if (record === undefined) return;
        const message = await this.#decode(record);
        if (message !== undefined) {
          if (activity.signal.aborted) return;
          activity.begin();
          yield message;
        }
        consumer.finished(record);
        if (message !== undefined) activity.end();
      }
    } finally {
      await close(reading);
    }
  }

  /**
   * Returns the messages in batches. A batch contains up to `batchRecordsMax` messages of one partition. When the loop
   * asks for the next batch, all messages of the previous batch count as processed. If the loop ends with `break` or an
   * error, the group delivers the whole batch again.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * for (const value of ['one', 'two', 'three']) await bus.send('words', { value });
   *
   * const words = bus.consume('words', { group: 'archive', from: 'earliest', signal: AbortSignal.timeout(10_000) });
   * for await (const { partition, messages } of words.batches())
   *   console.log(partition, messages.map(({ value }) => value));
   * await bus.close();
   * ```
   */
  async *batches(): AsyncGenerator<MessageBatch<K, V>, void, undefined> {
    const { batchRecordsMax: maxRecords = BATCH_RECORDS_MAX } = this.#options;
    const reading = await this.#start(callers()?.[1]);
    if (reading === undefined) return;
    const { consumer, activity } = reading;
    const { signal } = activity;
    try {
      while (!signal.aborted) {
        const batch = await consumer
          .poll(signal, { maxRecords })
          .catch((error: unknown) => endOrThrow(activity, error));
        if (batch === undefined) return;
        const { topic, partition, records, highWatermark } = batch;
        const messages: Message<K, V>[] = [];
        for (const record of records) {
          const message = await this.#decode(record);
          if (message !== undefined) messages.push(message);
        }
        if (signal.aborted) return;
        activity.begin();
        if (messages.length > 0) yield { topic, partition, highWatermark, messages };
        for (const record of records) consumer.finished(record);
        activity.end();
      }
    } finally {
      await close(reading);
    }
  }

  /**
   * Calls `handler` for each message, for up to `concurrency` messages at the same time. A message is processed when
   * its handler has returned, or when the promise that it returned has resolved. Messages with the same key are
   * processed one after the other.
   *
   * Resolves when the signal is aborted or the bus is closed, and the running handlers have ended. If a handler throws,
   * `each` calls no further handlers, waits for those that are still running, and rejects with the error. The group
   * continues later at the first message that was not processed.
   *
   * @throws RangeError when `concurrency` is less than 1
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * await bus.send('orders', { key: '42', value: { item: 'two books' } });
   *
   * const signal = AbortSignal.timeout(10_000);
   * const orders = bus.consume('orders', { group: 'shipping', from: 'earliest', concurrency: 8, signal });
   * await orders.each(async ({ value }) => console.log('shipped', value));
   * await bus.close();
   * ```
   */
  async each(handler: (message: Message<K, V>) => void | Promise<void>): Promise<void> {
    const { concurrency = 1 } = this.#options;
    if (!(concurrency >= 1)) throw new RangeError('concurrency must be at least 1');
    const reading = await this.#start();
    if (reading === undefined) return;
    const { consumer, activity } = reading;
    const { signal, abandoned } = activity;
    const queues = new KeyedQueues(concurrency, undefined, activity);
    /** By partition. */
    const lastStarted: number[] = [];
    const work = activity.marked(async (record: ConsumerRecord): Promise<void> => {
      const { partition, offset } = record;
      // At the end, a record that waits for its key is still processed if a later one has started. Otherwise the later
      // one could not be committed.
      if (offset > (lastStarted[partition] ?? -1)) {
        if (signal.aborted) return;
        lastStarted[partition] = offset;
      } else if (abandoned.aborted) return;
      try {
        const message = await this.#decode(record);
        if (message !== undefined) await handler(message);
        consumer.finished(record);
      } catch (error) {
        activity.throwOrReport(error);
      }
    });
    signal.addEventListener('abort', () => queues.notify());
    let waiting: Promise<void> | undefined;
    try {
      while (queues.failure === undefined && !signal.aborted) {
        if (queues.isFull) {
          await queues.changed();
          continue;
        }
        const record = consumer.take();
        if (record === undefined) {
          // Waits in the background: a handler that fails while there are no records must end the loop at once.
          waiting ??= consumer.wait(signal).then(() => {
            waiting = undefined;
            queues.notify();
          });
          await queues.changed();
          continue;
        }
        queues.add(queueKeyOf(record), () => work(record));
      }
    } catch (error) {
      endOrThrow(activity, error);
    } finally {
      signal.abort(undefined);
      await queues.idle(abandoned);
      await close(reading);
    }
    if (queues.failure !== undefined) throw queues.failure.error;
  }

  /** Undefined if reading ends before the consumer has started. `loop` is the function that contains the loop. */
  async #start(loop?: Caller): Promise<Reading | undefined> {
    const { signal } = this.#options;
    if (signal?.aborted === true) return undefined;
    if (this.#work.isStopping) throw new ClientClosed('the bus is closed');
    const activity = this.#work.open(`the consumer of ${this.#topic.name}`, signal);
    activity.loopPlace = loop?.place;
    try {
      return { consumer: await this.#open(activity.signal), activity };
    } catch (error) {
      activity.dispose();
      return endOrThrow(activity, error);
    }
  }

  /** Undefined when reading has ended. */
  async #next({ consumer, activity }: Reading): Promise<ConsumerRecord | undefined> {
    try {
      while (!activity.signal.aborted) {
        const record = consumer.take();
        if (record !== undefined) return record;
        await consumer.wait(activity.signal);
      }
      return undefined;
    } catch (error) {
      return endOrThrow(activity, error);
    }
  }

  /** Undefined for a record that is skipped. */
  async #decode(record: ConsumerRecord): Promise<Message<K, V> | undefined> {
    // The servers of rooms leave notes for each other. Whoever asks for tombstones gets those that look like one.
    const isTombstone = record.value === null && this.#topic.tombstones;
    if (!isTombstone && record.headers.some(({ key }) => key === 'odradek.mark')) return undefined;
    try {
      return await decodeMessage(this.#topic, record);
    } catch (error) {
      const { onInvalid = 'reject' } = this.#options;
      if (onInvalid === 'reject' || !(error instanceof SchemaMismatch)) throw error;
      if (onInvalid !== 'skip') await onInvalid(error, record);
      return undefined;
    }
  }
}

interface Reading {
  readonly consumer: Consumer;
  readonly activity: Activity;
}

function close({ consumer, activity }: Reading): Promise<void> {
  const closing = consumer.close({ abandon: true });
  activity.dispose();
  return closing;
}

function endOrThrow({ signal }: Activity, error: unknown): undefined {
  if (signal.aborted) return undefined;
  throw error;
}

/** Records of a partition with the same key (by its bytes) share a queue. Records without a key need no order. */
function queueKeyOf({ partition, key }: ConsumerRecord): string | undefined {
  if (key === null) return undefined;
  let text = `${partition}:`;
  for (const byte of key) text += String.fromCharCode(byte);
  return text;
}
