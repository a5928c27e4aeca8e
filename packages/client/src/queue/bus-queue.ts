/**
 * Defines `Queue`, which an application gets from `Bus.queue` and uses to read messages. In Odradek, a queue is a topic
 * that is read through a share group (KIP-932).
 */
import { asyncIterator, type AbortSignalLike } from '@odradek/ports';
import type { OptionTable } from '@odradek/ports/options';
import type { ConsumerRecord } from '../consumer/fetched.ts';
import type { QueueMessage } from './queue-message.ts';
import type { QueueConsumerOptions } from './queue-options.ts';
import { callers, type Caller } from '../bus/callers.ts';

/** Which queue to read, and how. */
export interface QueueOptions extends QueueConsumerOptions {
  /** Reading ends when this signal is aborted. The loop then ends without an error. */
  readonly signal?: AbortSignalLike;
  /**
   * For `each`: how many messages are processed at the same time.
   *
   * @defaultValue 1
   */
  readonly concurrency?: number;
  /**
   * Called when the handler that you passed to `each` has thrown an error, or when a message does not fit the topic.
   * The arguments are the error, the received record, and how often the record was delivered. Afterwards the message is
   * released, so that it is delivered again. To prevent this, your handler for `each` can call `message.reject()`
   * instead of throwing an error.
   */
  readonly onFailed?: (
    error: unknown,
    record: ConsumerRecord,
    deliveryCount: number,
  ) => void | Promise<void>;
  /**
   * Whether the broker may create a missing topic. For this, the broker's setting `auto.create.topics.enable` must be
   * on.
   *
   * @defaultValue false
   */
  readonly mayCreateTopics?: boolean;
}

export const QUEUE_OPTIONS: OptionTable<QueueOptions> = {
  group: 'string',
  from: 'string',
  maxRecords: 'numeric',
  maxWaitMs: 'numeric',
  fetchMaxBytes: 'numeric',
  rackId: 'string',
  signal: 'object',
  concurrency: 'numeric',
  onFailed: 'function',
  mayCreateTopics: 'truthy',
};

/** The part of a reader that is used here. */
interface Reader<K, V> {
  messages(): AsyncIterable<QueueMessage<K, V>>;
  each(handler: (message: QueueMessage<K, V>) => void | Promise<void>): Promise<void>;
  close(): Promise<void>;
}

/**
 * The messages of a queue, as `Bus.queue` returns them. Read them in one of two ways:
 *
 * - `for await (const message of queue)` returns one message after the other. When the loop asks for the next message,
 *   the previous message is accepted. If the loop ends with `break` or an error, the last message is released.
 * - `each(handler)` calls a function for each message, for up to `concurrency` messages in parallel.
 *
 * Reading ends without an error when the signal is aborted or the bus is closed. Then the member reports which messages
 * are accepted, released or rejected, and leaves the group.
 */
export class Queue<K, V> implements AsyncIterable<QueueMessage<K, V>> {
  readonly #open: (loop?: Caller) => Promise<Reader<K, V> | undefined>;

  /**
   * `open` joins the group. It resolves with undefined if the signal is already aborted. It also imports the code for
   * share groups, so that code is not loaded until a program first reads from a queue.
   */
  constructor(open: (loop?: Caller) => Promise<Reader<K, V> | undefined>) {
    this.#open = open;
  }

  /** For `for await`: one message after the other. */
  async *[asyncIterator](): AsyncGenerator<QueueMessage<K, V>, void, undefined> {
    const reader = await this.#open(callers()?.[1]);
    if (reader === undefined) return;
    try {
      yield* reader.messages();
    } finally {
      await reader.close();
    }
  }

  /**
   * Calls `handler` for each message, for up to `concurrency` messages at the same time. A message is accepted when its
   * handler has returned, or when the promise of the handler has resolved. If the handler throws, the message is
   * released, and `each` continues. After several failures in a row, `each` pauses between messages.
   *
   * Resolves when the signal is aborted or the bus is closed, and the running handlers have ended.
   *
   * @throws RangeError when `concurrency` is less than 1
   */
  async each(handler: (message: QueueMessage<K, V>) => void | Promise<void>): Promise<void> {
    const reader = await this.#open();
    if (reader === undefined) return;
    try {
      await reader.each(handler);
    } finally {
      await reader.close();
    }
  }
}
