/**
 * Stores the definitions of queues, exchanges, bindings and subscriptions in a compacted topic, and keeps a copy of
 * them in memory. Every AMQP server of a cluster consumes this topic. A server changes its copy only when it reads a
 * record from the topic, so all servers apply the changes in the same order.
 */
import { Consumer, type ConsumerRecord } from '@odradek/client';
import type { Logger } from '@odradek/ports';
import { ErrorCode, utf8Decode, utf8Encode } from '@odradek/protocol';
import { AmqpError, asAmqpError, ignoring } from '../errors.ts';
import { DEFINITIONS_BYTES_MAX, DEFINITIONS_MAX, DEFINITION_BYTES_MAX } from '../limits.ts';
import type { KafkaClient } from './clients.ts';
import type { Definition, DefinitionOf, Kind } from './definitions.ts';
import { DEFINITIONS_TOPIC } from './names.ts';

export type OnChange = (before: Definition | undefined, after: Definition | undefined) => void;

const PARTITION = { topic: DEFINITIONS_TOPIC, partition: 0 };
const REPLICAS = 3;
const CONFIGS = { 'cleanup.policy': 'compact', 'segment.bytes': String(4 * 1024 * 1024) };
const READ_TIMEOUT_MS = 30_000;

interface Waiting {
  readonly offset: number;
  readonly settle: (error?: Error) => void;
}

export class DefinitionLog {
  readonly #client: KafkaClient;
  readonly #logger: Logger;
  readonly #byKind = new Map<string, Map<string, Definition>>();
  readonly #listeners: OnChange[] = [];
  readonly #waiting = new Set<Waiting>();
  #size = 0;
  /** Includes the definitions that are being written. */
  #bytes = 0;
  #isOpen = false;
  /** The offset after the last record that was applied. */
  #nextOffset = 0;
  #consumer: Consumer | undefined;
  #opening: Promise<void> | undefined;

  constructor(client: KafkaClient, logger: Logger) {
    this.#client = client;
    this.#logger = logger;
  }

