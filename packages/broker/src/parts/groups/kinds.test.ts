/** Tests that a broker loads the code for a kind of group only when such a group is used or stored. */
import {
  ErrorCode,
  utf8Encode,
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
  deleteGroupsRequest,
  deleteGroupsResponse,
  listGroupsRequest,
  listGroupsResponse,
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '@odradek/protocol';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { api } from '../../testing/api.ts';
import { createTopic } from '../../testing/stories.ts';
import { startTestBroker, type TestClient } from '../../testing/test-broker.ts';
import { consumerGroups } from '../consumer-groups/declaration.ts';
import { shareGroups } from '../share-groups/declaration.ts';

const { NONE, COORDINATOR_LOAD_IN_PROGRESS, NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND } = ErrorCode;
const WAIT = { interval: 5 };
const groupApi = {
  consumer: { request: consumerGroupHeartbeatRequest, response: consumerGroupHeartbeatResponse },
  share: { request: shareGroupHeartbeatRequest, response: shareGroupHeartbeatResponse },
  list: { request: listGroupsRequest, response: listGroupsResponse },
  delete: { request: deleteGroupsRequest, response: deleteGroupsResponse },
};

/** A client whose requests go to the current run of one broker. All groups are in the same partition. */
async function start() {
  let test = await startTestBroker({
    parts: { loadsPartsOnDemand: true },
    config: {
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    },
  });
  onTestFinished(() => test.stop());
  const world = {
    client: test.connect(),
    parts: () => test.broker.runningParts.toSorted(),
    problems: () => test.broker.problems(),
    async restart(): Promise<void> {
      test = await test.restart();
      world.client = test.connect();
    },
    async listed(): Promise<readonly string[] | ErrorCode> {
      const { errorCode, groups } = await world.client.request(groupApi.list, 5, {
        statesFilter: [],
        typesFilter: [],
      });
      return errorCode === NONE ? groups.map((it) => `${it.groupType} ${it.groupId}`) : errorCode;
    },
    expectListed: (...groups: readonly string[]) =>
      expect.poll(() => world.listed(), WAIT).toEqual(groups),
  };
  await createTopic(world.client, 'words');
  await world.client.request(api.findCoordinator, 3, { key: 'any', keyType: 0 });
  await world.expectListed();
  return world;
}

/** Version 0, the one topic "words", and no user data. */
const SUBSCRIPTION = Uint8Array.of(
  0,
  0,
  0,
  0,
  0,
  1,
  0,
  5,
  ...utf8Encode('words'),
  255,
  255,
  255,
  255,
);

async function joinClassic(client: TestClient, groupId: string) {
  const { errorCode, memberId, generationId } = await client.request(api.joinGroup, 3, {
    groupId,
    sessionTimeoutMs: 600_000,
    rebalanceTimeoutMs: 600_000,
    memberId: '',
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: SUBSCRIPTION }],
  });
  expect(errorCode).toBe(NONE);
  const member = { groupId, memberId, generationId };
  const synced = await client.request(api.syncGroup, 2, { ...member, assignments: [] });
  expect(synced.errorCode).toBe(NONE);
  return member;
}

/** Epoch 0 joins, and -1 leaves. */
async function heartbeat(
  client: TestClient,
  kind: 'consumer' | 'share',
  groupId: string,
  memberEpoch = 0,
) {
  const member = { groupId, memberId: 'm', memberEpoch, subscribedTopicNames: ['words'] };
  const { errorCode } = await (kind === 'share'
    ? client.request(groupApi.share, 1, member)
    : client.request(groupApi.consumer, 1, {
        ...member,
        rebalanceTimeoutMs: 600_000,
        topicPartitions: [],
      }));
  return errorCode;
}

async function commit(client: TestClient, groupId: string, committedOffset: number) {
  const { topics } = await client.request(api.offsetCommit, 9, {
    groupId,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    topics: [
      {
        name: 'words',
        partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }],
      },
    ],
  });
  return topics[0]!.partitions[0]!.errorCode;
}

async function committed(client: TestClient, groupId: string) {
  const { topics } = await client.request(api.offsetFetch, 5, {
    groupId,
    topics: [{ name: 'words', partitionIndexes: [0] }],
  });
  return topics[0]!.partitions[0]!.committedOffset;
}

const deleted = async (client: TestClient, ...groupsNames: string[]) =>
  (await client.request(groupApi.delete, 2, { groupsNames })).results.map((it) => it.errorCode);

