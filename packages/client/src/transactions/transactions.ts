/** Runs the transactions of one transactional id, one after the other. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { CompressionName } from '@odradek/protocol';
import type { Message } from '../bus/message.ts';
import { runningWorkOf } from '../bus/running-work.ts';
import type { Topic } from '../bus/topic.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { ClientClosed, OutcomeUnknown, isRetriable } from '../errors/errors.ts';
import type { Partitioner } from '../producer/partitioner.ts';
import type { Identity } from '../producer/producer.machine.ts';
import { PartitionCounts } from './partition-counts.ts';
import { eachOptions, readProcessWrite } from './read-process-write.ts';
import type { EachOptions } from './read-process-write.ts';
import { Transaction } from './transaction.ts';
import { TransactionalId, isFenced } from './transactional-id.ts';
import { TransactionWriter } from './transaction-writer.ts';

export interface TransactionsOptions {
  /**
   * The transactional id. Use the same id again when the application restarts. Do not use an id in two processes at the
   * same time: only the process that began the latest transaction can continue.
   */
  readonly id: string;
  /**
   * After this time the broker aborts an open transaction.
   *
   * @defaultValue 60000
   */
  readonly timeoutMs?: number;
  /** The codec of all messages. The default is none. */
  readonly compression?: CompressionName;
  /**
   * Whether sending to a missing topic may create the topic.
   *
   * @defaultValue false
   */
  readonly mayCreateTopics?: boolean;
  /** Chooses the partition of each message. By default the key decides, as with Java's producer. */
  readonly partitioner?: Partitioner;
}

const TRANSACTIONS_OPTIONS: OptionTable<TransactionsOptions> = {
  id: 'string',
  timeoutMs: 'number',
  compression: 'choice',
  mayCreateTopics: 'truthy',
  partitioner: 'function',
};

/** Kafka's `transaction.timeout.ms`. */
const TIMEOUT_MS = 60_000;

/**
 * Writes messages to several partitions so that all of them take effect, or none. Odradek's consumers receive them only
 * after the commit, unless their `isolation` is `read_uncommitted`.
 *
 * The transactions of a `Transactions` object run one after the other.
 *
 * If two processes use the same transactional id (the `id` option), the broker accepts only the process that began the
 * latest transaction. It aborts an open transaction of the earlier process, whose calls then reject with
 * ProducerFenced.
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 * import { Transactions } from 'odradek/transactions';
 *
 * const bus = await connect({ brokers: '127.0.0.1:9092' });
 * const transactions = new Transactions(bus.cluster, { id: 'checkout-1', mayCreateTopics: true });
 * await transactions.run(async (transaction) => {
 *   await transaction.send('orders', { key: '42', value: { item: 'two books' } });
 *   await transaction.send('payments', { key: '42', value: { total: 20 } });
 * });
 * await bus.close();
 * ```
 */
export class Transactions {
  /** The `timeoutMs` option. */
  readonly timeoutMs: number;
  readonly #cluster: Cluster;
  readonly #options: TransactionsOptions;
  readonly #id: TransactionalId;
  readonly #partitionCounts: PartitionCounts;
  /** Undefined before the first transaction. */
  #producer: Identity | undefined;
  /** The producer needs a new epoch before the next transaction. */
  #needsNewEpoch = false;
  #sequences = new Map<string, number>();
  /** Settles when the previous transaction has ended. */
  #last: Promise<void> = Promise.resolve();
  #fenced: unknown;

  constructor(cluster: Cluster, options: TransactionsOptions) {
    checkOptions('Transactions', options, TRANSACTIONS_OPTIONS);
    this.#cluster = cluster;
    this.#options = options;
    this.timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
    this.#id = new TransactionalId(cluster, options.id, this.timeoutMs);
    this.#partitionCounts = new PartitionCounts(cluster, options.mayCreateTopics ?? false);
  }

