import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import {
  describeGroup,
  stableGroup,
  startBroker,
  stateOf,
  untilStable,
} from '../testing/consumer-group.ts';
import { TestMember } from '../testing/test-member.ts';

const owners = (members: readonly TestMember[]): readonly string[] =>
  members.flatMap((it) => it.owned).toSorted();
const ALL = ['words-0', 'words-1', 'words-2', 'words-3'];

describe('a rebalance', () => {
  it('moves a partition only after its owner has given it up', async () => {
    const broker = await startBroker();
    const [first] = await stableGroup(broker, 1);
    const second = new TestMember(broker);
    expect(await second.heartbeat()).toMatchObject({ memberEpoch: first!.epoch });
    expect(second.owned).toEqual([]);
    expect(stateOf(broker)).toBe('Assigning');
    // Members that join within a second share one target.
    await broker.clock.advance(1_000);
    expect(stateOf(broker)).toBe('Reconciling');
    await second.heartbeat();
    expect(second.owned).toEqual([]);

    first!.isSlow = true;
    const { memberEpoch, assignment } = await first!.heartbeat();
    expect(memberEpoch).toBe(2);
    expect(assignment!.topicPartitions).toHaveLength(1);
    expect(first!.owned).toEqual(ALL);
    await second.heartbeat();
    expect(second.owned).toEqual([]);
    await first!.heartbeat();
    await second.heartbeat();
    expect(second.owned).toEqual([]);

    first!.isSlow = false;
    expect(await first!.heartbeat()).toMatchObject({ memberEpoch: 3 });
    await second.heartbeat();
    expect(owners([first!, second])).toEqual(ALL);
    expect(second.owned).toHaveLength(2);
    expect(stateOf(broker)).toBe('Stable');
  });

  it('removes a member that does not give up its partitions in time', async () => {
    const broker = await startBroker();
    const [first] = await stableGroup(broker, 1, () => ({ rebalanceTimeoutMs: 20_000 }));
    first!.isSlow = true;
    const second = new TestMember(broker);
    await second.heartbeat();
    await broker.clock.advance(1_000);
    for (let count = 0; count < 4; count++) {
      expect((await first!.heartbeat()).errorCode).toBe(ErrorCode.NONE);
      await second.heartbeat();
      await broker.clock.advance(5_000);
    }
    expect((await first!.heartbeat()).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    await broker.clock.advance(1_000);
    await second.heartbeat();
    expect(second.owned).toEqual(ALL);
  });

  it('moves few partitions, and gives all members equally many', async () => {
    const broker = await startBroker();
    broker.addTopic('many', 30);
    const members = await stableGroup(broker, 5, () => ({ topics: ['many'] }));
    expect(members.map((it) => it.owned.length)).toEqual([6, 6, 6, 6, 6]);
    const before = members.map((it) => it.owned);
    const sixth = new TestMember(broker, { topics: ['many'] });
    await untilStable(broker, [...members, sixth]);
    expect(sixth.owned).toHaveLength(5);
    members.forEach((it, at) => {
      expect(it.owned).toHaveLength(5);
      expect(before[at]).toEqual(expect.arrayContaining([...it.owned]));
    });
  });

  it('uses the assignor that most members have selected', async () => {
    const broker = await startBroker();
    const [first, second] = await stableGroup(broker, 2, () => ({ assignor: 'range' }));
    expect(describeGroup(broker).assignorName).toBe('range');
    expect([first!.owned, second!.owned].toSorted()).toEqual([ALL.slice(0, 2), ALL.slice(2)]);
  });

  it('follows the subscription of a member', async () => {
    const broker = await startBroker();
    broker.addTopic('numbers', 2);
    const [first, second] = await stableGroup(broker, 2);
    first!.topics = ['numbers'];
    await first!.heartbeat();
    expect(first!.owned).toEqual([]);
    await untilStable(broker, [first!, second!]);
    expect(first!.owned).toEqual(['numbers-0', 'numbers-1']);
    expect(second!.owned).toEqual(ALL);
    first!.topics = [];
    await untilStable(broker, [first!, second!]);
    expect(first!.owned).toEqual([]);
  });

  it('follows new partitions, new topics and deleted topics', async () => {
    const broker = await startBroker();
    const members = await stableGroup(broker, 2, () => ({ topics: ['words', 'later'] }));
    const batches = broker.logs.get(0)!.length;
    broker.addTopic('unrelated', 1);
    broker.coordinator.onTopicsChanged(['unrelated', 'words']);
    await untilStable(broker, members);
    expect(broker.logs.get(0)).toHaveLength(batches);

    broker.addTopic('later', 2);
    broker.coordinator.onTopicsChanged(['later']);
    await members[0]!.heartbeat();
    await untilStable(broker, members);
    expect(owners(members)).toEqual(['later-0', 'later-1', ...ALL]);

    broker.topics.set('words', { ...broker.topics.get('words')!, partitions: 6 });
    broker.coordinator.onTopicsChanged(['words']);
    await members[0]!.heartbeat();
    await untilStable(broker, members);
    expect(owners(members)).toHaveLength(8);

    broker.topics.delete('later');
    broker.coordinator.onTopicsDeleted(['later']);
    await members[0]!.heartbeat();
    await untilStable(broker, members);
    expect(owners(members)).toEqual([...ALL, 'words-4', 'words-5']);
  });
});

describe('a subscription by a regular expression', () => {
  it('follows the topics of the cluster', async () => {
    const broker = await startBroker();
    const [member, second] = await stableGroup(broker, 2, () => ({ pattern: 'w.*s' }));
    expect(owners([member!, second!])).toEqual(ALL);
    broker.addTopic('worlds', 1);
    broker.addTopic('world', 1);
    broker.coordinator.onTopicsChanged(['worlds', 'world']);
    await member!.heartbeat();
    await untilStable(broker, [member!, second!]);
    expect(owners([member!, second!])).toEqual([...ALL, 'worlds-0']);
  });

  it('keeps its topics after a restart, and then finds the new ones', async () => {
    const broker = await startBroker();
    const [member] = await stableGroup(broker, 1, () => ({ pattern: 'w.*s' }));
    const { epoch } = member!;
    broker.addTopic('worlds', 1);
    await broker.restart();
    await member!.heartbeat();
    expect([member!.epoch, member!.owned]).toEqual([epoch, ALL]);
    await member!.heartbeat();
    await untilStable(broker, [member!]);
    expect(member!.owned).toEqual([...ALL, 'worlds-0']);
  });

  it('can be combined with names, and changed', async () => {
    const broker = await startBroker();
    broker.addTopic('numbers', 1);
    broker.addTopic('other', 1);
    const [member] = await stableGroup(broker, 1, () => ({ pattern: 'num.*', topics: ['other'] }));
    expect(member!.owned).toEqual(['numbers-0', 'other-0']);
    member!.pattern = 'wor.*';
    await untilStable(broker, [member!]);
    expect(member!.owned).toEqual(['other-0', ...ALL]);
    member!.pattern = '';
    await untilStable(broker, [member!]);
    expect(member!.owned).toEqual(['other-0']);
  });

  it('selects only topics that the member may see', async () => {
    const broker = await startBroker();
    broker.addTopic('secret-words', 1);
    const maySee = (topic: string): boolean => !topic.startsWith('secret');
    const [member] = await stableGroup(broker, 1, () => ({ pattern: '.*words', maySee }));
    expect(member!.owned).toEqual(ALL);
  });

  it('is refused if it is invalid', async () => {
    const broker = await startBroker();
    const { errorCode, errorMessage } = await new TestMember(broker, { pattern: '(' }).heartbeat();
    expect(errorCode).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION);
    expect(errorMessage).toBe('the regular expression ( is not valid: missing closing ): `(`');
    const [member] = await stableGroup(broker, 1, () => ({ pattern: 'w.*' }));
    const changed = await member!.send({ subscribedTopicRegex: '[' });
    expect(changed.errorCode).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION);
    expect(describeGroup(broker).members[0]!.subscribedTopicRegex).toBe('w.*');
  });
});
