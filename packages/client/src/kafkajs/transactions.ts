/**
 * Implements KafkaJS's transaction API on top of Odradek's own client. A producer can have only one open transaction,
 * which the application must commit or abort before it begins the next.
 */
import type { Cluster } from '../cluster/cluster.ts';
import type { ProducerRecord as OutgoingRecord } from '../producer/producer-options.ts';
import type { Delivery } from '../producer/sinks.ts';
import { Transactions } from '../transactions/transactions.ts';
import { CODEC_NAMES } from './constants.ts';
import type { CompressionTypes } from './constants.ts';
import { toKafkaJS } from './error-mapping.ts';
import { KafkaJSNonRetriableError } from './errors.ts';
import type { Session } from './session.ts';
import type { ProducerBatch, ProducerConfig, RecordMetadata, Transaction } from './types.ts';

/** Sends records as part of a transaction. */
export interface RecordTarget {
  send(
    topic: string,
    records: readonly OutgoingRecord[],
    compression: CompressionTypes,
  ): Promise<readonly Delivery[]>;
}

/** Sends a batch as the producer does, but as part of the target's transaction. */
export type SendBatch = (batch: ProducerBatch, target: RecordTarget) => Promise<RecordMetadata[]>;

export class ProducerTransactions<B extends Uint8Array> {
  readonly #session: Session<B>;
  readonly #config: ProducerConfig;
  #cluster: Cluster | undefined;
  #transactions: Transactions | undefined;
  #isInTransaction = false;

  constructor(session: Session<B>, config: ProducerConfig) {
    this.#session = session;
    this.#config = config;
  }

  async begin(sendBatch: SendBatch): Promise<Transaction> {
    const { transactionalId: id } = this.#config;
    if (id === undefined)
      throw new KafkaJSNonRetriableError(
        'Must provide transactional id for transactional producer',
      );
    if (this.#isInTransaction)
      throw new KafkaJSNonRetriableError(
        'There is already an ongoing transaction for this producer. Please end the transaction before beginning another.',
      );
    this.#isInTransaction = true;
    const transaction = await this.#open(id)
      .begin()
      .catch((error: unknown) => {
        this.#isInTransaction = false;
        throw error;
      });
    const target: RecordTarget = {
      send: (topic, records, compression) =>
        Promise.all(
          records.map(async (record) => {
            const codec = CODEC_NAMES[compression];
            const { partition, offset } = await transaction.sendRecord(topic, record, codec);
            return { partition, baseOffset: offset, recordCount: 1 };
          }),
        ),
    };
    const guarded = async <T>(act: () => Promise<T>): Promise<T> => {
      if (!transaction.isActive)
        throw new KafkaJSNonRetriableError('Cannot continue to use transaction once ended');
      try {
        return await act();
      } catch (error) {
        throw toKafkaJS(error);
      }
    };
    const ended = (end: () => Promise<void>): Promise<void> =>
      guarded(() =>
        end().finally(() => {
          this.#isInTransaction = false;
        }),
      );
    return {
      send: ({ topic, messages, ...rest }) =>
        guarded(() => sendBatch({ ...rest, topicMessages: [{ topic, messages }] }, target)),
      sendBatch: (batch) => guarded(() => sendBatch(batch, target)),
      sendOffsets: ({ consumerGroupId, topics }) =>
        guarded(() =>
          transaction.commitOffsets(
            consumerGroupId,
            topics.flatMap(({ topic, partitions }) =>
              partitions.map(({ partition, offset }) => ({
                topic,
                partition,
                offset: Number(offset),
              })),
            ),
          ),
        ),
      commit: () => ended(() => transaction.commit()),
      abort: () => ended(() => transaction.abort()),
      isActive: () => transaction.isActive,
    };
  }

  /** Connecting again creates a new cluster client, and that needs a new `Transactions`. */
  #open(id: string): Transactions {
    const { cluster } = this.#session;
    const { transactionTimeout: timeoutMs, allowAutoTopicCreation = true } = this.#config;
    if (this.#transactions === undefined || cluster !== this.#cluster) {
      this.#cluster = cluster;
      this.#transactions = new Transactions(cluster, {
        id,
        mayCreateTopics: Boolean(allowAutoTopicCreation),
        ...(timeoutMs !== undefined && { timeoutMs: Number(timeoutMs) }),
      });
    }
    return this.#transactions;
  }
}