  /**
   * Begins a transaction. End the transaction with `commit` or `abort`. If the previous transaction of this
   * `Transactions` object is still open, `begin` waits until it has ended.
   *
   * @throws ProducerFenced if another process has begun a transaction with the same id. All further calls reject with
   * this error, too.
   */
  async begin(): Promise<Transaction> {
    const before = this.#last;
    let ended = (): void => {};
    this.#last = new Promise((resolve) => (ended = resolve));
    try {
      await before;
      const producer = await this.#identity();
      const writer = new TransactionWriter(this.#cluster, this.#id, producer, this.#sequences, {
        ...this.#options,
        timeoutMs: this.timeoutMs,
        partitionCounts: this.#partitionCounts,
      });
      return new Transaction(this.#cluster, this.#id, producer, writer, (isCommit) =>
        this.#end(producer, writer, isCommit).finally(ended),
      );
    } catch (error) {
      ended();
      throw error;
    }
  }

  /**
   * Begins a transaction, calls the function `work` with it, and commits the transaction. Resolves with the result of
   * `work`. If `work` throws, the transaction is aborted, and `run` rejects with the same error.
   *
   * @throws OutcomeUnknown if it is not known whether the transaction was committed.
   * @throws ProducerFenced if another process has begun a transaction with the same id.
   */
  async run<T>(work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    const description = `the transactions of ${this.#options.id}`;
    return await runningWorkOf(this.#cluster).during(description, undefined, () => this.#run(work));
  }

  async #run<T>(work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    const transaction = await this.begin();
    let result: T;
    try {
      result = await work(transaction);
    } catch (error) {
      // The caller receives the error of `work`, not the error of `abort`.
      if (transaction.isActive) await transaction.abort().catch(() => {});
      throw error;
    }
    await transaction.commit();
    return result;
  }

  /**
   * Reads a topic as a member of a consumer group, and calls `handler` with each message and a transaction. Use this
   * transaction to send the results. The results and the offset of the message are committed together. So the results
   * of each message are written exactly once, even after a crash.
   *
   * After a failure, `handler` can be called again with the same message. So its other effects, such as writes to a
   * database, can happen more than once.
   *
   * One transaction covers several messages (see `batchRecordsMax`). After a temporary failure or a rebalance, the
   * transaction is aborted, and the messages of that transaction are read again. If `handler` throws an error, the
   * transaction is aborted, and `each` rejects with this error. Otherwise `each` runs until `signal` is aborted or the
   * bus is closed. Then it commits the current transaction, and resolves.
   *
   * Each process of the group needs its own transactional id.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   * import { Transactions } from 'odradek/transactions';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
   * await bus.send('numbers', { value: 21 });
   *
   * const ended = new AbortController();
   * const doubler = new Transactions(bus.cluster, { id: 'doubler-1', mayCreateTopics: true });
   * const { signal } = ended;
   * await doubler.each('numbers', { group: 'doublers', from: 'earliest', signal }, async ({ value }, transaction) => {
   *   await transaction.send('doubles', { value: value * 2 });
   *   ended.abort();
   * });
   * await bus.close();
   * ```
   */
  async each<K, V>(
    from: Topic<never, never, K, V> | string,
    options: EachOptions,
    handler: (message: Message<K, V>, transaction: Transaction) => void | Promise<void>,
  ): Promise<void> {
    checkOptions('transactions.each', options, eachOptions());
    if (this.#cluster.isClosed) throw new ClientClosed('the client is closed');
    const runner = {
      timeoutMs: this.timeoutMs,
      begin: () => this.begin(),
      run: <T>(work: (transaction: Transaction) => T | Promise<T>) => this.#run(work),
    };
    const description = `the transactions of ${this.#options.id}`;
    await runningWorkOf(this.#cluster).during(description, options.signal, (signal) =>
      readProcessWrite(runner, this.#cluster, from, { ...options, signal }, handler),
    );
  }

  async #identity(): Promise<Identity> {
    if (this.#fenced !== undefined) throw this.#fenced;
    if (this.#cluster.isClosed) throw new ClientClosed('the client is closed');
    if (this.#producer !== undefined && !this.#needsNewEpoch) return this.#producer;
    try {
      this.#setProducer(await this.#id.begin(this.#producer));
    } catch (error) {
      this.#noteFencing(error);
      throw error;
    }
    this.#needsNewEpoch = false;
    return this.#producer!;
  }

  async #end(producer: Identity, writer: TransactionWriter, isCommit: boolean): Promise<void> {
    if (!writer.hasBegun) return;
    try {
      this.#setProducer(await this.#id.end(producer, isCommit));
      // Sequence numbers may have gaps after an abort.
      this.#needsNewEpoch = !isCommit && !this.#id.apis.bumpsEpoch;
    } catch (error) {
      // The producer can continue with its identity, unless another producer has taken over the id.
      this.#needsNewEpoch = true;
      this.#noteFencing(error);
      if (!isCommit || !isRetriable(error)) throw error;
      throw new OutcomeUnknown(
        'the coordinator did not report in time whether the transaction was committed: the next transaction of this id begins when that is decided',
        { cause: error },
      );
    }
  }

  /** Sequence numbers start again under a new epoch. */
  #setProducer(producer: Identity): void {
    const { producerId, producerEpoch } = this.#producer ?? {};
    if (producer.producerId !== producerId || producer.producerEpoch !== producerEpoch)
      this.#sequences = new Map();
    this.#producer = producer;
  }

  #noteFencing(error: unknown): void {
    if (isFenced(error)) this.#fenced = error;
  }
}
