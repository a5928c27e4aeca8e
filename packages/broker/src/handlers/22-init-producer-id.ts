/**
 * InitProducerId: assigns a producer id to an idempotent or transactional producer. A transactional producer gets the
 * id that belongs to its transactional id, with a new epoch that fences any earlier instance of the producer.
 */
import { ErrorCode, initProducerIdRequest, initProducerIdResponse } from '@odradek/protocol';
import { handler } from './handler.ts';
import { errorCodeFor } from './transaction-errors.ts';
import { partOfProducer } from '../produce/transactional-producers.ts';

/** Means "no producer id" and "no epoch". */
const NONE = -1;
const FENCED_SINCE = 4;

export const initProducerId = handler({
  name: 'InitProducerId',
  request: initProducerIdRequest,
  response: initProducerIdResponse,
  versions: [0, 5],
  notes:
    'If the previous producer with this transactional id left a transaction open, the broker aborts it and then responds. Apache Kafka returns CONCURRENT_TRANSACTIONS instead.',
  isLongPoll: true,
  needs: partOfProducer,
  async handle(broker, request, { apiVersion }) {
    const refused = (errorCode: ErrorCode) => ({ errorCode, producerId: -1, producerEpoch: -1 });
    const { transactionalId, transactionTimeoutMs, producerId, producerEpoch } = request;
    // Both values must be set, or none of them.
    if ((producerId === NONE) !== (producerEpoch === NONE))
      return refused(ErrorCode.INVALID_REQUEST);
    if (transactionalId !== null) {
      const begun = await broker.transactionalProducers!.init(
        transactionalId,
        transactionTimeoutMs,
        producerId === NONE ? undefined : { producerId, producerEpoch },
      );
      return { ...begun, errorCode: errorCodeFor(FENCED_SINCE, apiVersion, begun.errorCode) };
    }
    // Without a transactional id there is no producer to fence, so a producer that needs a new epoch gets a new id,
    // as in Kafka.
    const next = await broker.producerIds.next();
    return next.ok
      ? { errorCode: ErrorCode.NONE, producerId: next.value, producerEpoch: 0 }
      : // Idempotent producers retry after this error code. After others they would look for a transaction coordinator.
        refused(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  },
});