const KINDS = [
  ['consumer', consumerGroups],
  ['share', shareGroups],
] as const;

describe('a broker that loads its parts on demand', () => {
  it('serves classic groups and offsets without the other kinds, also after a restart', async () => {
    const world = await start();
    const member = await joinClassic(world.client, 'old');
    expect(await commit(world.client, 'simple', 4)).toBe(NONE);
    expect(world.parts()).toEqual(['groups']);
    await world.restart();
    await world.expectListed('classic old', 'classic simple');
    expect((await world.client.request(api.heartbeat, 2, member)).errorCode).toBe(NONE);
    expect(await committed(world.client, 'simple')).toBe(4);
    expect(await deleted(world.client, 'old', 'simple', 'nobody')).toEqual([
      NON_EMPTY_GROUP,
      NONE,
      GROUP_ID_NOT_FOUND,
    ]);
    expect(world.parts()).toEqual(['groups']);
  });

  it.each(KINDS)(
    'loads %s groups at their first use, and when it finds one',
    async (kind, { name }) => {
      const world = await start();
      expect(await heartbeat(world.client, kind, 'new')).toBe(NONE);
      expect(world.parts()).toEqual(['groups', name].toSorted());
      await world.restart();
      await world.expectListed(`${kind} new`);
      expect(world.parts()).toEqual(['groups', name].toSorted());
      expect(await deleted(world.client, 'new')).toEqual([NON_EMPTY_GROUP]);
    },
  );

  it.each(KINDS)('keeps all groups waiting while it cannot load %s groups', async (kind, part) => {
    const world = await start();
    await heartbeat(world.client, kind, 'new');
    await commit(world.client, 'simple', 4);
    const load = vi.spyOn(part, 'load').mockRejectedValue(new Error('offline'));
    onTestFinished(() => load.mockRestore());
    await world.restart();
    await expect
      .poll(() => world.problems().join(), WAIT)
      .toMatch(new RegExp(`code for ${kind} groups.*offline`));
    expect(await world.listed()).toBe(COORDINATOR_LOAD_IN_PROGRESS);
    expect(await commit(world.client, 'new', 1)).toBe(COORDINATOR_LOAD_IN_PROGRESS);
    load.mockRestore();
    await world.expectListed(`${kind} new`, 'classic simple');
    expect(await committed(world.client, 'simple')).toBe(4);
    expect(world.problems()).toEqual([]);
  });

  it('converts a running classic group when the new protocol is first used, and back after a restart', async () => {
    const world = await start();
    const member = await joinClassic(world.client, 'mixed');
    expect(await heartbeat(world.client, 'consumer', 'mixed')).toBe(NONE);
    await world.expectListed('consumer mixed');
    await world.restart();
    await world.expectListed('consumer mixed');
    const { errorCode } = await world.client.request(api.heartbeat, 2, member);
    expect(errorCode).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    expect(await heartbeat(world.client, 'consumer', 'mixed', -1)).toBe(NONE);
    await world.expectListed('classic mixed');
    await world.restart();
    await world.expectListed('classic mixed');
    expect(world.parts()).not.toContain('shareGroups');
  });

  it('lists and deletes the groups of all kinds, and keeps their offsets apart', async () => {
    const world = await start();
    for (const kind of ['share', 'consumer'] as const)
      for (const epoch of [0, -1])
        expect(await heartbeat(world.client, kind, kind, epoch)).toBe(NONE);
    expect(await commit(world.client, 'consumer', 2)).toBe(NONE);
    expect(await commit(world.client, 'simple', 3)).toBe(NONE);
    await world.restart();
    const { client } = world;
    await world.expectListed('consumer consumer', 'share share', 'classic simple');
    expect(await commit(client, 'share', 1)).toBe(GROUP_ID_NOT_FOUND);
    expect(await heartbeat(client, 'share', 'consumer')).toBe(GROUP_ID_NOT_FOUND);
    expect(await heartbeat(client, 'consumer', 'share')).toBe(GROUP_ID_NOT_FOUND);
    expect([await committed(client, 'consumer'), await committed(client, 'simple')]).toEqual([
      2, 3,
    ]);
    expect(await deleted(client, 'consumer', 'share', 'simple')).toEqual([NONE, NONE, NONE]);
    await world.restart();
    await world.expectListed();
    expect(await committed(world.client, 'consumer')).toBe(-1);
  });
});
