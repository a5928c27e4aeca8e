/**
 * Tests the access rules of a gateway where the access matrix (test/security) does not reach: topics that are named by
 * an id or reached through a group, and metadata of the gateway that is incomplete or out of date.
 */
import { ErrorCode, ZERO_UUID, type ShareFetchResponse, type Uuid } from '@odradek/protocol';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { RunningGateway } from '@odradek/node';
import { batchOf, valuesIn } from '../support/batches.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { connectAs, plainUsers } from '../support/plain-users.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';
import { gatewayTo } from './tools.ts';
import { fetchOf, groupApi, shareFetchOf } from './requests.ts';

const { NONE, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION } =
  ErrorCode;
/** The name of a topic that is also a valid topic id. */
const LIKE_AN_ID = '9e107d9d372bb6826bd81d3542a419d6';

const rule = (
  user: string,
  permission: string,
  operation: string,
  resourceType: string,
  resourceName: string,
): object => ({
  resourceType,
  resourceName,
  patternType: 'LITERAL',
  principal: `User:${user}`,
  host: '*',
  operation,
  permission,
});
/** bob may read all topics but "secret", and create only "mine". eve has rights only on the group "a". */
const ACLS = [
  rule('bob', 'ALLOW', 'READ', 'TOPIC', '*'),
  rule('bob', 'ALLOW', 'CREATE', 'TOPIC', 'mine'),
  rule('bob', 'DENY', 'ALL', 'TOPIC', 'secret'),
  rule('bob', 'ALLOW', 'ALL', 'GROUP', '*'),
  rule('eve', 'ALLOW', 'ALL', 'GROUP', 'a'),
];

let broker: InProcessBroker;
let gateway: RunningGateway;
/** Connected to the cluster itself. */
let owner: WireClient;
let bob: WireClient;
let eve: WireClient;
let words: Uuid;
let secret: Uuid;

const create = async (name: string): Promise<Uuid> => {
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
  const made = await owner.request(api.createTopics, 7, { topics, timeoutMs: 60_000 });
  await write(name);
  return made.topics[0]!.topicId;
};

const write = (name: string): Promise<void> =>
  until(async () => {
    const topicData = [{ name, partitionData: [{ index: 0, records: batchOf(name) }] }];
    const sent = { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData };
    const { responses } = await owner.request(api.produce, 9, sent);
    return responses[0]!.partitionResponses[0]!.errorCode === NONE;
  });

const read = async (
  client: WireClient,
  topic: { name: string } | { id: Uuid },
): Promise<readonly string[] | ErrorCode> => {
  const { responses } = await client.request(api.fetch, 'id' in topic ? 13 : 12, fetchOf(topic, 0));
  const { errorCode, records } = responses[0]!.partitions[0]!;
  return errorCode === NONE ? valuesIn(records) : errorCode;
};

/** Joins a share group at the cluster, and waits until the member has its topics. */
const joinQueue = (groupId: string, subscribedTopicNames: readonly string[]): Promise<void> => {
  let memberEpoch = 0;
  return until(async () => {
    const beat = { groupId, memberId: 'm', memberEpoch, subscribedTopicNames };
    const answer = await owner.request(groupApi.shareHeartbeat, 1, beat);
    ({ memberEpoch } = answer);
    return answer.assignment?.topicPartitions.length === subscribedTopicNames.length;
  });
};

beforeAll(async () => {
  broker = await startInProcess({
    memory: true,
    config: {
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'group.consumer.assignment.interval.ms': '0',
      'group.share.assignment.interval.ms': '0',
    },
  });
  owner = await WireClient.connect(broker.addresses.kafka!);
  [words, secret] = [await create('words'), await create('secret')];
  await create(LIKE_AN_ID);
  await until(
    async () =>
      (await owner.request(api.findCoordinator, 3, { key: 'a', keyType: 0 })).errorCode === NONE,
  );
});
afterAll(async () => {
  owner.close();
  await broker.dispose();
});

// Each test has a gateway that knows no topic yet.
beforeEach(async () => {
  gateway = await gatewayTo([broker.bootstrap], {
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': plainUsers(['bob', 'eve']),
    },
    acls: ACLS,
  });
  const { port } = gateway.addresses.kafka!;
  [bob, eve] = [await connectAs('bob', port), await connectAs('eve', port)];
});
afterEach(async () => {
  for (const client of [bob, eve]) client.close();
  await gateway.stop();
});

describe('ids and names of topics', () => {
  it('are not taken for each other', async () => {
    expect(await read(bob, { id: secret })).toBe(TOPIC_AUTHORIZATION_FAILED);
    expect(await read(bob, { name: secret })).toBe(UNKNOWN_TOPIC_OR_PARTITION);
    expect(await read(bob, { name: LIKE_AN_ID })).toEqual([LIKE_AN_ID]);
    expect(await read(eve, { id: LIKE_AN_ID as Uuid })).toBe(UNKNOWN_TOPIC_ID);
  });

  it('stay apart after a Metadata request of a version without ids', async () => {
    await bob.request(api.metadata, 0, { topics: [] });
    expect(await read(bob, { name: LIKE_AN_ID })).toEqual([LIKE_AN_ID]);
    expect(await read(bob, { id: ZERO_UUID })).toBe(UNKNOWN_TOPIC_ID);
  });

  it('Metadata does not tell the name that belongs to the id of a hidden topic', async () => {
    const { topics } = await bob.request(api.metadata, 12, {
      topics: [words, secret].map((topicId) => ({ name: null, topicId })),
    });
    expect(topics).toMatchObject([
      { name: 'words', errorCode: NONE },
      { name: null, topicId: secret, errorCode: TOPIC_AUTHORIZATION_FAILED, partitions: [] },
    ]);
  });

  it('DeleteTopics checks the right on the topic behind an id', async () => {
    const topics = [
      { name: null, topicId: secret },
      { name: 'words', topicId: ZERO_UUID },
    ];
    const { responses } = await bob.request(api.deleteTopics, 6, { topics, timeoutMs: 60_000 });
    expect(responses.map((it) => it.errorCode)).toEqual([
      TOPIC_AUTHORIZATION_FAILED,
      TOPIC_AUTHORIZATION_FAILED,
    ]);
  });
});

