/** DescribeTransactions: returns the states of transactions by their transactional ids (KIP-664). */
import { describeTransactionsRequest, describeTransactionsResponse } from '@odradek/protocol';
import { byTopic } from '../../../handlers/by-topic.ts';
import { handler } from '../services.ts';

export const describeTransactions = handler({
  name: 'DescribeTransactions',
  request: describeTransactionsRequest,
  response: describeTransactionsResponse,
  versions: [0, 0],
  handle: (broker, { transactionalIds }) => ({
    transactionStates: transactionalIds.map((id) => {
      const { errorCode, transactionalId, ...known } = broker.transactions.describe(id);
      return {
        errorCode,
        transactionalId,
        transactionState: known.status ?? '',
        transactionTimeoutMs: known.timeoutMs ?? 0,
        transactionStartTimeMs: known.startTimestampMs ?? 0,
        producerId: known.producerId ?? 0,
        producerEpoch: known.producerEpoch ?? 0,
        topics: byTopic(known.partitions ?? []).map(([topic, of]) => ({
          topic,
          partitions: of.map((it) => it.partition),
        })),
      };
    }),
  }),
});
