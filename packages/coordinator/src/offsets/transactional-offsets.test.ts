/** Tests offsets that a producer commits as part of a transaction. */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { seededRandom } from '@odradek/ports/testing';
import { describe, expect, it } from 'vitest';
import { FakeBroker } from '../testing/fake-broker.ts';
import { TestConsumer } from '../testing/test-consumer.ts';

const context = { apiVersion: 9, clientId: 'checkout', clientHost: '/127.0.0.1' };

/** Starts a group that reads the topic "words", with producers that commit its offsets in transactions. */
const start = async () => {
  const broker = await FakeBroker.start(seededRandom(1), { initialRebalanceDelayMs: 0 });
  const commit = async (
    producerId: number,
    offset: number,
    more: {
      readonly generationId?: number;
      readonly memberId?: string;
      readonly producerEpoch?: number;
    } = {},
  ): Promise<ErrorCode> => {
    const reply = await broker.coordinator.txnOffsetCommit({
      transactionalId: `checkout-${producerId}`,
      groupId: 'readers',
      producerId,
      producerEpoch: 0,
      generationId: -1,
      memberId: '',
      groupInstanceId: null,
      topics: [
        {
          name: 'words',
          partitions: [
            {
              partitionIndex: 0,
              committedOffset: offset,
              committedLeaderEpoch: -1,
              committedMetadata: null,
            },
          ],
        },
      ],
      ...more,
    });
    return reply.topics[0]!.partitions[0]!.errorCode as ErrorCode;
  };
  const end = (producerId: number, isCommit: boolean): Promise<ErrorCode> =>
    broker.coordinator.endTransaction(0, {
      producerId,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      isCommit,
      version: 0,
    });
  const read = async (requireStable: boolean) => {
    const topics = [{ name: 'words', topicId: ZERO_UUID, partitionIndexes: [0] }];
    const group = { groupId: 'readers', memberId: null, memberEpoch: -1, topics };
    const { groups } = await broker.coordinator.offsetFetch(
      { groupId: '', topics: [], groups: [group], requireStable },
      context,
    );
    const { committedOffset, errorCode } = groups![0]!.topics[0]!.partitions[0]!;
    return errorCode === ErrorCode.NONE ? committedOffset : errorCode;
  };
  return { broker, commit, end, read };
};

describe('offsets in a transaction', () => {
  it('take effect when the transaction is committed', async () => {
    const { broker, commit, end, read } = await start();
    expect(await commit(1, 10)).toBe(ErrorCode.NONE);
    expect(await read(false)).toBe(-1);
    expect(await read(true)).toBe(ErrorCode.UNSTABLE_OFFSET_COMMIT);
    expect(await end(1, true)).toBe(ErrorCode.NONE);
    expect(await read(true)).toBe(10);
    await commit(1, 20);
    await end(1, false);
    expect(await read(true)).toBe(10);
    await broker.restart();
    expect(await read(true)).toBe(10);
  });

  it('are restored by the next coordinator, for any outcome of the transaction', async () => {
    const { broker, commit, end, read } = await start();
    await commit(1, 10);
    await commit(2, 11);
    await broker.restart();
    expect(await read(true)).toBe(ErrorCode.UNSTABLE_OFFSET_COMMIT);
    await end(2, false);
    await end(1, true);
    expect(await read(true)).toBe(10);
  });

  it('do not replace offsets that the group committed later', async () => {
    const { broker, commit, end, read } = await start();
    await commit(1, 10);
    await new TestConsumer(broker).commit(0, 30);
    await end(1, true);
    expect(await read(true)).toBe(30);
    await broker.restart();
    expect(await read(true)).toBe(30);
  });

  it('take effect in log order, even if transactions end in another order', async () => {
    const { broker, commit, end, read } = await start();
    await commit(1, 10);
    await commit(2, 20);
    await end(1, true);
    expect(await read(false)).toBe(10);
    expect(await read(true)).toBe(ErrorCode.UNSTABLE_OFFSET_COMMIT);
    await end(2, true);
    expect(await read(true)).toBe(20);
    await commit(1, 30);
    await commit(2, 40);
    await end(2, true);
    await end(1, true);
    expect(await read(true)).toBe(40);
    await broker.restart();
    expect(await read(true)).toBe(40);
  });

  it('are not affected by a repeated marker of the previous transaction', async () => {
    const { broker, commit, read } = await start();
    const marker = { producerId: 1, coordinatorEpoch: 0, version: 2 } as const;
    await commit(1, 10);
    await broker.coordinator.endTransaction(0, { ...marker, producerEpoch: 1, isCommit: true });
    await commit(1, 20, { producerEpoch: 1 });
    // The marker is already in the log, so nothing is appended.
    const append = broker.appendMarker;
    broker.appendMarker = async () => ErrorCode.NONE;
    await broker.coordinator.endTransaction(0, { ...marker, producerEpoch: 1, isCommit: true });
    broker.appendMarker = append;
    expect(await read(false)).toBe(10);
    await broker.coordinator.endTransaction(0, { ...marker, producerEpoch: 2, isCommit: false });
    expect(await read(true)).toBe(10);
  });

  it('are removed with a deleted group and with a deleted topic', async () => {
    const { broker, commit, end, read } = await start();
    await new TestConsumer(broker).commit(0, 5);
    await commit(1, 10);
    const { results } = await broker.coordinator.deleteGroups({ groupsNames: ['readers'] });
    expect(results[0]!.errorCode).toBe(ErrorCode.NONE);
    await end(1, true);
    expect(await read(true)).toBe(-1);
    await commit(1, 10);
    broker.coordinator.onTopicsDeleted(['words']);
    await broker.clock.settle();
    await end(1, true);
    expect(await read(true)).toBe(-1);
  });

  it('are refused if the sender is not a member of the generation', async () => {
    const { broker, commit } = await start();
    const consumer = new TestConsumer(broker);
    const joined = consumer.join();
    await broker.clock.advance(1);
    await joined;
    const { memberId, generation: generationId } = consumer;
    expect(await commit(1, 10, { memberId, generationId })).toBe(ErrorCode.NONE);
    expect(await commit(1, 10, { memberId, generationId: generationId - 1 })).toBe(
      ErrorCode.ILLEGAL_GENERATION,
    );
    expect(await commit(1, 10, { memberId: 'gone', generationId })).toBe(
      ErrorCode.UNKNOWN_MEMBER_ID,
    );
    // A producer from before KIP-447 does not name a member.
    expect(await commit(1, 10)).toBe(ErrorCode.NONE);
  });

  it('cannot be completed by a broker that does not lead the partition', async () => {
    const { broker, end } = await start();
    broker.coordinator.unload(0);
    expect(await end(1, true)).toBe(ErrorCode.NOT_COORDINATOR);
  });
});