  /** False until the records that existed at the start are applied. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  get<K extends Kind>(kind: K, name: string): DefinitionOf<K> | undefined {
    return this.#byKind.get(kind)?.get(name) as DefinitionOf<K> | undefined;
  }

  all<K extends Kind>(kind: K): readonly DefinitionOf<K>[] {
    return [...(this.#byKind.get(kind)?.values() ?? [])] as DefinitionOf<K>[];
  }

  onChange(listener: OnChange): void {
    this.#listeners.push(listener);
  }

  /** Creates the topic if necessary, and reads it. After a failure, the next call tries again. */
  open(): Promise<void> {
    return (this.#opening ??= this.#open().catch((error: unknown) => {
      void this.close();
      throw error;
    }));
  }

  /** Resolves when the copy contains every change that any server had stored before the call. */
  async sync(): Promise<void> {
    await this.open();
    await this.#readToEnd();
  }

  /** Resolves when the changes are stored, and the copy contains them. */
  async write(added: readonly Definition[], removed: readonly Definition[] = []): Promise<void> {
    await this.open();
    const isNew = added.some((it) => it.kind !== 'server' && !this.get(it.kind, it.name));
    if (isNew && this.#size >= DEFINITIONS_MAX)
      throw new AmqpError(
        'limit-exceeded',
        `there are ${DEFINITIONS_MAX} queues, exchanges, bindings and subscriptions: delete some`,
      );
    const bytes = added.reduce((sum, it) => sum + sizeOf(it), 0);
    if (isNew && bytes > DEFINITION_BYTES_MAX)
      throw new AmqpError(
        'precondition-failed',
        `a definition with its names and arguments may have ${DEFINITION_BYTES_MAX} bytes`,
      );
    if (isNew && this.#bytes + bytes > DEFINITIONS_BYTES_MAX)
      throw new AmqpError(
        'limit-exceeded',
        `the queues, exchanges, bindings and subscriptions may have ${DEFINITIONS_BYTES_MAX} bytes: delete some`,
      );
    this.#bytes += bytes;
    try {
      await this.#store(added, removed);
    } finally {
      this.#bytes -= bytes;
    }
  }

  async #store(added: readonly Definition[], removed: readonly Definition[]): Promise<void> {
    const keyOf = ({ kind, name }: Definition): Uint8Array => utf8Encode(`${kind}/${name}`);
    const records = [
      ...removed.map((it) => ({ key: keyOf(it), value: null })),
      ...added.map((it) => ({ key: keyOf(it), value: utf8Encode(JSON.stringify(it)) })),
    ];
    const last = (await this.#client.producer.send(DEFINITIONS_TOPIC, records)).at(-1);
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
    const { admin, cluster } = this.#client;
    const { brokers, topics } = await cluster.metadata({ topics: [DEFINITIONS_TOPIC] });
    if (topics[0]?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      // A cluster with fewer brokers may still be starting. So the topic gets the default replication factor then.
      const replicas = brokers.length >= REPLICAS ? { replicationFactor: REPLICAS } : {};
      await admin
        .createTopic({
          name: DEFINITIONS_TOPIC,
          partitions: 1,
          ...replicas,
          configs: CONFIGS,
        })
        .catch(ignoring(ErrorCode.TOPIC_ALREADY_EXISTS));
    }
    const consumer = new Consumer(cluster, { from: 'earliest', mayCreateTopics: false });
    this.#consumer = consumer;
    await consumer.assign([PARTITION]);
    if (this.#nextOffset > 0) consumer.seek(PARTITION, this.#nextOffset);
    void this.#follow(consumer);
    await this.#readToEnd();
    this.#isOpen = true;
  }

  async #follow(consumer: Consumer): Promise<void> {
    try {
      for (;;) {
        for (const record of (await consumer.poll())?.records ?? []) {
          this.#apply(record);
          this.#nextOffset = record.offset + 1;
          consumer.finished(record);
        }
        for (const { offset, settle } of this.#waiting) if (offset <= this.#nextOffset) settle();
      }
    } catch (error) {
      if (consumer !== this.#consumer) return;
      this.#logger.error(`${DEFINITIONS_TOPIC} cannot be read; the server tries again`, { error });
      await this.close(asAmqpError(error));
    }
  }

  #apply({ key, value, offset }: ConsumerRecord): void {
    const [, kind = '', name = ''] =
      /^(\w+)\/(.*)$/s.exec(utf8Decode(key ?? new Uint8Array())) ?? [];
    const ofKind = this.#byKind.get(kind) ?? new Map<string, Definition>();
    this.#byKind.set(kind, ofKind);
    const before = ofKind.get(name);
    try {
      const after = value === null ? undefined : (JSON.parse(utf8Decode(value)) as Definition);
      if (after === undefined) ofKind.delete(name);
      else if (after.kind === kind && after.name === name) ofKind.set(name, after);
      else throw new Error('the value does not match the key');
      this.#size += Number(after !== undefined) - Number(before !== undefined);
      this.#bytes += sizeOf(after) - sizeOf(before);
      for (const listener of this.#listeners) listener(before, after);
    } catch (error) {
      this.#logger.error(`a record of ${DEFINITIONS_TOPIC} is not a definition`, { offset, error });
    }
  }

  async #readToEnd(): Promise<void> {
    const [end] = await this.#client.admin.listPartitionOffsets([PARTITION], 'latest');
    await this.#readTo(end!.offset);
  }

  #readTo(offset: number): Promise<void> {
    if (offset <= this.#nextOffset) return Promise.resolve();
    const { clock } = this.#client.cluster.host;
    return new Promise((resolve, reject) => {
      const settle = (error?: Error): void => {
        clock.clearTimeout(timer);
        this.#waiting.delete(waiting);
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiting = { offset, settle };
      const timer = clock.setTimeout(
        () => settle(new AmqpError('internal', `${DEFINITIONS_TOPIC} could not be read in time`)),
        READ_TIMEOUT_MS,
      );
      this.#waiting.add(waiting);
    });
  }
}

const sizeOf = (definition: Definition | undefined): number =>
  definition === undefined ? 0 : JSON.stringify(definition).length;
