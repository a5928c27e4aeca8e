/**
 * WriteTxnMarkers: ends a transaction in partitions that this broker leads. Transaction coordinators send this request.
 * Administrators can also send it, to end a hanging transaction.
 */
import type { ProducerIdentity, TransactionVersion } from '@odradek/coordinator/transactions';
import { writeTxnMarkersRequest, writeTxnMarkersResponse } from '@odradek/protocol';
import { byTopic } from '../../../handlers/by-topic.ts';
import { CLOSE_CONNECTION } from '../../../handlers/handler.ts';
import { handler } from '../services.ts';

export const writeTxnMarkers = handler({
  name: 'WriteTxnMarkers',
  request: writeTxnMarkersRequest,
  response: writeTxnMarkersResponse,
  isLongPoll: true,
  versions: [1, 2],
  notes: 'The broker responds only after the markers are committed.',
  async handle(broker, { markers }) {
    // An invalid producer id cannot be encoded in the response.
    if (!markers.every(isProducer)) return CLOSE_CONNECTION;
    const written = markers.map(
      async ({ topics, transactionResult, transactionVersion, ...it }) => {
        const version: TransactionVersion = transactionVersion >= 2 ? 2 : 0;
        const partitions = topics.flatMap(({ name: topic, partitionIndexes }) =>
          partitionIndexes.map((partition) => ({ topic, partition })),
        );
        const marker = { ...it, isCommit: transactionResult, version };
        const outcomes = await broker.markers.writeHere(marker, partitions);
        return {
          producerId: it.producerId,
          topics: byTopic(outcomes).map(([name, of]) => ({
            name,
            partitions: of.map((each) => ({
              partitionIndex: each.partition,
              errorCode: each.errorCode,
            })),
          })),
        };
      },
    );
    return { markers: await Promise.all(written) };
  },
});

/** Whether a transaction can have this producer id and epoch. */
const isProducer = ({ producerId, producerEpoch }: ProducerIdentity): boolean =>
  Number.isSafeInteger(producerId) && producerId >= 0 && producerEpoch >= 0;
