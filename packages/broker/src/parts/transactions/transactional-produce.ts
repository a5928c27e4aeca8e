/**
 * Handles produce requests that belong to a transaction. Such a request may have to wait: before the broker appends
 * records to a partition, the transaction coordinator must confirm that the partition is in the transaction (KIP-890).
 */
import { BATCH_HEADER_BYTES, BatchView, type Body, type produceRequest } from '@odradek/protocol';
import { withCopiedRecords } from '../../produce/produced-batches.ts';
import type { BrokerServices } from '../../services.ts';
import type { PartitionProducer, TransactionGate } from './transaction-gate.ts';
import { findPartition } from '../../handlers/partitions.ts';
import {
  type Refusals,
  TOPIC_ID_VERSION,
  isTransactional,
} from '../../produce/transactional-producers.ts';

type Request = Body<typeof produceRequest>;

/** Since this version producers do not add partitions to the transaction themselves (KIP-890). */
const ADDING_VERSION_MIN = 12;

export const admitToTransaction = <Answer>(
  broker: BrokerServices,
  gate: TransactionGate,
  request: Request,
  apiVersion: number,
  append: (request: Request, refusals: Refusals) => Answer | Promise<Answer>,
): Answer | Promise<Answer> => {
  let current = request;
  return gate.admit(
    {
      transactionalId: request.transactionalId!,
      isAdding: apiVersion >= ADDING_VERSION_MIN,
      producers: () => producersOf(broker, current, apiVersion),
      copyRecords() {
        current = withCopiedRecords(request);
      },
    },
    (refusals) => append(current, refusals),
  );
};

/** Malformed batches and unknown partitions are left out. The append refuses them later. */
const producersOf = (
  broker: BrokerServices,
  { topicData }: Request,
  apiVersion: number,
): PartitionProducer[] =>
  topicData.flatMap(({ name, topicId, partitionData }) =>
    partitionData.flatMap(({ index, records }) => {
      if (records === null || records.byteLength < BATCH_HEADER_BYTES || !isTransactional(records))
        return [];
      const found = findPartition(
        broker,
        apiVersion >= TOPIC_ID_VERSION ? topicId : null,
        name,
        index,
      );
      if (!found.ok) return [];
      const { producerId, producerEpoch } = new BatchView(records);
      return [{ replica: found.replica, producerId, producerEpoch }];
    }),
  );
