/**
 * Tests groups that change between the classic protocol and the consumer protocol. During the change, a group can have
 * members of both kinds.
 */
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import type { GroupConfig } from '../groups/config.ts';
import { describeGroup, stableGroup, startBroker, untilStable } from '../testing/consumer-group.ts';
import type { FakeBroker } from '../testing/fake-broker.ts';
import { ClassicMember } from '../testing/classic-member.ts';
import { TestConsumer } from '../testing/test-consumer.ts';
import { TestMember } from '../testing/test-member.ts';

const ALL = ['words-0', 'words-1', 'words-2', 'words-3'];
const context = { apiVersion: 5, clientId: '', clientHost: '' };

const describeClassic = (broker: FakeBroker, apiVersion = 5) =>
  broker.coordinator.describeGroups(
    { groups: ['readers'], includeAuthorizedOperations: false },
    { ...context, apiVersion },
  ).groups[0]!;

const listed = (broker: FakeBroker, filters: { states?: string[]; types?: string[] } = {}) =>
  broker.coordinator.listGroups({
    statesFilter: filters.states ?? [],
    typesFilter: filters.types ?? [],
  }).groups;

/** The member sends its next request, for which it may have to wait. */
async function step(broker: FakeBroker, classic: ClassicMember): Promise<ErrorCode> {
  const answered = classic.step();
  await broker.clock.advance(1);
  return answered;
}

async function classicGroup(config: Partial<GroupConfig> = {}) {
  const broker = await startBroker(config);
  const classic = new ClassicMember(broker);
  await step(broker, classic);
  expect(classic.owned).toHaveLength(4);
  return { broker, classic };
}

describe('a group', () => {
  it('without a name is not described', async () => {
    const broker = await startBroker();
    expect(describeGroup(broker, '').errorCode).toBe(ErrorCode.INVALID_GROUP_ID);
    expect(describeGroup(broker, 'nobody').errorCode).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
  });

  it('is described as a consumer group and as a classic one', async () => {
    const broker = await startBroker();
    await stableGroup(broker, 1);
    expect(listed(broker)).toEqual([
      {
        groupId: 'readers',
        protocolType: 'consumer',
        groupState: 'Stable',
        groupType: 'consumer',
      },
    ]);
    expect(listed(broker, { types: ['classic'] })).toEqual([]);
    expect(listed(broker, { types: ['Consumer'], states: ['stable'] })).toHaveLength(1);
    expect(listed(broker, { states: ['Empty'] })).toEqual([]);
    expect(describeClassic(broker, 6)).toMatchObject({
      errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
      groupState: 'Dead',
    });
    expect(describeClassic(broker)).toMatchObject({
      errorCode: ErrorCode.NONE,
      groupState: 'Dead',
    });
  });

  it('changes its type when it is empty', async () => {
    const { broker, classic } = await classicGroup();
    await classic.commit(0, 10);
    classic.leave();
    await broker.clock.settle();
    const [member] = await stableGroup(broker, 1);
    expect(listed(broker)).toMatchObject([{ groupType: 'consumer' }]);
    expect(describeClassic(broker).members).toEqual([]);
    await member!.leave();
    const again = new ClassicMember(broker);
    await step(broker, again);
    expect(again.owned).toHaveLength(4);
    expect(listed(broker)).toMatchObject([{ groupType: 'classic' }]);
    expect(await again.committed(0)).toBe(10);
    await broker.restart();
    expect(listed(broker)).toMatchObject([{ groupType: 'classic', groupState: 'Stable' }]);
  });

  it('can be deleted when it is empty', async () => {
    const broker = await startBroker();
    const [member] = await stableGroup(broker, 1);
    const outcome = async (): Promise<ErrorCode> =>
      (await broker.coordinator.deleteGroups({ groupsNames: ['readers'] })).results[0]!.errorCode;
    expect(await outcome()).toBe(ErrorCode.NON_EMPTY_GROUP);
    await member!.leave();
    expect(await outcome()).toBe(ErrorCode.NONE);
    expect(await outcome()).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
    await broker.restart();
    expect(listed(broker)).toEqual([]);
  });
});

