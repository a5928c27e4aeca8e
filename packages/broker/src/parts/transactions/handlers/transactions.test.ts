/** Tests how the broker handles transactional requests from clients that are faulty or slow. */
import {
  ErrorCode,
  batchesIn,
  txnOffsetCommitRequest,
  txnOffsetCommitResponse,
} from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { api } from '../../../testing/api.ts';
import { batchOf, valuesIn } from '../../../testing/records.ts';
import { createTopic, produce } from '../../../testing/stories.ts';
import { startTestBroker, type TestClient } from '../../../testing/test-broker.ts';
import { settle } from '../../../testing/turns.ts';

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

const start = async () => {
  const broker = await startTestBroker({ config: { 'transaction.state.log.num.partitions': '1' } });
  const client = broker.connect();
  await createTopic(client, 'words', 2);
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['app'] });
  const begin = async (transactionalId = 'app'): Promise<Producer> => {
    const answer = await client.request(api.initProducerId, 4, {
      transactionalId,
      transactionTimeoutMs: 60_000,
    });
    return { producerId: answer.producerId, producerEpoch: answer.producerEpoch };
  };
  const add = async (producer: Producer, partitions: readonly number[]): Promise<number> => {
    const { resultsByTopicV3AndBelow } = await client.request(api.addPartitionsToTxn, 3, {
      transactions: [],
      v3AndBelowTransactionalId: 'app',
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [{ name: 'words', partitions }],
    });
    return resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode;
  };
  /** Waits until the markers are written. */
  const end = async (producer: Producer, committed: boolean, version = 4): Promise<Producer> => {
    const body = { transactionalId: 'app', ...producer, committed };
    const { errorCode, producerId, producerEpoch } = await client.request(
      api.endTxn,
      version,
      body,
    );
    expect(errorCode).toBe(ErrorCode.NONE);
    await settle();
    return { producerId, producerEpoch };
  };
  return { ...broker, client, begin, add, end };
};

const write = async (
  client: TestClient,
  producer: Producer,
  value: string,
  { partition = 0, baseSequence = 0, version = 11, transactionalId = 'app' } = {},
): Promise<ErrorCode> => {
  const options = { ...producer, baseSequence, isTransactional: true };
  const { responses } = await client.request(api.produce, version, {
    transactionalId,
    acks: -1,
    timeoutMs: 5_000,
    topicData: [
      { name: 'words', partitionData: [{ index: partition, records: batchOf([value], options) }] },
    ],
  });
  return responses[0]!.partitionResponses[0]!.errorCode as ErrorCode;
};

/** The values that a fetch with read_committed returns, and an entry "aborted from N" for each aborted transaction. */
const committed = async (client: TestClient, partition = 0): Promise<readonly string[]> => {
  const found: string[] = [];
  const aborted = new Set<string>();
  for (let fetchOffset = 0, end = 1; fetchOffset < end;) {
    const { responses } = await client.request(api.fetch, 12, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1_000_000,
      isolationLevel: 1,
      topics: [
        { topic: 'words', partitions: [{ partition, fetchOffset, partitionMaxBytes: 1_000_000 }] },
      ],
      forgottenTopicsData: [],
    });
    const { records, abortedTransactions, lastStableOffset } = responses[0]!.partitions[0]!;
    end = lastStableOffset;
    for (const { firstOffset } of abortedTransactions ?? [])
      aborted.add(`aborted from ${firstOffset}`);
    for (const batch of batchesIn(records!)) {
      if (!batch.isControl) found.push(...valuesIn(batch.slice()));
      fetchOffset = batch.nextOffset;
    }
  }
  return [...found, ...aborted];
};

