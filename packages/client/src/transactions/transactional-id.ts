/**
 * Sends requests to the transaction coordinator: to get the producer's identity (its id and epoch), to add partitions
 * to a transaction, and to end the transaction. Each request is repeated until it succeeds or times out. A request that
 * arrives twice does no harm.
 */
import { ErrorCode } from '@odradek/protocol';
import { CLIENT_SOFTWARE, apiVersionsApi, initProducerIdApi } from '../cluster/api.ts';
import type { Api } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { findCoordinatorApi } from '../consumer/group-api.ts';
import { GroupCoordinator } from '../consumer/group-coordinator.ts';
import { groupByTopic } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError, DeliveryTimedOut, ProducerFenced, isRetriable } from '../errors/errors.ts';
import type { Identity } from '../producer/producer.machine.ts';
import { withRetries } from '../errors/retry.ts';
import {
  TRANSACTIONS_V1,
  TRANSACTIONS_V2,
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
} from './transaction-api.ts';
import type { TransactionApis } from './transaction-api.ts';

const TRANSACTION_KEY = 1;
const V2_LEVEL = 2;
/** The coordinator has moved, or is not available yet. */
const STALE: ReadonlySet<number> = new Set([
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
]);
/** Another producer uses the id, the coordinator has expired this producer, or the client may not use the id. */
const FENCED: ReadonlySet<number> = new Set([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
]);

export class TransactionalId {
  readonly id: string;
  readonly #cluster: Cluster;
  readonly #timeoutMs: number;
  #nodeId: number | undefined;
  #apis: TransactionApis | undefined;
  /** The coordinator of the last group whose offsets were committed. */
  #group: GroupCoordinator | undefined;

  constructor(cluster: Cluster, id: string, timeoutMs: number) {
    this.#cluster = cluster;
    this.id = id;
    this.#timeoutMs = timeoutMs;
  }

  /** The protocol version that the cluster supports. Known after `begin`. */
  get apis(): TransactionApis {
    return this.#apis!;
  }

  /**
   * @param before - the current identity of the producer. If it is given, the producer keeps its id and gets the next
   * epoch (KIP-360). This is necessary after a transaction whose records may be missing in the logs.
   */
  async begin(before?: Identity): Promise<Identity> {
    if (this.#apis === undefined) this.#apis = await this.#negotiate();
    const { producerId, producerEpoch } = await this.#ask(initProducerIdApi, {
      transactionalId: this.id,
      transactionTimeoutMs: this.#timeoutMs,
      ...before,
    });
    return { producerId, producerEpoch };
  }

  /** Adds partitions to the transaction. In newer clusters, the partition leaders do that. */
  async add(producer: Identity, partitions: readonly TopicPartition[]): Promise<void> {
    const topics = [...groupByTopic(partitions)].map(([name, of]) => ({ name, partitions: of }));
    await this.#ask(
      addPartitionsToTxnApi,
      {
        transactions: [],
        v3AndBelowTransactionalId: this.id,
        v3AndBelowProducerId: producer.producerId,
        v3AndBelowProducerEpoch: producer.producerEpoch,
        v3AndBelowTopics: topics,
      },
      ({ resultsByTopicV3AndBelow }) =>
        resultsByTopicV3AndBelow
          .flatMap((it) => it.resultsByPartition.map((each) => each.partitionErrorCode))
          .find((it) => it !== ErrorCode.NONE && it !== ErrorCode.OPERATION_NOT_ATTEMPTED) ?? 0,
    );
  }

  async addGroup(producer: Identity, groupId: string): Promise<void> {
    await this.#ask(addOffsetsToTxnApi, { transactionalId: this.id, ...producer, groupId });
  }

  /** Returns the group's coordinator, and remembers it for the next transaction. */
  coordinatorOf(groupId: string): GroupCoordinator {
    if (this.#group?.groupId !== groupId)
      this.#group = new GroupCoordinator(this.#cluster, groupId);
    return this.#group;
  }

  /** Resolves when the outcome is decided, with the producer's identity for the next transaction. */
  async end(producer: Identity, isCommit: boolean): Promise<Identity> {
    const { producerId, producerEpoch } = await this.#ask(this.apis.endTxn, {
      transactionalId: this.id,
      ...producer,
      committed: isCommit,
    });
    return this.apis.bumpsEpoch ? { producerId, producerEpoch } : producer;
  }

  /** Throws ProducerFenced if the producer cannot continue. */
  check(code: number, api: string): void {
    if (code === ErrorCode.NONE) return;
    const error = new BrokerError(code, { api });
    if (!FENCED.has(code)) throw error;
    throw new ProducerFenced(
      code === ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        ? `the client may not use the transactional id "${this.id}": ask for an ACL that allows Write on it`
        : `another producer uses the transactional id "${this.id}", or the broker has expired it: create new Transactions to continue`,
      { cause: error },
    );
  }

  #ask<In, Out extends { readonly errorCode?: number }>(
    api: Api<In, Out>,
    body: NoInfer<In>,
    codeOf: (answer: Out) => number = ({ errorCode }) => errorCode ?? 0,
  ): Promise<Out> {
    const { host, retry } = this.#cluster;
    return withRetries(host, retry, async () => {
      if (this.#nodeId === undefined) this.#nodeId = await this.#find();
      try {
        const answer = await this.#cluster.ask(this.#nodeId, api, body);
        this.check(codeOf(answer), api.request.info.name.replace('Request', ''));
        return answer;
      } catch (error) {
        const isStale = error instanceof BrokerError && STALE.has(error.code);
        if (isStale || (isRetriable(error) && !(error instanceof BrokerError)))
          this.#nodeId = undefined;
        throw error;
      }
    });
  }

  async #find(): Promise<number> {
    const answer = await this.#cluster.askAny(findCoordinatorApi, {
      key: this.id,
      keyType: TRANSACTION_KEY,
      coordinatorKeys: [this.id],
    });
    const found = answer.coordinators[0] ?? answer;
    this.check(found.errorCode, 'FindCoordinator');
    this.#cluster.learnBroker(found.nodeId, { host: found.host, port: found.port });
    return found.nodeId;
  }

  async #negotiate(): Promise<TransactionApis> {
    const { host, retry } = this.#cluster;
    const { finalizedFeatures } = await withRetries(host, retry, () =>
      this.#cluster.askAny(apiVersionsApi, CLIENT_SOFTWARE),
    );
    const level = finalizedFeatures.find((it) => it.name === 'transaction.version');
    return (level?.maxVersionLevel ?? 0) >= V2_LEVEL ? TRANSACTIONS_V2 : TRANSACTIONS_V1;
  }
}

export const isFenced = (error: unknown): boolean =>
  error instanceof ProducerFenced || (error instanceof BrokerError && FENCED.has(error.code));

/** The transaction is aborted, but a new one may succeed. */
const ABORTED: ReadonlySet<number> = new Set([
  ErrorCode.TRANSACTION_ABORTABLE,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.UNKNOWN_PRODUCER_ID,
]);

/** Whether a new attempt at the whole transaction may succeed. */
export const mayRetryTransaction = (error: unknown): boolean =>
  isRetriable(error) ||
  error instanceof DeliveryTimedOut ||
  (error instanceof BrokerError && ABORTED.has(error.code));
