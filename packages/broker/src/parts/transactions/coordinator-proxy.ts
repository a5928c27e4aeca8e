/**
 * Lets a partition leader ask the transaction coordinator, which may be on another broker, whether a partition is part
 * of a producer's transaction (KIP-890).
 *
 * Without this check, a batch that arrives late could open a transaction that the coordinator does not know about. That
 * transaction would never end, and would block `read_committed` consumers forever.
 */
import type {
  ProducerIdentity,
  TransactionCoordinator,
  TransactionPartition,
} from '@odradek/coordinator/transactions';
import { ErrorCode, type NodeId } from '@odradek/protocol';
import { byTopic } from '../../handlers/by-topic.ts';
import { TRANSACTIONS_TOPIC } from '../../replicas/internal-topics.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { ADD_PARTITIONS_TO_TXN } from './peer-apis.ts';
import { PeerError, type SendToPeer } from '../../membership/peer-requests.ts';

const ANSWER_TIMEOUT_MS = 10_000;

export interface CoordinatorProxyOptions {
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly coordinator: TransactionCoordinator;
  readonly sendToPeer: SendToPeer | undefined;
}

export interface PartitionCheck extends ProducerIdentity {
  readonly transactionalId: string;
  readonly partitions: readonly TransactionPartition[];
  /**
   * Whether the coordinator adds the partitions to the transaction. Since transaction version 2, the leader of a
   * partition requests this instead of the producer.
   */
  readonly isAdding: boolean;
}

export class CoordinatorProxy {
  readonly #options: CoordinatorProxyOptions;

  constructor(options: CoordinatorProxyOptions) {
    this.#options = options;
  }

  /** Returns one error code per partition, also if the coordinator cannot be reached. */
  async confirm(check: PartitionCheck): Promise<readonly ErrorCode[]> {
    const { transactionalId, producerId, producerEpoch, partitions, isAdding } = check;
    const { image, coordinator, nodeId } = this.#options;
    const all = (errorCode: ErrorCode): readonly ErrorCode[] => partitions.map(() => errorCode);
    const coordinatorPartition = image.partition(
      TRANSACTIONS_TOPIC,
      coordinator.partitionFor(transactionalId),
    );
    if (coordinatorPartition === undefined || coordinatorPartition.leader < 0)
      return all(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    if (coordinatorPartition.leader !== nodeId)
      return this.#ask(coordinatorPartition.leader, check);
    const producer = { producerId, producerEpoch };
    return isAdding
      ? all(await coordinator.addPartitions(transactionalId, producer, partitions, 2))
      : coordinator.verify(transactionalId, producer, partitions);
  }

  async #ask(
    to: NodeId,
    { partitions, isAdding, ...asker }: PartitionCheck,
  ): Promise<readonly ErrorCode[]> {
    const topics = byTopic(partitions).map(([name, of]) => ({
      name,
      partitions: of.map((it) => it.partition),
    }));
    try {
      if (this.#options.sendToPeer === undefined)
        throw new PeerError('this broker has no connections to other brokers');
      const answer = await this.#options.sendToPeer(
        to,
        ADD_PARTITIONS_TO_TXN,
        { transactions: [{ ...asker, verifyOnly: !isAdding, topics }] },
        ANSWER_TIMEOUT_MS,
      );
      const codes = new Map(
        answer.resultsByTransaction[0]?.topicResults.flatMap(({ name, resultsByPartition }) =>
          resultsByPartition.map((it) => [
            `${name}-${it.partitionIndex}`,
            it.partitionErrorCode as ErrorCode,
          ]),
        ),
      );
      return partitions.map(
        ({ topic, partition }) =>
          codes.get(`${topic}-${partition}`) ?? (answer.errorCode as ErrorCode),
      );
    } catch (error) {
      if (!(error instanceof PeerError)) throw error;
      return partitions.map(() => ErrorCode.NETWORK_EXCEPTION);
    }
  }
}
