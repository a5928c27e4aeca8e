/**
 * Sends requests of the consumer protocol (KIP-848) to Odradek and to Apache Kafka, and compares the responses. In this
 * protocol, each client chooses its own member id. So the test can use the same member ids, and therefore the same
 * requests, with both brokers.
 */
import type { Uuid } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { until } from '../support/until.ts';
import type { WireClient } from '../support/wire-client.ts';
import { ask, type RequestOf } from './apis.ts';
import type { BothBrokers } from './both-brokers.ts';
import { UNKNOWN_ID, commit, join } from './requests.ts';

const GROUP = 'modern';
const VERSION = 1;
/** The subscription of a classic member, version 0, without topics. */
const SUBSCRIBED = [{ name: 'range', metadata: new Uint8Array(10).fill(0xff, 6) }];

type Heartbeat = RequestOf<'consumerGroupHeartbeat'>;

const heartbeat = (memberId: string, memberEpoch: number, more: object = {}): Heartbeat => ({
  groupId: GROUP,
  memberId,
  memberEpoch,
  ...more,
});

const joining = (memberId: string, more: object = {}): Heartbeat =>
  heartbeat(memberId, 0, {
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: ['plain'],
    topicPartitions: [],
    ...more,
  });

const described = (...groupIds: readonly string[]) => ({
  groupIds,
  includeAuthorizedOperations: false,
});

/** The epoch and the partitions of a member on one of the brokers. */
interface Member {
  epoch: number;
  topicId: Uuid | undefined;
  partitions: readonly number[];
}

/** Sends a heartbeat, and stores the epoch and the assignment from the response. */
async function beat(
  client: WireClient,
  memberId: string,
  member: Member,
  more?: object,
): Promise<void> {
  const owned =
    member.topicId === undefined
      ? []
      : [{ topicId: member.topicId, partitions: member.partitions }];
  const body =
    more === undefined
      ? heartbeat(memberId, member.epoch, { topicPartitions: owned })
      : joining(memberId, more);
  const answer = await ask(client, 'consumerGroupHeartbeat', VERSION, body as never);
  expect(answer).toMatchObject({ errorCode: 0 });
  member.epoch = answer.memberEpoch;
  if (answer.assignment === null) return;
  const [first] = answer.assignment.topicPartitions;
  member.topicId = first?.topicId ?? member.topicId;
  member.partitions = first?.partitions ?? [];
}

export function consumerGroupErrorTests({ same }: BothBrokers): void {
  it('are the same for invalid heartbeats of the consumer protocol', async () => {
    const invalid: readonly Heartbeat[] = [
      joining('m', { groupId: '' }),
      joining(''),
      joining('m', { instanceId: '' }),
      joining('m', { rackId: '' }),
      joining('m', { rebalanceTimeoutMs: -1 }),
      joining('m', { topicPartitions: null }),
      joining('m', { topicPartitions: [{ topicId: UNKNOWN_ID, partitions: [0] }] }),
      joining('m', { subscribedTopicNames: null }),
      joining('m', { serverAssignor: 'nobody' }),
      joining('m', { subscribedTopicNames: null, subscribedTopicRegex: '(' }),
      heartbeat('m', -3),
      heartbeat('m', -2),
      heartbeat('m', -2, { instanceId: 'i' }),
      heartbeat('m', -1),
      heartbeat('m', -1, { instanceId: 'i' }),
    ];
    // A heartbeat with a positive epoch for an unknown group is missing here, because the answers differ on purpose:
    // Java's consumer fails after Kafka's answer, and joins again after the answer of Odradek.
    for (const body of invalid) await same('consumerGroupHeartbeat', VERSION, body);
    await same('consumerGroupHeartbeat', 0, joining('m', { rebalanceTimeoutMs: -1 }) as never);
    for (const version of [0, 1])
      await same('consumerGroupDescribe', version, described('', 'nobody', 'nobody'));
  });
}

