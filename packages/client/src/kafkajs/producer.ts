/**
 * Implements KafkaJS's producer API on top of Odradek's own `Producer` class (imported here as `Accumulator`). KafkaJS
 * accepts `acks` and `compression` with each call, but Odradek's class takes them in its constructor. This module
 * therefore creates a separate `Accumulator` whenever a call uses a new combination of these two options.
 */
import type { Cluster } from '../cluster/cluster.ts';
import { Producer as Accumulator } from '../producer/producer.ts';
import type { ProducerRecord as OutgoingRecord } from '../producer/producer-options.ts';
import type { Delivery } from '../producer/sinks.ts';
import { toBytes, toHeaderInputs, toTimestampMs } from './bytes.ts';
import { CODEC_NAMES, CompressionTypes, producerEvents } from './constants.ts';
import { afterCall, afterRetries } from './error-mapping.ts';
import { KafkaJSError, KafkaJSNonRetriableError } from './errors.ts';
import { Emitter } from './events.ts';
import type { KafkaJSHost } from './host.ts';
import { defaultPartitionerFor } from './partitioners.ts';
import type { RetryPlan } from './retry-plan.ts';
import { Session } from './session.ts';
import { PartitionCache } from './topic-metadata.ts';
import { ProducerTransactions } from './transactions.ts';
import type { RecordTarget } from './transactions.ts';
import type {
  KafkaConfig,
  Logger,
  Message,
  PartitionerArgs,
  Producer,
  ProducerBatch,
  ProducerConfig,
  RecordMetadata,
} from './types.ts';

const ACKS = new Map<number, 'all' | 1 | 0>([
  [-1, 'all'],
  [1, 1],
  [0, 0],
]);
const METADATA_MAX_AGE_MS = 300_000;
/** KafkaJS has no delivery timeout. There, a send ends after its retries, each of which may take `requestTimeout`. */
const deliveryTimeoutMs = ({ policy, retries }: RetryPlan, requestTimeoutMs: number): number =>
  Math.min(policy.timeoutMs + requestTimeoutMs * Math.min(retries + 1, 10), 2 ** 31 - 1);

export function createProducer<B extends Uint8Array>(
  host: KafkaJSHost<B>,
  config: KafkaConfig,
  options: ProducerConfig,
  plan: RetryPlan,
  rootLogger: Logger,
): Producer {
  if (options.idempotent === true && plan.retries < 1)
    throw new KafkaJSNonRetriableError(
      'Idempotent producer must allow retries to protect against transient errors',
    );
  const logger = rootLogger.namespace('Producer');
  const emitter = new Emitter('producer', producerEvents, host.clock, logger);
  const session = new Session({ host, config, plan, emitter, events: producerEvents });
  const sender = new BatchSender(host, session, options);
  const transactions = new ProducerTransactions(session, options);
  let status: 'disconnected' | 'connected' | 'disconnecting' = 'disconnected';

  const sendBatch = async (
    batch: ProducerBatch,
    target?: RecordTarget,
  ): Promise<RecordMetadata[]> => {
    checkBatch(batch, options.idempotent === true || target !== undefined);
    if (status === 'disconnecting')
      throw new KafkaJSNonRetriableError(
        "The producer is disconnecting; therefore, it can't safely accept messages anymore",
      );
    if (status === 'disconnected') throw new KafkaJSError('The producer is disconnected');
    try {
      return await sender.send(batch, target);
    } catch (error) {
      const failure = afterCall(error, plan);
      logger.error(`Failed to send messages: ${failure.message}`);
      throw failure;
    }
  };

  return {
    async connect() {
      await session.connect();
      status = 'connected';
    },
    async disconnect() {
      status = 'disconnecting';
      await sender.close();
      session.disconnect();
      status = 'disconnected';
    },
    isIdempotent: () => options.idempotent ?? false,
    events: producerEvents,
    on: (eventName: string, listener: (event: never) => unknown) => emitter.on(eventName, listener),
    send: ({ topic, messages, ...rest }) =>
      sendBatch({ ...rest, topicMessages: [{ topic, messages }] }),
    sendBatch: (batch) => sendBatch(batch),
    async transaction() {
      try {
        return await transactions.begin(sendBatch);
      } catch (error) {
        throw afterRetries(error, plan);
      }
    },
    logger: () => logger,
  };
}

function checkBatch({ acks = -1, topicMessages = [] }: ProducerBatch, idempotent: boolean): void {
  if (topicMessages.some(({ topic }) => !topic))
    throw new KafkaJSNonRetriableError('Invalid topic');
  if (idempotent && acks !== -1)
    throw new KafkaJSNonRetriableError(
      "Not requiring ack for all messages invalidates the idempotent producer's EoS guarantees",
    );
  if (!ACKS.has(acks)) throw new KafkaJSNonRetriableError(`Invalid acks ${acks}: -1, 0 or 1`);
  for (const { topic, messages } of topicMessages) {
    if (!Array.isArray(messages))
      throw new KafkaJSNonRetriableError(
        `Invalid messages array [${String(messages)}] for topic "${topic}"`,
      );
    const empty = messages.find(({ value }) => value === undefined);
    if (empty !== undefined)
      throw new KafkaJSNonRetriableError(
        `Invalid message without value for topic "${topic}": ${JSON.stringify(empty)}`,
      );
  }
}

