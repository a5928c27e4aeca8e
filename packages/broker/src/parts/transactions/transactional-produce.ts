/**
 * Handles produce requests that belong to a transaction. Such a request may have to wait: before the broker appends
 * records to a partition, the transaction coordinator must confirm that the partition is in the transaction (KIP-890).
 */
import { BATCH_HEADER_BYTES, BatchView, type Body, type produceRequest } from '@odradek/protocol';
import { withCopiedRecords } from '../../produce/produced-batches.ts';
import type { BrokerServices } from '../../services.ts';
import type { PartitionProducer, Refusals } from './transaction-gate.ts';
import { findPartition } from '../../handlers/partitions.ts';

type Request = Body<typeof produceRequest>;

/** Since this version requests identify topics by id (KIP-516). */
export const TOPIC_ID_VERSION = 13;
/** Since this version producers do not add partitions to the transaction themselves (KIP-890). */
const ADDING_VERSION_MIN = 12;

/** The attributes of a batch are the int16 at byte 21. Bit 4 marks transactional batches. */
export const isTransactional = (records: Uint8Array): boolean => (records[22]! & 16) !== 0;

export const admitToTransaction = <Answer>(
  broker: BrokerServices,
  request: Request,
  apiVersion: number,
  append: (request: Request, refusals: Refusals) => Answer | Promise<Answer>,
): Answer | Promise<Answer> => {
  let current = request;
  return broker.transactionGate.admit(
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
