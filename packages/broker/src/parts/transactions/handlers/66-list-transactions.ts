/**
 * ListTransactions: returns the transactional ids that this broker coordinates (KIP-664). To find all ids of a cluster,
 * clients send this request to every broker.
 */
import type { TransactionStatus } from '@odradek/coordinator/transactions';
import { ErrorCode, listTransactionsRequest, listTransactionsResponse } from '@odradek/protocol';
import { handler } from '../services.ts';

const STATUSES: Readonly<Record<TransactionStatus, true>> = {
  Empty: true,
  Ongoing: true,
  PrepareCommit: true,
  PrepareAbort: true,
  CompleteCommit: true,
  CompleteAbort: true,
};

export const listTransactions = handler({
  name: 'ListTransactions',
  request: listTransactionsRequest,
  response: listTransactionsResponse,
  // Version 2 is not supported. It filters the ids with a regular expression, and a client could block the event loop
  // with a slow expression.
  versions: [0, 1],
  handle(broker, { stateFilters, producerIdFilters, durationFilter }) {
    const unknownStateFilters = stateFilters.filter((it) => !Object.hasOwn(STATUSES, it));
    const all = broker.transactions.list();
    if (all === undefined) {
      return {
        errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
        unknownStateFilters,
        transactionStates: [],
      };
    }
    const nowMs = broker.clock.wallTimeMs();
    const transactionStates = all
      .filter(
        ([, it]) =>
          (stateFilters.length === 0 || stateFilters.includes(it.status)) &&
          (producerIdFilters.length === 0 || producerIdFilters.includes(it.producerId)) &&
          (durationFilter < 0 || nowMs - it.startTimestampMs > durationFilter),
      )
      .map(([transactionalId, { producerId, status }]) => ({
        transactionalId,
        producerId,
        transactionState: status,
      }));
    return { errorCode: ErrorCode.NONE, unknownStateFilters, transactionStates };
  },
});