class BatchSender<B extends Uint8Array> {
  readonly #session: Session<B>;
  readonly #options: ProducerConfig;
  readonly #partition: (args: PartitionerArgs) => number;
  readonly #accumulators = new Map<string, Accumulator>();
  #topics: PartitionCache | undefined;
  #cluster: Cluster | undefined;

  constructor(host: KafkaJSHost<B>, session: Session<B>, options: ProducerConfig) {
    this.#session = session;
    this.#options = options;
    this.#partition = (options.createPartitioner ?? defaultPartitionerFor(host.random))();
  }

  async send(
    { acks = -1, compression = CompressionTypes.None, topicMessages = [] }: ProducerBatch,
    target?: RecordTarget,
  ): Promise<RecordMetadata[]> {
    const accumulator = this.#accumulator(acks, compression);
    const byTopic = new Map<string, Message[]>();
    for (const { topic, messages } of topicMessages)
      byTopic.set(topic, [...(byTopic.get(topic) ?? []), ...messages]);
    const answers = await Promise.all(
      [...byTopic].map(async ([topic, messages]) => {
        // Known metadata is not awaited, so that calls in the same turn of the event loop keep their order.
        const known = this.#topics!.known(topic);
        const partitionMetadata = known ?? (await this.#topics!.load(topic));
        const records = messages.map((message) =>
          toRecord(message, this.#partition({ topic, partitionMetadata, message })),
        );
        try {
          const sent =
            target?.send(topic, records, compression) ?? accumulator.send(topic, records);
          return toMetadata(topic, await sent);
        } catch (error) {
          // The topic may have been deleted and created again.
          this.#topics?.forget(topic);
          throw error;
        }
      }),
    );
    return acks === 0 ? [] : answers.flat();
  }

  async close(): Promise<void> {
    const accumulators = [...this.#accumulators.values()];
    this.#accumulators.clear();
    this.#cluster = undefined;
    await Promise.all(accumulators.map((each) => each.close()));
  }

  /**
   * Returns the producer for a combination of `acks` and `compression`. All these producers share their connections.
   *
   * With `acks` -1, the producer always sends sequence numbers, so a repeated batch is never written twice. KafkaJS
   * sends sequence numbers only if `idempotent` is set.
   */
  #accumulator(acks: number, compression: CompressionTypes): Accumulator {
    const { cluster, plan, requestTimeoutMs } = this.#session;
    const { allowAutoTopicCreation = true, metadataMaxAge = METADATA_MAX_AGE_MS } = this.#options;
    if (cluster !== this.#cluster) {
      this.#cluster = cluster;
      this.#accumulators.clear();
      this.#topics = new PartitionCache(cluster, allowAutoTopicCreation, metadataMaxAge);
    }
    const key = `${acks} ${compression}`;
    let accumulator = this.#accumulators.get(key);
    if (accumulator === undefined) {
      const codec = CODEC_NAMES[compression];
      accumulator = new Accumulator(cluster, {
        acks: ACKS.get(acks)!,
        ...(codec !== undefined && { compression: codec }),
        mayCreateTopics: Boolean(allowAutoTopicCreation),
        deliveryTimeoutMs: deliveryTimeoutMs(plan, requestTimeoutMs),
        maxBlockMs: Math.max(plan.policy.timeoutMs, requestTimeoutMs),
      });
      this.#accumulators.set(key, accumulator);
    }
    return accumulator;
  }
}

function toRecord({ key, value, headers, timestamp }: Message, partition: number): OutgoingRecord {
  return {
    key: toBytes(key),
    value: toBytes(value),
    partition,
    ...(headers !== undefined && headers !== null && { headers: toHeaderInputs(headers) }),
    ...(timestamp !== undefined && timestamp !== null && { timestampMs: toTimestampMs(timestamp) }),
  };
}

/** Returns one entry for each partition, with the offset of its first record. */
function toMetadata(topicName: string, deliveries: readonly Delivery[]): RecordMetadata[] {
  const first = new Map<number, number>();
  for (const { partition, baseOffset } of deliveries)
    first.set(partition, Math.min(first.get(partition) ?? baseOffset, baseOffset));
  return [...first].map(([partition, baseOffset]) => ({
    topicName,
    partition,
    errorCode: 0,
    baseOffset: String(baseOffset),
    logAppendTime: '-1',
    logStartOffset: '0',
  }));
}