describe('a transactional batch', () => {
  it('is accepted only in partitions of its transaction; newer clients add the partitions with the batch', async () => {
    const { client, begin, add, end, stop } = await start();
    const producer = await begin();
    expect(await write(client, producer, 'early')).toBe(ErrorCode.TRANSACTION_ABORTABLE);
    expect(await write(client, producer, 'early', { version: 9 })).toBe(
      ErrorCode.INVALID_TXN_STATE,
    );
    expect(await add(producer, [0])).toBe(ErrorCode.NONE);
    expect(await write(client, producer, 'a')).toBe(ErrorCode.NONE);
    expect(await write(client, producer, 'b', { partition: 1 })).toBe(
      ErrorCode.TRANSACTION_ABORTABLE,
    );
    expect(await write(client, producer, 'b', { partition: 1, version: 12 })).toBe(ErrorCode.NONE);
    expect(await committed(client)).toEqual([]);
    await end(producer, true);
    expect(await committed(client)).toContain('a');
    expect(await committed(client, 1)).toContain('b');
    await stop();
  });

  it('that arrives late does not open a transaction that never ends', async () => {
    const { client, begin, add, end, stop } = await start();
    const producer = await begin();
    await add(producer, [0]);
    await write(client, producer, 'a');
    await end(producer, false);
    expect(await write(client, producer, 'late', { baseSequence: 1 })).toBe(
      ErrorCode.TRANSACTION_ABORTABLE,
    );
    await produce(client, 'words', ['after']);
    expect(await committed(client)).toContain('after');
    const next = await begin();
    expect(await write(client, producer, 'later', { baseSequence: 1, version: 12 })).toBe(
      ErrorCode.INVALID_PRODUCER_EPOCH,
    );
    expect(next.producerEpoch).toBe(producer.producerEpoch + 1);
    await stop();
  });

  it('waits for earlier batches that wait for the coordinator', async () => {
    const { client, begin, end, stop } = await start();
    const producer = await begin();
    const codes = await Promise.all(
      ['a', 'b', 'c', 'd'].map((value, baseSequence) =>
        write(client, producer, value, { baseSequence, version: 12 }),
      ),
    );
    expect(codes).toEqual([0, 0, 0, 0]);
    await end(producer, true, 5);
    expect(await committed(client)).toEqual(['a', 'b', 'c', 'd']);
    await stop();
  });

  it('is refused with the transactional id of another producer', async () => {
    const { client, begin, add, stop } = await start();
    const producer = await begin();
    const other = await begin('another');
    await add(producer, [0, 1]);
    expect(await write(client, other, 'x', { transactionalId: 'app' })).toBe(
      ErrorCode.INVALID_PRODUCER_ID_MAPPING,
    );
    const batch = (it: Producer) =>
      batchOf(['y'], { ...it, baseSequence: 0, isTransactional: true });
    const { responses } = await client.request(api.produce, 11, {
      transactionalId: 'app',
      acks: -1,
      timeoutMs: 5_000,
      topicData: [
        {
          name: 'words',
          partitionData: [
            { index: 0, records: batch(producer) },
            { index: 1, records: batch(other) },
          ],
        },
      ],
    });
    expect(responses[0]!.partitionResponses.map((it) => it.errorCode)).toEqual([
      ErrorCode.NONE,
      ErrorCode.INVALID_PRODUCER_ID_MAPPING,
    ]);
    await stop();
  });
});

describe('a transactional offset commit', () => {
  it('returns a retriable error while the coordinator cannot confirm its partition', async () => {
    const { connect, stop } = await startTestBroker();
    const client = connect();
    await createTopic(client, 'words', 1);
    await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['readers'] });
    const txnOffsetCommit = { request: txnOffsetCommitRequest, response: txnOffsetCommitResponse };
    const { topics } = await client.request(txnOffsetCommit, 3, {
      transactionalId: 'app',
      groupId: 'readers',
      producerId: 0,
      producerEpoch: 0,
      topics: [
        {
          name: 'words',
          partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }],
        },
      ],
    });
    expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    await stop();
  });
});

describe('a transaction marker', () => {
  it('that is written twice does not end the next transaction', async () => {
    const { client, begin, end, stop } = await start();
    const producer = await begin();
    await write(client, producer, 'a', { version: 12 });
    const next = await end(producer, true, 5);
    await write(client, next, 'b', { version: 12 });
    const { markers } = await client.request(api.writeTxnMarkers, 2, {
      markers: [
        {
          ...next,
          transactionResult: true,
          topics: [{ name: 'words', partitionIndexes: [0] }],
          coordinatorEpoch: 0,
          transactionVersion: 2,
        },
      ],
    });
    expect(markers[0]!.topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE);
    expect(await committed(client)).not.toContain('b');
    await end(next, false, 5);
    expect(await committed(client)).toContain('aborted from 2');
    await stop();
  });
});
