/**
 * Tests that Odradek and Apache Kafka give the same responses to requests about records, transactions and offsets. Most
 * of the requests are invalid in some way.
 */
import { buildBatch, utf8Encode } from '@odradek/protocol';
import { it } from 'vitest';
import { until } from '../support/until.ts';
import { ask } from './apis.ts';
import type { BothBrokers } from './both-brokers.ts';
import { comparable } from './comparable.ts';
import {
  START_MS,
  UNKNOWN_ID,
  crc32c,
  batch,
  batchWithoutKey,
  produceTo,
  fetchFrom,
} from './requests.ts';

/**
 * Each test name ends a sentence that begins in same-answers.test.ts: "the responses of Odradek and of Apache Kafka
 * … are the same for …".
 */
export function recordTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for produced batches', async () => {
    await same('produce', 9, produceTo('plain', 0, batch(['a', 'b', 'c'])));
    await same('produce', 3, produceTo('plain', 0, batch(['d'])));
    await same('produce', 9, produceTo('absent', 0, batch(['a'])));
    await same('produce', 9, produceTo('plain', 9, batch(['a'])));
    await same('produce', 9, produceTo('plain', 0, batch(['a']), { acks: 2 }));
    const twice = batch(['a']);
    await same('produce', 9, produceTo('plain', 0, Uint8Array.from([...twice, ...twice])));
    const broken = batch(['broken']);
    broken[broken.length - 2]! ^= 1;
    await same('produce', 9, produceTo('plain', 0, broken));
    await same('produce', 9, produceTo('compacted', 0, batchWithoutKey()));
    await same('produce', 9, produceTo('compacted', 0, batch(['a'])));
    await same('produce', 9, produceTo('plain', 0, batch(['x'.repeat(1_100_000)])));
    await same(
      'produce',
      9,
      produceTo(
        'plain',
        0,
        buildBatch({
          records: [{ timestampMs: Date.now() + 7_200_000, value: utf8Encode('v') }],
          crc32c,
        }),
      ),
    );
    await same('produce', 9, produceTo('__consumer_offsets', 0, batch(['a'])));
    await same(
      'produce',
      9,
      produceTo('plain', 0, batch(['a'], { isControl: true, producerId: 1, producerEpoch: 0 })),
    );
  });

  it('are the same for idempotent producers', async () => {
    const from = (baseSequence: number, values: readonly string[], producerEpoch = 0) =>
      batch(values, { producerId: 77, producerEpoch, baseSequence });
    const send = (records: Uint8Array) => same('produce', 9, produceTo('plain', 1, records));
    await send(from(0, ['a', 'b']));
    await send(from(0, ['a', 'b']));
    await send(from(2, ['c']));
    await send(from(9, ['gap']));
    await send(from(0, ['a']));
    await send(from(5, ['epoch'], 1));
    await send(from(0, ['epoch'], 1));
    await send(from(3, ['old']));
    await send(
      batch(['first of a new one'], { producerId: 78, producerEpoch: 0, baseSequence: 5 }),
    );
    await same('describeProducers', 0, { topics: [{ name: 'absent', partitionIndexes: [0] }] });
  });
}

export function transactionTests(both: BothBrokers): void {
  it('are the same for the first batch of a transaction', async () => {
    for (const [version, baseSequence] of [
      [11, 0],
      [11, 3],
      [12, 0],
      [12, 3],
    ] as const) {
      const transactionalId = `t-${version}-${baseSequence}`;
      const answers = await both.each(async (it) => {
        // The broker has a coordinator for a transactional id only after the first FindCoordinator.
        await until(async () => {
          const coordinatorKeys = [transactionalId];
          const found = await ask(it, 'findCoordinator', 4, { keyType: 1, coordinatorKeys });
          return found.coordinators[0]!.errorCode === 0;
        });
        const { producerId, producerEpoch } = await untilAnswered(() =>
          ask(it, 'initProducerId', 4, {
            transactionalId,
            transactionTimeoutMs: 10_000,
            producerId: -1,
            producerEpoch: -1,
          }),
        );
        if (version === 11)
          await ask(it, 'addPartitionsToTxn', 3, {
            v3AndBelowTransactionalId: transactionalId,
            v3AndBelowProducerId: producerId,
            v3AndBelowProducerEpoch: producerEpoch,
            v3AndBelowTopics: [{ name: 'plain', partitions: [0] }],
          } as never);
        const records = batch(['a'], {
          producerId,
          producerEpoch,
          baseSequence,
          isTransactional: true,
        });
        return comparable(
          await ask(it, 'produce', version, produceTo('plain', 0, records, { transactionalId })),
        );
      });
      both.expectSame(transactionalId, answers);
    }
  });
}