describe('a group with members of both protocols', () => {
  it('goes on while its members are restarted with the other protocol', async () => {
    const { broker, classic } = await classicGroup();
    const member = new TestMember(broker);
    await member.heartbeat();
    expect(listed(broker)).toMatchObject([{ groupType: 'consumer' }]);
    expect(member.owned).toEqual([]);
    expect(
      describeGroup(broker)
        .members.map((it) => it.memberType)
        .toSorted(),
    ).toEqual([0, 1]);

    await broker.clock.advance(1_000);
    expect(await step(broker, classic)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    for (let round = 0; round < 4; round++) {
      await step(broker, classic);
      await member.heartbeat();
    }
    expect([classic.owned.length, member.owned.length]).toEqual([2, 2]);
    expect([...classic.owned.map((it) => `words-${it}`), ...member.owned].toSorted()).toEqual(ALL);
    expect(await step(broker, classic)).toBe(ErrorCode.NONE);
    expect(await classic.commit(0, 3)).toBe(ErrorCode.NONE);

    classic.leave();
    await untilStable(broker, [member]);
    expect(member.owned).toHaveLength(4);
  });

  it('becomes a classic group again when only classic members are left', async () => {
    const { broker, classic } = await classicGroup();
    const member = new TestMember(broker);
    await member.heartbeat();
    expect(await step(broker, classic)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    expect(await step(broker, classic)).toBe(ErrorCode.NONE);
    await member.leave();
    await broker.clock.settle();
    expect(listed(broker)).toMatchObject([{ groupType: 'classic' }]);
    expect(await step(broker, classic)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    expect(await step(broker, classic)).toBe(ErrorCode.NONE);
    expect(classic.owned).toHaveLength(4);
    expect(await step(broker, classic)).toBe(ErrorCode.NONE);
  });

  it('stays as it is if the log refuses the change', async () => {
    const { broker, classic } = await classicGroup();
    const member = new TestMember(broker);
    const refused = { refuse: ErrorCode.NOT_ENOUGH_REPLICAS };
    broker.appends = refused;
    expect((await member.heartbeat()).errorCode).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    broker.appends = 'commit';
    expect(listed(broker)).toMatchObject([{ groupType: 'classic' }]);
    expect(await step(broker, classic)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    expect(await step(broker, classic)).toBe(ErrorCode.NONE);
    expect(classic.owned).toHaveLength(4);

    await member.heartbeat();
    broker.appends = refused;
    await member.leave();
    broker.appends = 'commit';
    expect(listed(broker)).toMatchObject([{ groupType: 'consumer' }]);
    expect(describeGroup(broker).members).toHaveLength(2);
    for (let second = 0; second < 50; second++) {
      await broker.clock.advance(1_000);
      await step(broker, classic);
    }
    expect(listed(broker)).toMatchObject([{ groupType: 'classic', groupState: 'Stable' }]);
    expect(classic.owned).toHaveLength(4);
  });

  it.each([[{ upgrade: false, downgrade: false }], [{ upgrade: false, downgrade: true }]])(
    'is not allowed with the policy %j',
    async (migration) => {
      const { broker, classic } = await classicGroup({ migration });
      const reply = await new TestMember(broker).heartbeat();
      expect(reply.errorCode).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
      expect(reply.errorMessage).toMatch('group.consumer.migration.policy');
      expect(classic.heartbeat()).toBe(ErrorCode.NONE);
    },
  );

  it('asks a classic member for its id only after it has looked at its protocol', async () => {
    const broker = await startBroker();
    await stableGroup(broker, 1);
    const foreign = new TestConsumer(broker, { protocolType: 'connect' });
    expect(await foreign.joinOnce()).toMatchObject({
      errorCode: ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
      memberId: '',
    });
    const known = await new TestConsumer(broker).joinOnce();
    expect(known.errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED);
    expect(known.memberId).toMatch(/^reader-/);
  });

  it('does not admit classic members without a policy', async () => {
    const broker = await startBroker({ migration: { upgrade: false, downgrade: false } });
    await stableGroup(broker, 1);
    const reply = await new ClassicMember(broker).join();
    expect(reply.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
  });
});
