/**
 * Tests how a consumer chooses between the classic group protocol and the new one (KIP-848), and how it commits offsets
 * with the new protocol.
 */
import { describe, expect, it } from 'vitest';
import {
  ErrorCode,
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
  findCoordinatorRequest,
  findCoordinatorResponse,
  offsetCommitRequest,
  offsetCommitResponse,
} from '@odradek/protocol';
import type { Body } from '@odradek/protocol';
import { Cluster } from '../cluster/cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { topicIdOf } from '../testing/fake-group.ts';
import type { ConsumerOptions } from './consumer-options.ts';
import { Consumer } from './consumer.ts';

const PARTITION = { topic: 't', partition: 0 };

function setUp(options: ConsumerOptions = {}, level = 1) {
  const broker = new FakeBroker();
  broker.features.set('group.version', level);
  broker.supportTopicIds();
  broker.createTopic('t', 1);
  const coordinator = { epoch: 1, errors: [] as ErrorCode[], commitErrors: [] as ErrorCode[] };
  const commits: Body<typeof offsetCommitRequest>[] = [];
  broker.register(findCoordinatorRequest, findCoordinatorResponse, ({ coordinatorKeys }) => ({
    coordinators: coordinatorKeys.map((key) => ({
      ...{ key, nodeId: 1, host: 'fake', port: 9092 },
      ...{ errorCode: ErrorCode.NONE, errorMessage: null },
    })),
  }));
  broker.register(
    consumerGroupHeartbeatRequest,
    consumerGroupHeartbeatResponse,
    ({ memberId, memberEpoch }) => ({
      errorCode: coordinator.errors.shift() ?? ErrorCode.NONE,
      memberId,
      memberEpoch: coordinator.epoch,
      heartbeatIntervalMs: 5000,
      assignment:
        memberEpoch === 0
          ? { topicPartitions: [{ topicId: topicIdOf('t'), partitions: [0] }] }
          : null,
    }),
  );
  broker.register(offsetCommitRequest, offsetCommitResponse, (body) => {
    commits.push(body);
    const errorCode = coordinator.commitErrors.shift() ?? ErrorCode.NONE;
    return {
      topics: body.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
      })),
    };
  });
  const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] });
  const consumer = new Consumer(cluster, { group: 'g', autoCommit: false, ...options });
  const run = <T>(promise: Promise<T>): Promise<T> => broker.clock.runUntil(promise);
  /** Whether the consumer uses the new protocol. */
  const isNew = (): boolean => broker.asked.some((it) => it.startsWith('ConsumerGroupHeartbeat'));
  return { broker, coordinator, commits, consumer, run, isNew };
}

describe('the protocol of a consumer group', () => {
  it.each<[string, ConsumerOptions, number, boolean]>([
    ['is the new one if the cluster has it', {}, 1, true],
    ['is the classic one in older clusters', {}, 0, false],
    ['is the classic one if the program asks for it', { protocol: 'classic' }, 1, false],
    ['is the classic one with assignors of the program', { assignors: ['range'] }, 1, false],
    ['is the classic one with a session timeout', { sessionTimeoutMs: 6000 }, 1, false],
    ['is the classic one for static members', { groupInstanceId: 'a' }, 1, false],
    [
      'is the new one for static members that ask for it',
      { groupInstanceId: 'a', protocol: 'consumer' },
      0,
      true,
    ],
  ])('%s', async (_, options, level, expected) => {
    const { broker, consumer, run, isNew } = setUp(options, level);
    await run(consumer.subscribe(['t']));
    await broker.clock.advance(100);
    expect(isNew()).toBe(expected);
    if (expected) expect(consumer.assignment).toEqual([PARTITION]);
  });

  it.each([
    ['classic', { serverAssignor: 'uniform' }, 'serverAssignor belongs to the new protocol'],
    ['consumer', { sessionTimeoutMs: 9 }, 'sessionTimeoutMs belongs to the classic protocol'],
  ] as const)(
    '%s cannot be combined with options of the other one',
    async (protocol, other, text) => {
      const { consumer, run } = setUp({ protocol, ...other });
      await expect(run(consumer.subscribe(['t']))).rejects.toThrow(text);
    },
  );

  it('changes to the classic one if the group does not take members with the new one', async () => {
    const { coordinator, consumer, run } = setUp();
    coordinator.errors.push(ErrorCode.GROUP_ID_NOT_FOUND);
    await run(consumer.subscribe(['t']));
    // The fake broker has only the new protocol.
    await expect(run(consumer.poll())).rejects.toThrow('does not support JoinGroup');
  });

  it('is not changed if the program has chosen it: the consumer fails with an explanation', async () => {
    const { broker, coordinator, consumer, run } = setUp({ protocol: 'consumer' });
    coordinator.errors.push(ErrorCode.GROUP_ID_NOT_FOUND);
    await run(consumer.subscribe(['t']));
    await broker.clock.advance(100);
    await expect(run(consumer.poll())).rejects.toThrow("use protocol: 'classic'");
  });
});

describe('a commit with the new protocol', () => {
  it('is repeated with the current epoch after STALE_MEMBER_EPOCH', async () => {
    const { broker, coordinator, commits, consumer, run } = setUp();
    await run(consumer.subscribe(['t']));
    await broker.clock.advance(100);
    coordinator.epoch = 2;
    coordinator.commitErrors.push(...Array(8).fill(ErrorCode.STALE_MEMBER_EPOCH));
    await run(consumer.commit([{ ...PARTITION, offset: 3 }]));
    const epochs = commits.map((it) => it.generationIdOrMemberEpoch);
    expect([epochs[0], epochs.at(-1)]).toEqual([1, 2]);
    expect(consumer.assignment).toEqual([PARTITION]);
  });

  it('fails if the partition does not belong to the member, and the member keeps the others', async () => {
    const { broker, coordinator, consumer, run } = setUp();
    await run(consumer.subscribe(['t']));
    await broker.clock.advance(100);
    coordinator.commitErrors.push(ErrorCode.STALE_MEMBER_EPOCH);
    await expect(
      run(consumer.commit([{ topic: 't', partition: 7, offset: 3 }])),
    ).rejects.toMatchObject({ name: 'CommitFailed' });
    await broker.clock.advance(100);
    expect(consumer.assignment).toEqual([PARTITION]);
  });
});
