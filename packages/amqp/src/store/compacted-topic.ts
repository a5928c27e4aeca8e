/** A compacted topic with one partition, which every AMQP server reads whole and in the same order. */
import { Consumer, type ConsumerRecord } from '@odradek/client';
import type { Logger } from '@odradek/ports';
import { ErrorCode, utf8Decode, utf8Encode } from '@odradek/protocol';
import { AmqpError, asAmqpError, ignoring } from '../errors.ts';
import type { KafkaClient } from './clients.ts';

export interface CompactedTopicOptions {
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly client: KafkaClient;
  readonly logger: Logger;
  /** A record for which it throws is logged and skipped. */
  readonly apply: (key: string, value: Uint8Array | null, offset: number) => void;
  /** Follows the records of each fetch. */
  readonly onApplied?: () => void;
}

/** The value is stored as JSON. Null deletes the key. */
export type Change = readonly [key: string, value: object | null];

const REPLICAS = 3;
const READ_TIMEOUT_MS = 30_000;
const CREATION_ATTEMPTS_MAX = 20;
const CREATION_PAUSE_MS = 250;

interface Waiting {
  readonly offset: number;
  readonly settle: (error?: Error) => void;
}

export class CompactedTopic {
  /** False until the records that existed at the start are applied. */
  isOpen = false;
  readonly #options: CompactedTopicOptions;
  readonly #partition: { readonly topic: string; readonly partition: number };
  readonly #waiting = new Set<Waiting>();
  /** The offset after the last record that was applied. */
  #nextOffset = 0;
  #consumer: Consumer | undefined;
  #opening: Promise<void> | undefined;

  constructor(options: CompactedTopicOptions) {
    this.#options = options;
    this.#partition = { topic: options.name, partition: 0 };
  }

  /** Creates the topic if necessary, and reads it. After a failure, the next call tries again. */
  open(): Promise<void> {
    return (this.#opening ??= this.#open().catch((error: unknown) => {
      void this.close();
      throw error;
    }));
  }

  /** Resolves when everything that any server had stored before the call is applied. */
  async sync(): Promise<void> {
    await this.open();
    await this.#readToEnd();
  }

  /** Resolves when the changes are stored and applied. They are stored in the order of the calls. */
  async write(changes: readonly Change[]): Promise<void> {
    const records = changes.map(([key, value]) => ({
      key: utf8Encode(key),
      value: value && utf8Encode(JSON.stringify(value)),
    }));
    await this.open();
    const last = (await this.#options.client.producer.send(this.#options.name, records)).at(-1);
    if (last === undefined) return;
    await (last.baseOffset < 0
      ? this.#readToEnd()
      : this.#readTo(last.baseOffset + last.recordCount));
  }

  async close(cause: Error = new AmqpError('forced', 'the server is stopping')): Promise<void> {
    const consumer = this.#consumer;
    this.#consumer = undefined;
    this.#opening = undefined;
    for (const { settle } of this.#waiting) settle(cause);
    await consumer?.close().catch(() => {});
  }

  async #open(): Promise<void> {
    const { cluster } = this.#options.client;
    await this.#createWhenPossible();
    const consumer = new Consumer(cluster, { from: 'earliest', mayCreateTopics: false });
    this.#consumer = consumer;
    await consumer.assign([this.#partition]);
    if (this.#nextOffset > 0) consumer.seek(this.#partition, this.#nextOffset);
    void this.#follow(consumer);
    await this.#readToEnd();
    this.isOpen = true;
  }

  /** The brokers of a new cluster register one after the other, so the first may be too few for the replicas. */
  async #createWhenPossible(): Promise<void> {
    const { clock } = this.#options.client.cluster.host;
    const tolerate = ignoring(ErrorCode.INVALID_REPLICATION_FACTOR);
    for (let attempt = 1; attempt < CREATION_ATTEMPTS_MAX; attempt++) {
      if (await this.#create().then(() => true, tolerate)) return;
      await new Promise<void>((resolve) => clock.setTimeout(resolve, CREATION_PAUSE_MS));
    }
    await this.#create();
  }

  async #create(): Promise<void> {
    const { name, client, configs } = this.#options;
    const { brokers, topics } = await client.cluster.metadata({ topics: [name] });
    if (topics[0]?.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return;
    // A cluster with fewer brokers may still be starting. So the topic gets the default replication factor then.
    const replicas = brokers.length >= REPLICAS ? { replicationFactor: REPLICAS } : {};
    await client.admin
      .createTopic({
        name,
        partitions: 1,
        ...replicas,
        configs: { 'cleanup.policy': 'compact', ...configs },
      })
      .catch(ignoring(ErrorCode.TOPIC_ALREADY_EXISTS));
  }

  async #follow(consumer: Consumer): Promise<void> {
    const { name, logger, onApplied } = this.#options;
    try {
      for (;;) {
        for (const record of (await consumer.poll())?.records ?? []) {
          this.#apply(record);
          this.#nextOffset = record.offset + 1;
          consumer.finished(record);
        }
        onApplied?.();
        for (const { offset, settle } of this.#waiting) if (offset <= this.#nextOffset) settle();
      }
    } catch (error) {
      if (consumer !== this.#consumer) return;
      logger.error(`${name} cannot be read; the server tries again`, { error });
      await this.close(asAmqpError(error));
    }
  }

  #apply({ key, value, offset }: ConsumerRecord): void {
    const { name, logger, apply } = this.#options;
    try {
      apply(key === null ? '' : utf8Decode(key), value, offset);
    } catch (error) {
      logger.error(`a record of ${name} is not understood`, { offset, error });
    }
  }

  async #readToEnd(): Promise<void> {
    const [end] = await this.#options.client.admin.listPartitionOffsets(
      [this.#partition],
      'latest',
    );
    await this.#readTo(end!.offset);
  }

  #readTo(offset: number): Promise<void> {
    if (offset <= this.#nextOffset) return Promise.resolve();
    const { name, client } = this.#options;
    const { clock } = client.cluster.host;
    return new Promise((resolve, reject) => {
      const settle = (error?: Error): void => {
        clock.clearTimeout(timer);
        this.#waiting.delete(waiting);
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiting = { offset, settle };
      const timer = clock.setTimeout(
        () => settle(new AmqpError('internal', `${name} could not be read in time`)),
        READ_TIMEOUT_MS,
      );
      this.#waiting.add(waiting);
    });
  }
}
