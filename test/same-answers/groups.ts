/**
 * Compares the responses of Odradek and Apache Kafka to requests about consumer groups and committed offsets. Most of
 * the requests are invalid in some way.
 */
import { expect, it } from 'vitest';
import { ask } from './apis.ts';
import type { ApiName, RequestOf } from './apis.ts';
import type { BothBrokers } from './both-brokers.ts';
import { comparable } from './comparable.ts';
import { join, commit } from './requests.ts';

/**
 * Each test name ends a sentence that begins in same-answers.test.ts: "the responses of Odradek and of Apache Kafka
 * … are the same for …".
 */
export function groupErrorTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for invalid requests to groups', async () => {
    await same('joinGroup', 3, join({ groupId: '' }));
    await same('joinGroup', 3, join({ sessionTimeoutMs: 1 }));
    await same('joinGroup', 3, join({ sessionTimeoutMs: 100_000_000 }));
    await same('joinGroup', 3, join({ memberId: 'unknown' }));
    await same('joinGroup', 3, join({ protocols: [] }));
    await same('joinGroup', 3, join({ protocolType: '' }));
    await same('joinGroup', 7, join({ groupId: '', memberId: '' }));
    for (const groupId of ['', 'nobody']) {
      await same('heartbeat', 3, { groupId, generationId: 1, memberId: 'm' });
      await same('syncGroup', 3, { groupId, generationId: 1, memberId: 'm', assignments: [] });
      await same('leaveGroup', 2, { groupId, memberId: 'm' });
      await same('leaveGroup', 4, {
        groupId,
        members: [{ memberId: 'm' }, { memberId: '', groupInstanceId: 'i' }],
      });
      for (const version of [0, 4, 5, 6])
        await same('describeGroups', version, { groups: [groupId] });
      await same('deleteGroups', 2, { groupsNames: [groupId] });
      await same('offsetDelete', 0, {
        groupId,
        topics: [{ name: 'plain', partitions: [{ partitionIndex: 0 }] }],
      });
      await same('offsetFetch', 7, { groupId, topics: [{ name: 'plain', partitionIndexes: [0] }] });
      await same('offsetFetch', 7, { groupId, topics: null });
      await same(
        'offsetCommit',
        8,
        commit(groupId, { generationIdOrMemberEpoch: 3, memberId: 'm' }),
      );
    }
    for (const version of [4, 5])
      await same('listGroups', version, {
        statesFilter: ['NoSuchState'],
        typesFilter: ['classic'],
      });
    await same('listGroups', 5, { statesFilter: [], typesFilter: ['nosuchtype'] });
    await same('findCoordinator', 2, { key: '', keyType: 0 });
    await same('findCoordinator', 4, { keyType: 0, coordinatorKeys: ['', 'g'] });
    await same('findCoordinator', 4, { keyType: 9, coordinatorKeys: ['g'] });
  });
}

export function committedOffsetTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for committed offsets', async () => {
    for (const version of [2, 5, 7, 8, 9]) {
      await same('offsetCommit', version, commit('o'));
      await same('offsetCommit', version, commit('o', {}, { partitionIndex: 9 }));
      await same(
        'offsetCommit',
        version,
        commit('o', {}, { committedMetadata: 'x'.repeat(5_000) }),
      );
      await same('offsetCommit', version, commit('o', {}, { committedMetadata: null }));
      await same(
        'offsetCommit',
        version,
        commit('o', { generationIdOrMemberEpoch: 4, memberId: 'm' }),
      );
      await same(
        'offsetCommit',
        version,
        commit('o', {
          topics: [
            {
              name: 'absent',
              partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }],
            },
          ],
        }),
      );
      await same('offsetCommit', version, commit('o', {}, { committedOffset: -5 }));
    }
    for (const version of [1, 2, 5, 7])
      await same('offsetFetch', version, {
        groupId: 'o',
        topics: [
          { name: 'plain', partitionIndexes: [0, 1, 9] },
          { name: 'absent', partitionIndexes: [0] },
        ],
      });
    await same('offsetFetch', 6, { groupId: 'o', topics: null });
    await same('offsetFetch', 9, {
      groups: [
        { groupId: 'o', topics: null },
        { groupId: 'nobody', topics: [{ name: 'plain', partitionIndexes: [0] }] },
        { groupId: 'o', memberId: 'm', memberEpoch: 4, topics: null },
      ],
    });
    await same('offsetDelete', 0, {
      groupId: 'o',
      topics: [
        { name: 'plain', partitions: [{ partitionIndex: 9 }] },
        { name: 'absent', partitions: [{ partitionIndex: 0 }] },
      ],
    });
    await same('describeGroups', 5, { groups: ['o'] });
    await same('deleteGroups', 1, { groupsNames: ['o', 'o'] });
    await same('deleteGroups', 1, { groupsNames: ['o'] });
  });
}