export function fetchTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for fetches', async () => {
    for (const version of [4, 5, 7, 9, 11, 12]) {
      await same('fetch', version, fetchFrom('plain', 0, 0));
      await same('fetch', version, fetchFrom('plain', 0, 2, { isolationLevel: 1 }));
      await same('fetch', version, fetchFrom('plain', 0, 4));
      await same('fetch', version, fetchFrom('plain', 0, 5));
      await same('fetch', version, fetchFrom('plain', 0, -1));
      await same('fetch', version, fetchFrom('plain', 7, 0));
      await same('fetch', version, fetchFrom('absent', 0, 0));
    }
    await same('fetch', 11, fetchFrom('plain', 0, 0, {}, { currentLeaderEpoch: 9 }));
    await same(
      'fetch',
      12,
      fetchFrom('plain', 0, 4, {}, { currentLeaderEpoch: 0, lastFetchedEpoch: 0 }),
    );
    await same(
      'fetch',
      12,
      fetchFrom('plain', 0, 4, {}, { currentLeaderEpoch: 0, lastFetchedEpoch: 5 }),
    );
    await same('fetch', 12, fetchFrom('plain', 0, 0, { sessionId: 12_345, sessionEpoch: 1 }));
    await same('fetch', 12, fetchFrom('plain', 0, 0, { sessionId: 12_345, sessionEpoch: 0 }));
    await same('fetch', 13, {
      maxWaitMs: 0,
      minBytes: 0,
      topics: [
        {
          topicId: UNKNOWN_ID,
          partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100 }],
        },
      ],
    });
  });
}

export function offsetTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for ListOffsets and OffsetForLeaderEpoch', async () => {
    const at = (name: string, partitionIndex: number, timestamp: number, more: object = {}) => ({
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name, partitions: [{ partitionIndex, timestamp, ...more }] }],
    });
    for (const version of [1, 2, 4, 5, 7, 8, 9, 10]) {
      for (const timestamp of [-1, -2, START_MS, START_MS + 1, START_MS + 9_000])
        await same('listOffsets', version, at('plain', 0, timestamp));
      await same('listOffsets', version, at('absent', 0, -1));
      await same('listOffsets', version, at('plain', 8, -1));
    }
    for (const timestamp of [-3, -4]) await same('listOffsets', 8, at('plain', 0, timestamp));
    for (const timestamp of [-3, -4, -5]) await same('listOffsets', 9, at('plain', 0, timestamp));
    for (const timestamp of [-3, -4, -6, -7, -9])
      await same('listOffsets', 7, at('plain', 0, timestamp));
    await same('listOffsets', 7, at('plain', 0, -1, { currentLeaderEpoch: 8 }));
    const epochs = (name: string, leaderEpoch: number, currentLeaderEpoch = -1) => ({
      replicaId: -1,
      topics: [{ topic: name, partitions: [{ partition: 0, leaderEpoch, currentLeaderEpoch }] }],
    });
    for (const version of [2, 3, 4]) {
      await same('offsetForLeaderEpoch', version, epochs('plain', 0));
      await same('offsetForLeaderEpoch', version, epochs('plain', 4));
      await same('offsetForLeaderEpoch', version, epochs('plain', 0, 6));
      await same('offsetForLeaderEpoch', version, epochs('absent', 0));
    }
  });
}

/** Repeats a request while the coordinator is loading. */
const untilAnswered = async <T extends { readonly errorCode: number }>(
  ask: () => Promise<T>,
): Promise<T> => {
  let answer: T | undefined;
  await until(async () => (answer = await ask()).errorCode === 0);
  return answer!;
};