export function consumerGroupTests(both: BothBrokers): void {
  const { same, sameWith } = both;
  /** The members `a` and `b` on each of the two brokers. */
  const members = [0, 1].map(() => ({
    a: { epoch: 0, topicId: undefined, partitions: [] } as Member,
    b: { epoch: 0, topicId: undefined, partitions: [] } as Member,
  }));
  const settled = (wanted: (of: (typeof members)[number]) => boolean) =>
    both.each((client, index) =>
      until(async () => {
        const of = members[index]!;
        if (of.a.epoch > 0) await beat(client, 'a', of.a);
        if (of.b.epoch > 0) await beat(client, 'b', of.b);
        return wanted(of);
      }),
    );

  it('are the same for a group with the consumer protocol', async () => {
    await both.each((client, index) => beat(client, 'a', members[index]!.a, {}));
    await settled(({ a }) => a.partitions.length === 2);
    await same('consumerGroupDescribe', 1, described(GROUP));
    await both.each((client, index) =>
      beat(client, 'b', members[index]!.b, { instanceId: 'static', rackId: 'r' }),
    );
    await settled(({ a, b }) => a.partitions.length === 1 && b.partitions.length === 1);
    await settled(({ a, b }) => a.epoch === b.epoch);
    for (const version of [0, 5, 6]) await same('describeGroups', version, { groups: [GROUP] });
    await same('listGroups', 5, { statesFilter: ['Stable'], typesFilter: ['consumer'] });
    await same('listGroups', 5, { statesFilter: [], typesFilter: ['Consumer', 'share'] });
    await same('listGroups', 4, { statesFilter: ['stable'] });
    await same('deleteGroups', 2, { groupsNames: [GROUP] });
    await same('consumerGroupHeartbeat', VERSION, heartbeat('c', 2));
    await same('consumerGroupHeartbeat', VERSION, heartbeat('a', 99));
    await same('consumerGroupHeartbeat', VERSION, joining('c', { instanceId: 'static' }));
  });

  it('are the same for offsets of members with the consumer protocol', async () => {
    for (const version of [8, 9])
      for (const [memberId, difference] of [
        ['a', 0],
        ['a', -1],
        ['a', 1],
        ['nobody', 0],
        ['', 0],
      ] as const)
        await sameWith('offsetCommit', version, (index) =>
          commit(GROUP, {
            memberId,
            generationIdOrMemberEpoch: members[index]!.a.epoch + difference,
          }),
        );
    await same('offsetCommit', 9, commit(GROUP));
    for (const [memberId, difference] of [
      ['a', 0],
      ['a', -1],
      ['a', 1],
      ['nobody', 0],
    ] as const)
      await sameWith('offsetFetch', 9, (index) => ({
        groups: [
          {
            groupId: GROUP,
            memberId,
            memberEpoch: members[index]!.a.epoch + difference,
            topics: [{ name: 'plain', partitionIndexes: [0, 1] }],
          },
        ],
      }));
    await same('offsetDelete', 0, {
      groupId: GROUP,
      topics: [{ name: 'plain', partitions: [{ partitionIndex: 0 }] }],
    });
  });

  it('are the same when a classic member joins and when all leave', async () => {
    await same('joinGroup', 9, join({ groupId: GROUP, protocolType: 'connect' }));
    await same(
      'joinGroup',
      9,
      join({ groupId: GROUP, memberId: 'unknown', protocols: SUBSCRIBED }),
    );
    await same('heartbeat', 4, { groupId: GROUP, generationId: 1, memberId: 'a' });
    await same('syncGroup', 5, { groupId: GROUP, generationId: 1, memberId: 'a', assignments: [] });
    await same('leaveGroup', 5, { groupId: GROUP, members: [{ memberId: 'nobody' }] });
    await same('consumerGroupHeartbeat', VERSION, heartbeat('b', -2, { instanceId: 'static' }));
    await same('consumerGroupHeartbeat', VERSION, heartbeat('b', -1, { instanceId: 'static' }));
    await same('consumerGroupHeartbeat', VERSION, heartbeat('a', -1));
    await same('consumerGroupHeartbeat', VERSION, heartbeat('a', -1));
    await same('listGroups', 5, { statesFilter: ['Empty'], typesFilter: ['consumer'] });
    await same('deleteGroups', 2, { groupsNames: [GROUP] });
    await same('consumerGroupDescribe', 1, described(GROUP));
  });
}