describe('a Metadata request that may create topics', () => {
  const ask = async (version: number, ...names: readonly string[]): Promise<object> => {
    const { topics } = await bob.request(api.metadata, version, {
      topics: names.map((name) => ({ name })),
      allowAutoTopicCreation: true,
    });
    return Object.fromEntries(topics.map((it) => [it.name, it.errorCode]));
  };
  const exists = async (name: string): Promise<boolean> =>
    (await owner.request(api.metadata, 12, { topics: null })).topics.some((it) => it.name === name);

  it('describes an existing topic, and creates only what the user may create', async () => {
    expect(await ask(12, 'words', 'mine', 'other')).toEqual({
      words: NONE,
      mine: NONE,
      other: TOPIC_AUTHORIZATION_FAILED,
    });
    expect([await exists('mine'), await exists('other')]).toEqual([true, false]);
  });

  it.each([1, 12])(
    'v%i does not create a deleted topic that the gateway remembers',
    async (version) => {
      const topicId = await create('gone');
      expect(await read(bob, { name: 'gone' })).toEqual(['gone']);
      await owner.request(api.deleteTopics, 6, {
        topics: [{ name: null, topicId }],
        timeoutMs: 60_000,
      });
      expect(await ask(version, 'gone')).toEqual({ gone: TOPIC_AUTHORIZATION_FAILED });
      expect(await exists('gone')).toBe(false);
    },
  );
});

describe('a consumer group', () => {
  it('does not reveal a hidden topic through a pattern or its description', async () => {
    const join = {
      groupId: 'patterns',
      memberId: 'm',
      memberEpoch: 0,
      rebalanceTimeoutMs: 60_000,
      topicPartitions: [],
    };
    const named = await bob.request(groupApi.heartbeat, 1, {
      ...join,
      subscribedTopicNames: ['secret'],
    });
    expect(named.errorCode).toBe(TOPIC_AUTHORIZATION_FAILED);
    let assigned: readonly Uuid[] = [];
    await until(async () => {
      const { assignment } = await bob.request(groupApi.heartbeat, 1, {
        ...join,
        subscribedTopicRegex: 'words|secret',
      });
      assigned = assignment?.topicPartitions.map((it) => it.topicId) ?? [];
      return assigned.length > 0;
    });
    expect(assigned).toEqual([words]);
    const { groups } = await bob.request(groupApi.describe, 1, {
      groupIds: ['patterns'],
      includeAuthorizedOperations: false,
    });
    expect(groups).toMatchObject([{ errorCode: TOPIC_AUTHORIZATION_FAILED, members: [] }]);
  });

  it('lists the offsets of visible topics only, also by id', async () => {
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
    const topics = ['words', 'secret'].map((name) => ({ name, partitions }));
    await owner.request(api.offsetCommit, 8, { groupId: 'offsets', memberId: '', topics });
    const { groups } = await bob.request(api.offsetFetch, 10, {
      groups: [{ groupId: 'offsets', topics: null }],
    });
    expect(groups[0]!.topics.map((it) => it.topicId)).toEqual([words]);
  });
});

describe('a share group', () => {
  const errorsIn = ({ responses }: ShareFetchResponse): readonly ErrorCode[] =>
    responses.flatMap(({ partitions }) => partitions.map((it) => it.errorCode));

  it('reveals neither the offsets nor the names of hidden topics', async () => {
    await joinQueue('jobs', ['words', 'secret']);
    const offsets = await bob.request(groupApi.shareOffsets, 1, {
      groups: [{ groupId: 'jobs', topics: null }],
    });
    expect(offsets.groups[0]!.topics.map((it) => it.topicName)).toEqual(['words']);
    const { groups } = await bob.request(groupApi.shareDescribe, 1, {
      groupIds: ['jobs'],
      includeAuthorizedOperations: false,
    });
    expect(groups).toMatchObject([{ errorCode: TOPIC_AUTHORIZATION_FAILED, members: [] }]);
  });

  it('checks a topic id that is new to the gateway, with each request of the session', async () => {
    const first = await bob.request(
      groupApi.shareFetch,
      1,
      shareFetchOf('jobs', 'new', 0, [secret]),
    );
    const second = await bob.request(groupApi.shareFetch, 1, shareFetchOf('jobs', 'new', 1, []));
    expect([first, second].map(errorsIn)).toEqual([
      [TOPIC_AUTHORIZATION_FAILED],
      [TOPIC_AUTHORIZATION_FAILED],
    ]);
  });

  it("gives no records to a user who continues another user's session", async () => {
    await joinQueue('a', ['words']);
    await bob.request(groupApi.shareFetch, 1, shareFetchOf('a', 'm', 0, [words]));
    await write('words');
    const taken = await eve.request(groupApi.shareFetch, 1, shareFetchOf('a', 'm', 1, []));
    expect(errorsIn(taken)).toEqual([TOPIC_AUTHORIZATION_FAILED]);
  });

  it('does not confuse the sessions of groups with similar names', async () => {
    await bob.request(groupApi.shareFetch, 1, shareFetchOf('a/b', 'c', 0, [words]));
    const { errorCode } = await eve.request(
      groupApi.shareFetch,
      1,
      shareFetchOf('a', 'b/c', 1, []),
    );
    expect(errorCode).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
  });
});
