/**
 * EndTxn: commits or aborts a transaction. The response is sent as soon as __transaction_state contains the decision.
 * The transaction markers are written afterwards. Since version 5, the response contains the producer epoch of the next
 * transaction.
 */
import { endTxnRequest, endTxnResponse } from '@odradek/protocol';
import { errorCodeFor } from '../../../handlers/transaction-errors.ts';
import { handler } from '../services.ts';

const FENCED_SINCE = 2;
const EPOCH_RAISED_SINCE = 5;

export const endTxn = handler({
  name: 'EndTxn',
  request: endTxnRequest,
  response: endTxnResponse,
  isLongPoll: true,
  versions: [0, 5],
  async handle(broker, { transactionalId, committed, ...producer }, { apiVersion }) {
    const version = apiVersion >= EPOCH_RAISED_SINCE ? 2 : 0;
    const ended = await broker.transactions.end(transactionalId, producer, committed, version);
    return { ...ended, errorCode: errorCodeFor(FENCED_SINCE, apiVersion, ended.errorCode) };
  },
});
