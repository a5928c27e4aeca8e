/** Functions for tests of consumer groups, for example to create a stable group. */
import type { Random } from '@odradek/ports';
import { defaultConsumerGroupConfig } from '../groups/config.ts';
import type { GroupConfig } from '../groups/config.ts';
import type { ConsumerGroupConfig } from '../groups/consumer-group-config.ts';
import type { DescribedGroup } from '../consumer-groups/messages.ts';
import { FakeBroker } from './fake-broker.ts';
import { TestMember } from './test-member.ts';
import type { TestMemberOptions } from './test-member.ts';

const ROUNDS_MAX = 100;

/** A linear congruential generator. Groups need random bytes only for the ids of members. */
function simpleRandom(): Random {
  let state = 1;
  const uint32 = (): number => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0);
  return { uint32, bytes: (length) => Uint8Array.from({ length }, () => uint32() >>> 24) };
}

export const startBroker = (
  config: Partial<GroupConfig> = {},
  own: Partial<ConsumerGroupConfig> = {},
): Promise<FakeBroker> =>
  FakeBroker.start(simpleRandom(), {
    initialRebalanceDelayMs: 0,
    consumerGroup: () => ({ ...defaultConsumerGroupConfig, ...own }),
    ...config,
  });

export const describeGroup = (broker: FakeBroker, groupId = 'readers'): DescribedGroup =>
  broker.coordinator.consumerGroupDescribe({
    groupIds: [groupId],
    includeAuthorizedOperations: false,
  }).groups[0]!;

export const stateOf = (broker: FakeBroker, groupId?: string): string =>
  describeGroup(broker, groupId).groupState;

/** Members send heartbeats until each has everything that it shall have. */
export async function untilStable(
  broker: FakeBroker,
  members: readonly TestMember[],
): Promise<void> {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    for (const member of members) await member.heartbeat();
    const { groupState, groupEpoch } = describeGroup(broker, members[0]!.groupId);
    if (groupState === 'Stable' && members.every((it) => it.epoch === groupEpoch)) return;
    await broker.clock.advance(1_000);
  }
  throw new Error('the group does not become stable');
}

/** Creates a stable group. */
export async function stableGroup(
  broker: FakeBroker,
  count: number,
  options: (index: number) => TestMemberOptions = () => ({}),
): Promise<readonly TestMember[]> {
  const members = Array.from({ length: count }, (_, at) => new TestMember(broker, options(at)));
  await untilStable(broker, members);
  return members;
}
