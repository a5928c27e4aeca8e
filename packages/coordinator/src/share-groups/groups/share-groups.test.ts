/** Tests share groups: their members, their assignments, and the states of their partitions. */
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { FakeShareBroker, TestShareMember } from './testing/fake-share-broker.ts';

const GROUP = 'workers';

const membersOf = async (
  broker: FakeShareBroker,
  count: number,
): Promise<readonly TestShareMember[]> => {
  const members = Array.from({ length: count }, (_, at) => new TestShareMember(broker, `m-${at}`));
  const joined = Promise.all(members.map((it) => it.heartbeat()));
  await broker.clock.advance(0);
  expect(await joined).toEqual(members.map(() => ErrorCode.NONE));
  return members;
};

/** Lets all members send heartbeats until their assignments no longer change. */
const settle = async (
  broker: FakeShareBroker,
  members: readonly TestShareMember[],
): Promise<void> => {
  for (let round = 0; round < 3; round++) {
    await broker.clock.advance(broker.config.assignmentIntervalMs);
    for (const member of members) expect(await member.heartbeat()).toBe(ErrorCode.NONE);
  }
};

describe('members', () => {
  it('get partitions in the response to their first heartbeat', async () => {
    const broker = await FakeShareBroker.start();
    const [member] = await membersOf(broker, 1);
    expect(member!.partitions()).toEqual([0, 1, 2, 3]);
    expect(member!.last!.heartbeatIntervalMs).toBe(5_000);
    const { epoch } = member!;
    expect(await member!.heartbeat()).toBe(ErrorCode.NONE);
    expect(member!.last!.assignment).toBeNull();
    expect(member!.epoch).toBe(epoch);
  });

  it('share partitions if there are more members than partitions', async () => {
    const broker = await FakeShareBroker.start();
    const members = await membersOf(broker, 6);
    await settle(broker, members);
    const holders = new Map<number, number>();
    for (const member of members) {
      expect(member.partitions().length).toBeGreaterThan(0);
      for (const it of member.partitions()) holders.set(it, (holders.get(it) ?? 0) + 1);
    }
    expect([...holders].sort()).toEqual([0, 1, 2, 3].map((it) => [it, 2]));
  });

  it('write nothing when nothing changes', async () => {
    const broker = await FakeShareBroker.start();
    const [member] = await membersOf(broker, 1);
    const before = [...broker.compactedLog];
    broker.appends = { refuse: ErrorCode.NOT_ENOUGH_REPLICAS };
    expect(await member!.heartbeat()).toBe(ErrorCode.NONE);
    expect([...broker.compactedLog]).toEqual(before);
  });

  it('are removed when their session ends, and the others get their partitions', async () => {
    const broker = await FakeShareBroker.start();
    const [stays, vanishes] = await membersOf(broker, 2);
    await settle(broker, [stays!, vanishes!]);
    expect(stays!.partitions()).toHaveLength(2);
    for (let passedMs = 0; passedMs < 50_000; passedMs += 5_000) {
      await broker.clock.advance(5_000);
      await stays!.heartbeat();
    }
    expect(stays!.partitions()).toEqual([0, 1, 2, 3]);
    expect(await vanishes!.heartbeat()).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
  });

  describe.each([{ restarts: false }, { restarts: true }])(
    'of a group whose coordinator restarts: $restarts',
    ({ restarts }) => {
      it('get the partitions of a silent member before its session ends, and share them when it returns', async () => {
        const broker = await FakeShareBroker.start();
        const [stays, pauses] = await membersOf(broker, 2);
        await settle(broker, [stays!, pauses!]);
        expect(stays!.partitions()).toHaveLength(2);
        if (restarts) await broker.restart();
        for (let passedMs = 0; passedMs < 15_000; passedMs += 5_000) {
          await broker.clock.advance(5_000);
          await stays!.heartbeat();
        }
        expect(stays!.partitions()).toEqual([0, 1, 2, 3]);
        if (restarts) await broker.restart();
        expect(await pauses!.heartbeat()).toBe(ErrorCode.NONE);
        await settle(broker, [stays!, pauses!]);
        expect([stays!.partitions().length, pauses!.partitions().length]).toEqual([2, 2]);
      });
    },
  );

  it('leave, and can join again', async () => {
    const broker = await FakeShareBroker.start();
    const [first, second] = await membersOf(broker, 2);
    expect(await first!.leave()).toBe(ErrorCode.NONE);
    await settle(broker, [second!]);
    expect(second!.partitions()).toEqual([0, 1, 2, 3]);
    first!.epoch = 0;
    expect(await first!.heartbeat()).toBe(ErrorCode.NONE);
  });

  it('are fenced with an old epoch, but may repeat the last request', async () => {
    const broker = await FakeShareBroker.start();
    const [first] = await membersOf(broker, 1);
    const { epoch } = first!;
    await membersOf(broker, 2);
    await settle(broker, [first!]);
    expect(first!.epoch).toBeGreaterThan(epoch);
    expect(await first!.heartbeat({ memberEpoch: first!.epoch + 1 })).toBe(
      ErrorCode.FENCED_MEMBER_EPOCH,
    );
    expect(await first!.heartbeat({ memberEpoch: epoch })).toBe(ErrorCode.NONE);
  });

  it('are refused when the group is full', async () => {
    const broker = await FakeShareBroker.start({ membersMax: 2 });
    const members = await membersOf(broker, 2);
    expect(await new TestShareMember(broker, 'third').heartbeat()).toBe(
      ErrorCode.GROUP_MAX_SIZE_REACHED,
    );
    expect(await members[0]!.heartbeat()).toBe(ErrorCode.NONE);
  });

  it('get new partitions and new topics, and lose deleted ones', async () => {
    const broker = await FakeShareBroker.start();
    const [member] = await membersOf(broker, 1);
    broker.setTopic('orders', 6);
    await settle(broker, [member!]);
    expect(member!.partitions()).toEqual([0, 1, 2, 3, 4, 5]);
    await member!.heartbeat({ subscribedTopicNames: ['orders', 'later'] });
    broker.setTopic('later', 1);
    await settle(broker, [member!]);
    expect(member!.partitions('later')).toEqual([0]);
    broker.deleteTopic('orders');
    await settle(broker, [member!]);
    expect(member!.assigned!.size).toBe(1);
  });

  it('keep their partitions after a restart', async () => {
    const broker = await FakeShareBroker.start();
    const members = await membersOf(broker, 3);
    await settle(broker, members);
    const before = members.map((it) => [it.epoch, it.partitions()]);
    await broker.restart();
    await settle(broker, members);
    expect(members.map((it) => [it.epoch, it.partitions()])).toEqual(before);
  });
});

