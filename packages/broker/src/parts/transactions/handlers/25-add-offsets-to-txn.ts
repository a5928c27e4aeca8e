/**
 * AddOffsetsToTxn: prepares a producer's transaction for committing the offsets of a consumer group. The offsets are
 * stored in one partition of __consumer_offsets, so the handler adds that partition to the transaction.
 */
import { addOffsetsToTxnRequest, addOffsetsToTxnResponse } from '@odradek/protocol';
import { OFFSETS_TOPIC } from '../../../replicas/internal-topics.ts';
import { errorCodeFor } from '../../../handlers/transaction-errors.ts';
import { handler } from '../services.ts';

const FENCED_SINCE = 2;

export const addOffsetsToTxn = handler({
  name: 'AddOffsetsToTxn',
  request: addOffsetsToTxnRequest,
  response: addOffsetsToTxnResponse,
  isLongPoll: true,
  versions: [0, 4],
  async handle(broker, { transactionalId, groupId, ...producer }, { apiVersion }) {
    const partition = broker.groups.partitionFor(groupId);
    const errorCode = await broker.transactions.addPartitions(
      transactionalId,
      producer,
      [{ topic: OFFSETS_TOPIC, partition }],
      0,
    );
    return { errorCode: errorCodeFor(FENCED_SINCE, apiVersion, errorCode) };
  },
});
