/**
 * AddPartitionsToTxn: asks the transaction coordinator to add partitions to a producer's transaction. The sender of
 * the request depends on the producer's version (KIP-890):
 *
 * - An older producer sends it before writing to a partition. When the records arrive, the partition leader sends the
 *   request too, but only to verify that the partition was added.
 * - A newer producer just writes to the partition, and the partition leader sends the request on its behalf.
 */
import type { TransactionPartition } from '@odradek/coordinator/transactions';
import {
  ErrorCode,
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse,
} from '@odradek/protocol';
import { byTopic } from '../../../handlers/by-topic.ts';
import { errorCodeFor } from '../../../handlers/transaction-errors.ts';
import { handler, type TransactionServices } from '../services.ts';

interface Topic {
  readonly name: string;
  readonly partitions: readonly number[];
}

interface Requested {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly verifyOnly: boolean;
  readonly topics: readonly Topic[];
}

/**
 * Since this version, a request can cover the transactions of several producers. It can also verify that partitions
 * belong to a transaction, without adding them.
 */
const MANY_SINCE = 4;
const FENCED_SINCE = 2;

export const addPartitionsToTxn = handler({
  name: 'AddPartitionsToTxn',
  request: addPartitionsToTxnRequest,
  response: addPartitionsToTxnResponse,
  isLongPoll: true,
  versions: [0, 5],
  notes:
    'If the previous transaction of this producer is still ending, the broker waits for it, for a limited time. Apache Kafka does not wait, and returns CONCURRENT_TRANSACTIONS.',
  async handle(broker, request, { apiVersion }) {
    if (apiVersion >= MANY_SINCE) {
      const resultsByTransaction = await Promise.all(
        request.transactions.map(async (requested) => ({
          transactionalId: requested.transactionalId,
          topicResults: await add(broker, requested, 2),
        })),
      );
      return { errorCode: ErrorCode.NONE, resultsByTransaction };
    }
    const requested: Requested = {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics: request.v3AndBelowTopics,
    };
    const results = await add(broker, requested, 0);
    return {
      resultsByTopicV3AndBelow: results.map(({ name, resultsByPartition }) => ({
        name,
        resultsByPartition: resultsByPartition.map((it) => ({
          ...it,
          partitionErrorCode: errorCodeFor(FENCED_SINCE, apiVersion, it.partitionErrorCode),
        })),
      })),
    };
  },
});

const add = async (broker: TransactionServices, requested: Requested, version: 0 | 2) => {
  const { transactionalId, producerId, producerEpoch, verifyOnly, topics } = requested;
  const producer = { producerId, producerEpoch };
  const partitions = topics.flatMap(({ name: topic, partitions: of }) =>
    of.map((partition) => ({ topic, partition })),
  );
  const problems = partitions.map((it) => problemOf(broker, it, version));
  const isRefused = problems.some((it) => it !== ErrorCode.NONE);
  const codes = isRefused
    ? problems.map((it) => (it === ErrorCode.NONE ? ErrorCode.OPERATION_NOT_ATTEMPTED : it))
    : verifyOnly
      ? broker.transactions.verify(transactionalId, producer, partitions)
      : await broker.transactions
          .addPartitions(transactionalId, producer, partitions, version)
          .then((errorCode) => partitions.map(() => errorCode));
  return byTopic(partitions.map((it, index) => ({ ...it, errorCode: codes[index]! }))).map(
    ([name, of]) => ({
      name,
      resultsByPartition: of.map(({ partition, errorCode }) => ({
        partitionIndex: partition,
        partitionErrorCode: errorCode,
      })),
    }),
  );
};

/**
 * Producers cannot add __consumer_offsets with this request. That topic is added by AddOffsetsToTxn, or by the leader
 * of its partition.
 */
const problemOf = (
  { image }: TransactionServices,
  { topic, partition }: TransactionPartition,
  version: 0 | 2,
): ErrorCode => {
  if (version === 0 && image.topics.get(topic)?.isInternal === true)
    return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  return image.partition(topic, partition) === undefined
    ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    : ErrorCode.NONE;
};