export function activeGroupTests(both: BothBrokers): void {
  it('are the same for an active group', async () => {
    const identities = await both.each((it) => ask(it, 'joinGroup', 5, join()));
    // MEMBER_ID_REQUIRED: the response contains the member id for the next request.
    for (const { errorCode } of identities) expect(errorCode).toBe(79);
    const memberIds = identities.map((it) => it.memberId);
    /** Like `same`, with the member id that each broker has assigned. */
    const each = async <N extends ApiName>(
      name: N,
      version: number,
      body: (memberId: string) => RequestOf<N>,
    ) => {
      const answers = await both.each(async (it, n) =>
        comparable(await ask(it, name, version, body(memberIds[n]!)), memberIds[n]),
      );
      both.expectSame(`${name} v${version}`, answers);
    };
    await each('joinGroup', 9, (memberId) => join({ memberId }));
    await each('joinGroup', 9, (memberId) => join({ memberId, protocolType: 'connect' }));
    await each('joinGroup', 9, (memberId) =>
      join({ memberId, protocols: [{ name: 'other', metadata: new Uint8Array(1) }] }),
    );
    const sync = (memberId: string, more: object = {}) => ({
      groupId: 'g',
      generationId: 2,
      memberId,
      protocolType: 'consumer',
      protocolName: 'other',
      assignments: [{ memberId, assignment: new Uint8Array(3) }],
      ...more,
    });
    await each('heartbeat', 4, (memberId) => ({ groupId: 'g', generationId: 2, memberId }));
    await each('syncGroup', 5, (memberId) => sync(memberId, { generationId: 9 }));
    await each('syncGroup', 5, (memberId) => sync(memberId, { protocolName: 'wrong' }));
    await each('syncGroup', 5, (memberId) => sync(memberId));
    await each('syncGroup', 5, (memberId) => sync(memberId, { assignments: [] }));
    await each('heartbeat', 4, (memberId) => ({ groupId: 'g', generationId: 2, memberId }));
    await each('heartbeat', 4, (memberId) => ({ groupId: 'g', generationId: 1, memberId }));
    await each('heartbeat', 4, (memberId) => ({
      groupId: 'g',
      generationId: 2,
      memberId,
      groupInstanceId: 'static',
    }));
    await each('offsetCommit', 8, (memberId) =>
      commit('g', { memberId, generationIdOrMemberEpoch: 2 }),
    );
    await each('offsetCommit', 8, (memberId) =>
      commit('g', { memberId, generationIdOrMemberEpoch: 1 }),
    );
    await each('offsetCommit', 8, () => commit('g'));
    await each('describeGroups', 5, () => ({ groups: ['g'] }));
    const rights = await both.each(async (it) => {
      const { groups } = await ask(it, 'describeGroups', 5, {
        groups: ['g'],
        includeAuthorizedOperations: true,
      });
      return groups[0]!.authorizedOperations;
    });
    both.expectSame('authorized operations', rights);
    for (const version of [0, 3, 4, 5])
      await each('listGroups', version, () => ({ statesFilter: ['Stable'], typesFilter: [] }));
    await each('deleteGroups', 2, () => ({ groupsNames: ['g'] }));
    await each('offsetDelete', 0, () => ({
      groupId: 'g',
      topics: [{ name: 'plain', partitions: [{ partitionIndex: 0 }] }],
    }));
    await each('leaveGroup', 5, (memberId) => ({
      groupId: 'g',
      members: [{ memberId }, { memberId: 'other' }],
    }));
    await each('describeGroups', 6, () => ({ groups: ['g'] }));
    await each('offsetDelete', 0, () => ({
      groupId: 'g',
      topics: [{ name: 'plain', partitions: [{ partitionIndex: 0 }] }],
    }));
    await each('deleteGroups', 2, () => ({ groupsNames: ['g'] }));
  });
}
