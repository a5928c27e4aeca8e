/**
 * TxnOffsetCommit: stores the offsets of a consumer group as a part of the producer's transaction (KIP-98, KIP-447).
 * The offsets take effect when the transaction is committed.
 */
import { ErrorCode, txnOffsetCommitRequest, txnOffsetCommitResponse } from '@odradek/protocol';
import { OFFSETS_TOPIC } from '../../../replicas/internal-topics.ts';
import { handler } from '../services.ts';
import { producerErrorOf } from '../../../produce/transactional-producers.ts';

const ABORTABLE_SINCE = 4;
/** Since this version the request itself adds the group's partition to the transaction. */
const ADDED_SINCE = 5;

export const txnOffsetCommit = handler({
  name: 'TxnOffsetCommit',
  request: txnOffsetCommitRequest,
  response: txnOffsetCommitResponse,
  versions: [0, 5],
  async handle(broker, request, { apiVersion }) {
    const { transactionalId, producerId, producerEpoch, groupId } = request;
    const replica = broker.replicas.get(OFFSETS_TOPIC, broker.groups.partitionFor(groupId));
    // Without a replica another broker coordinates the group, and the group coordinator returns the error.
    if (replica === undefined) return broker.groups.txnOffsetCommit(request);
    return broker.transactionGate.admit(
      {
        transactionalId,
        isAdding: apiVersion >= ADDED_SINCE,
        producers: () => [{ replica, producerId, producerEpoch }],
        copyRecords: () => {},
      },
      async (refusals) => {
        const refusal = refusals.get(replica);
        if (refusal === undefined) return broker.groups.txnOffsetCommit(request);
        const errorCode = producerErrorOf(
          refusal,
          apiVersion >= ABORTABLE_SINCE,
          ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
        );
        return {
          topics: request.topics.map(({ name, partitions }) => ({
            name,
            partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
          })),
        };
      },
    );
  },
});
