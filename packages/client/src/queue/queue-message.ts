/** A message of a queue. A queue is a topic that a share group reads (KIP-932). */
import { AcknowledgeType } from '@odradek/protocol';
import type { Message } from '../bus/message.ts';
import type { QueueRecord } from './delivery.ts';
import type { QueueConsumer } from './queue-consumer.ts';

/**
 * A message of a queue. While a member processes the message, no other member gets it.
 *
 * If you call `accept`, `release` or `reject`, only the first of these calls counts. It does not matter then how the
 * handler or the loop ends.
 */
export class QueueMessage<K = unknown, V = unknown> implements Message<K, V> {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly key: K | null;
  readonly value: V;
  readonly headers: Message['headers'];
  /**
   * The number of this attempt: 1 for the first. An attempt that ended with a crash is not always counted, so a message
   * with 1 may have been started before.
   */
  readonly deliveryCount: number;
  readonly #consumer: QueueConsumer;
  readonly #record: QueueRecord;

  constructor(message: Message<K, V>, consumer: QueueConsumer, record: QueueRecord) {
    this.topic = message.topic;
    this.partition = message.partition;
    this.offset = message.offset;
    this.timestampMs = message.timestampMs;
    this.key = message.key;
    this.value = message.value;
    this.headers = message.headers;
    this.deliveryCount = record.deliveryCount;
    this.#consumer = consumer;
    this.#record = record;
  }

  /**
   * Reports that the message is processed. Most programs do not need this call, because a handler that ends without an
   * error accepts its message.
   */
  accept(): void {
    this.#consumer.finish(this.#record, AcknowledgeType.ACCEPT);
  }

  /** Gives the message back. Then the group delivers it again, to this member or to another one. */
  release(): void {
    this.#consumer.finish(this.#record, AcknowledgeType.RELEASE);
  }

  /** Gives the message up. The group never delivers it again, and notes it in its dead-letter topic if it has one. */
  reject(): void {
    this.#consumer.finish(this.#record, AcknowledgeType.REJECT);
  }

  /**
   * Renews the lock on the message. The client renews the lock by itself while the message is processed, but the lock
   * can still be lost. So before a step that must not happen twice, await `renew` as a check. If the promise resolves,
   * this member still has the lock.
   *
   * @throws LockLost when this member no longer has the lock. Another member may already process the message.
   */
  renew(): Promise<void> {
    return this.#consumer.renew(this.#record);
  }
}