describe('a log that refuses records', () => {
  it('undoes what the request has changed', async () => {
    const broker = await FakeShareBroker.start();
    broker.appends = { refuse: ErrorCode.NOT_ENOUGH_REPLICAS };
    const member = new TestShareMember(broker, 'm-0');
    expect(await member.heartbeat()).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    await broker.clock.settle();
    expect(broker.groups.has(GROUP)).toBe(false);
    broker.appends = 'commit';
    expect(await member.heartbeat()).toBe(ErrorCode.NONE);
    expect(member.partitions()).toEqual([0, 1, 2, 3]);
  });
});

describe('offsets', () => {
  const describeAll = async (broker: FakeShareBroker): Promise<unknown> => {
    const { groups } = await broker.requests.describeOffsets({
      groups: [{ groupId: GROUP, topics: null }],
    });
    return groups[0]!.topics.flatMap(({ topicName, partitions }) =>
      partitions.map((it) => `${topicName}-${it.partitionIndex}: ${it.startOffset}, lag ${it.lag}`),
    );
  };
  const alter = (broker: FakeShareBroker, topicName: string, startOffset: number) =>
    broker.requests.alterOffsets({
      groupId: GROUP,
      topics: [{ topicName, partitions: [{ partitionIndex: 0, startOffset }] }],
    });

  it('can be set before the group has members, and deleted afterwards', async () => {
    const broker = await FakeShareBroker.start();
    broker.endOffsets.set('orders-0', 10);
    const altered = await alter(broker, 'orders', 7);
    expect(altered.responses[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE);
    expect(await describeAll(broker)).toEqual(['orders-0: 7, lag 3']);
    await broker.restart();
    expect(await describeAll(broker)).toEqual(['orders-0: 7, lag 3']);
    const request = { groupId: GROUP, topics: [{ topicName: 'orders' }, { topicName: 'none' }] };
    const { responses } = await broker.requests.deleteOffsets(request);
    expect(responses.map((it) => it.errorCode)).toEqual([
      ErrorCode.NONE,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]);
    expect(await describeAll(broker)).toEqual([]);
  });

  it('cannot be changed while the group has members', async () => {
    const broker = await FakeShareBroker.start();
    const [member] = await membersOf(broker, 1);
    expect((await alter(broker, 'orders', 7)).errorCode).toBe(ErrorCode.NON_EMPTY_GROUP);
    const request = { groupId: GROUP, topics: [{ topicName: 'orders' }] };
    expect((await broker.requests.deleteOffsets(request)).errorCode).toBe(
      ErrorCode.NON_EMPTY_GROUP,
    );
    await member!.leave();
    expect((await alter(broker, 'orders', 7)).errorCode).toBe(ErrorCode.NONE);
  });
});

describe('a deleted group', () => {
  it('leaves nothing behind', async () => {
    const broker = await FakeShareBroker.start();
    const [member] = await membersOf(broker, 1);
    expect(await broker.groups.delete(GROUP)).toBe(ErrorCode.NON_EMPTY_GROUP);
    await member!.leave();
    expect(await broker.groups.delete(GROUP)).toBe(ErrorCode.NONE);
    expect(broker.groups.has(GROUP)).toBe(false);
    expect([...broker.compactedLog]).toEqual([]);
    member!.epoch = 0;
    expect(await member!.heartbeat()).toBe(ErrorCode.NONE);
    expect(member!.partitions()).toEqual([0, 1, 2, 3]);
  });
});
