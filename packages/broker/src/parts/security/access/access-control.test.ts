/**
 * Tests special cases of access control. For example, a client's rights change while the client is connected, or a
 * response must leave out topics that the client may not see. The rights that each API needs are tested in
 * test/security/access-matrix.test.ts.
 */
import {
  ErrorCode,
  LinkAction,
  ZERO_UUID,
  alterLinkRequest,
  alterLinkResponse,
  createAclsRequest,
  createAclsResponse,
  deleteAclsRequest,
  deleteAclsResponse,
  utf8Encode,
  type Input,
} from '@odradek/protocol';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { api } from '../../../testing/api.ts';
import { batchOf } from '../../../testing/records.ts';
import { wire } from '../../../testing/security.ts';
import { createTopic, produce } from '../../../testing/stories.ts';
import { startTestBroker, type TestBroker, type TestClient } from '../../../testing/test-broker.ts';
import { Operation, PatternType, ResourceType } from '../../../security/acl.ts';

const { TOPIC_AUTHORIZATION_FAILED, NONE } = ErrorCode;
const createAcls = { request: createAclsRequest, response: createAclsResponse };
const deleteAcls = { request: deleteAclsRequest, response: deleteAclsResponse };
type Creation = Input<typeof createAclsRequest>['creations'][number];

let broker: TestBroker;
let admin: TestClient;
let alice: TestClient;

const login = async (user: string): Promise<TestClient> => {
  const client = broker.connect('SASL_PLAINTEXT');
  await client.request(wire.saslHandshake, 1, { mechanism: 'PLAIN' });
  const token = { authBytes: utf8Encode(`\0${user}\0${user}`) };
  const { errorCode } = await client.request(wire.saslAuthenticate, 2, token);
  expect(errorCode).toBe(NONE);
  return client;
};

const acl = (operation: Operation, over: Partial<Creation> = {}): Creation => ({
  resourceType: ResourceType.TOPIC,
  resourceName: 'words',
  resourcePatternType: PatternType.LITERAL,
  principal: 'User:alice',
  host: '*',
  operation,
  permissionType: 3,
  ...over,
});

const allow = async (operation: Operation, over: Partial<Creation> = {}): Promise<void> => {
  const { results } = await admin.request(createAcls, 3, { creations: [acl(operation, over)] });
  expect(results).toEqual([{ errorCode: NONE, errorMessage: null }]);
};

const removeAcls = () =>
  admin.request(deleteAcls, 3, { filters: [{ ...wire.anyAcl, patternTypeFilter: 1 }] });

beforeEach(async () => {
  broker = await startTestBroker({
    config: {
      listeners: 'SASL_PLAINTEXT://:1,WS://:2',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="admin" user_alice="alice";',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    },
  });
  admin = await login('admin');
  alice = await login('alice');
  await createTopic(admin, 'words');
  await produce(admin, 'words', ['a']);
});
afterEach(() => broker.stop());

describe('a fetch session', () => {
  const fetch = async (sessionId: number, sessionEpoch: number, isFirst: boolean) => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }];
    const answer = await alice.request(api.fetch, 12, {
      maxWaitMs: 0,
      minBytes: 0,
      sessionId,
      sessionEpoch,
      topics: isFirst ? [{ topic: 'words', partitions }] : [],
      forgottenTopicsData: [],
    });
    return {
      sessionId: answer.sessionId,
      codes: answer.responses.flatMap((it) => it.partitions.map((each) => each.errorCode)),
    };
  };

  it('follows the rights when they change', async () => {
    const { sessionId, codes } = await fetch(0, 0, true);
    expect(codes).toEqual([TOPIC_AUTHORIZATION_FAILED]);
    expect((await fetch(sessionId, 1, false)).codes).toEqual([TOPIC_AUTHORIZATION_FAILED]);
    await allow(Operation.READ);
    expect((await fetch(sessionId, 2, false)).codes).toEqual([NONE]);
    await removeAcls();
    expect((await fetch(sessionId, 3, false)).codes).toEqual([TOPIC_AUTHORIZATION_FAILED]);
  });
});

describe('a produce request', () => {
  it('with acks=0 closes the connection when a topic is refused', async () => {
    await allow(Operation.WRITE);
    await createTopic(admin, 'hidden');
    const partitionData = [{ index: 0, records: batchOf(['b']) }];
    const topicData = ['words', 'hidden'].map((name) => ({ name, partitionData }));
    const sent = alice.request(api.produce, 9, {
      transactionalId: null,
      acks: 0,
      timeoutMs: 1000,
      topicData,
    });
    await expect(sent).rejects.toThrow('the broker closed the connection');
    expect((await produce(admin, 'words', ['c'])).baseOffset).toBe(2);
    expect((await produce(admin, 'hidden', ['c'])).baseOffset).toBe(0);
  });

  it('with a transactional id needs WRITE for the id', async () => {
    await allow(Operation.WRITE);
    const { responses } = await alice.request(api.produce, 9, {
      transactionalId: 'txn',
      acks: -1,
      timeoutMs: 1000,
      topicData: [{ name: 'words', partitionData: [{ index: 0, records: batchOf(['b']) }] }],
    });
    expect(responses[0]!.partitionResponses[0]!.errorCode).toBe(
      ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    );
  });
});

describe('Metadata', () => {
  const codesOf = async (version: number, names: readonly string[] | null) => {
    const topics = names?.map((name) => ({ name })) ?? null;
    const answer = await alice.request(api.metadata, version, { topics });
    return Object.fromEntries(answer.topics.map((it) => [it.name, it.errorCode]));
  };

  it('creates a missing topic only for clients with the right CREATE', async () => {
    await allow(Operation.DESCRIBE, { resourceName: '*' });
    for (const version of [0, 3, 12])
      expect(await codesOf(version, ['made'])).toEqual({ made: TOPIC_AUTHORIZATION_FAILED });
    await allow(Operation.CREATE, { resourceName: 'made' });
    expect(await codesOf(12, ['made'])).toEqual({ made: NONE });
  });

  it('lists only the visible topics', async () => {
    await createTopic(admin, 'hidden');
    expect(await codesOf(0, [])).toEqual({});
    await allow(Operation.WRITE);
    expect(await codesOf(0, [])).toEqual({ words: NONE });
    expect(await codesOf(12, null)).toEqual({ words: NONE });
    expect(await codesOf(0, ['hidden'])).toEqual({ hidden: TOPIC_AUTHORIZATION_FAILED });
  });
});

it('DescribeTopicPartitions returns full pages that contain only visible topics', async () => {
  for (const name of ['a', 'b', 'c', 'd']) await createTopic(admin, name);
  for (const resourceName of ['a', 'd', 'words']) await allow(Operation.DESCRIBE, { resourceName });
  const pages: unknown[] = [];
  let cursor = null;
  do {
    const answer: Awaited<ReturnType<typeof page>> = await page(cursor);
    pages.push(answer.topics.map((it) => it.name));
    ({ nextCursor: cursor } = answer);
  } while (cursor !== null);
  expect(pages).toEqual([['a'], ['d'], ['words']]);
});

const page = (cursor: { topicName: string; partitionIndex: number } | null) =>
  alice.request(api.describeTopicPartitions, 0, { topics: [], responsePartitionLimit: 1, cursor });

it('CreateTopics returns the configuration only to clients with DESCRIBE_CONFIGS', async () => {
  await allow(Operation.CREATE, {
    resourceName: 'made',
    resourcePatternType: PatternType.PREFIXED,
  });
  const create = async (name: string) => {
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    const made = await alice.request(api.createTopics, 7, { topics: [topic], timeoutMs: 5000 });
    const { errorCode, topicConfigErrorCode, numPartitions, configs } = made.topics[0]!;
    return { errorCode, topicConfigErrorCode, numPartitions, hasConfigs: configs!.length > 0 };
  };
  expect(await create('made-1')).toEqual({
    errorCode: NONE,
    topicConfigErrorCode: TOPIC_AUTHORIZATION_FAILED,
    numPartitions: -1,
    hasConfigs: false,
  });
  await allow(Operation.DESCRIBE_CONFIGS, { resourceName: '*' });
  expect(await create('made-2')).toMatchObject({ topicConfigErrorCode: NONE, hasConfigs: true });
});

describe('DeleteTopics', () => {
  const remove = async (name: string | null, topicId = ZERO_UUID) => {
    const request = { topics: [{ name, topicId }], timeoutMs: 5000 };
    const { responses } = await alice.request(api.deleteTopics, 6, request);
    return responses[0]!;
  };

  it('does not reveal the name of a topic id, nor which topics exist', async () => {
    const { topics } = await admin.request(api.metadata, 12, { topics: [{ name: 'words' }] });
    const { topicId } = topics[0]!;
    const refused = { errorCode: TOPIC_AUTHORIZATION_FAILED, topicId };
    expect(await remove(null, topicId)).toMatchObject({ ...refused, name: null });
    expect(await remove('absent')).toMatchObject({ errorCode: TOPIC_AUTHORIZATION_FAILED });
    await allow(Operation.DESCRIBE, { resourceName: '*' });
    expect(await remove('absent')).toMatchObject({
      errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    });
    expect(await remove(null, topicId)).toMatchObject(refused);
    await allow(Operation.DELETE);
    expect(await remove(null, topicId)).toMatchObject({ errorCode: NONE, name: 'words' });
  });
});

it('InitProducerId without IDEMPOTENT_WRITE needs WRITE for some topic', async () => {
  const begin = async () => {
    const request = { transactionalId: null, transactionTimeoutMs: 0 };
    return (await alice.request(api.initProducerId, 4, request)).errorCode;
  };
  expect(await begin()).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
  await allow(Operation.WRITE, { resourceName: 'any-' });
  expect(await begin()).toBe(NONE);
});

it('ACLs survive a restart, and invalid ones are refused', async () => {
  await allow(Operation.WRITE);
  const invalid = [
    acl(Operation.READ, { resourceName: '' }),
    acl(Operation.READ, { principal: 'alice' }),
    acl(Operation.ALTER, { resourceType: ResourceType.CLUSTER }),
    acl(Operation.READ, { resourceType: 1 }),
    acl(Operation.READ, { permissionType: 1 }),
    acl(1 as Operation),
  ];
  const { results } = await admin.request(createAcls, 3, {
    creations: [...invalid, acl(Operation.WRITE), acl(Operation.WRITE)],
  });
  expect(results.map((it) => it.errorCode)).toEqual([
    ...invalid.map(() => ErrorCode.INVALID_REQUEST),
    NONE,
    NONE,
  ]);
  broker = await broker.restart();
  [admin, alice] = [await login('admin'), await login('alice')];
  expect((await produce(alice, 'words', ['b'])).errorCode).toBe(NONE);
  const filter = { ...wire.anyAcl, patternTypeFilter: 2, resourceNameFilter: 'words' };
  const { resources } = await admin.request(wire.describeAcls, 3, filter);
  expect(resources.map((it) => it.acls.length)).toEqual([1]);
});

it('the first ACL must let its creator alter the cluster', async () => {
  const open = await startTestBroker();
  const client = open.connect();
  const create = async (creation: Creation) => {
    const { results } = await client.request(createAcls, 3, { creations: [creation] });
    return results[0]!;
  };
  const own = { principal: 'User:ANONYMOUS' };
  expect(await create(acl(Operation.ALL, own))).toMatchObject({
    errorCode: ErrorCode.POLICY_VIOLATION,
    errorMessage: expect.stringContaining('add User:ANONYMOUS to super.users') as string,
  });
  const cluster = { resourceType: ResourceType.CLUSTER, resourceName: 'kafka-cluster', ...own };
  expect(await create(acl(Operation.ALTER, cluster))).toMatchObject({ errorCode: NONE });
  expect(await create(acl(Operation.ALL, own))).toMatchObject({ errorCode: NONE });
  await open.stop();
});

describe('a client on another machine', () => {
  const FAR = '10.0.0.7';
  const { CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST } = ErrorCode;
  const everything = acl(Operation.ALL, {
    resourceType: ResourceType.CLUSTER,
    resourceName: 'kafka-cluster',
    principal: 'User:ANONYMOUS',
  });
  const create = async (client: TestClient): Promise<number> =>
    (await client.request(createAcls, 3, { creations: [everything] })).results[0]!.errorCode;
  /** INVALID_REQUEST if the client is trusted, because the broker of these tests runs no links. */
  const link = async (client: TestClient): Promise<number> => {
    const request = { name: 'a', action: LinkAction.delete, direction: '', isForced: false };
    const lists = { addresses: [], topics: [], groups: [], settings: [] };
    const alterLink = { request: alterLinkRequest, response: alterLinkResponse };
    return (await client.request(alterLink, 0, { ...request, ...lists })).errorCode;
  };

  it('cannot create the first ACL without a login, and gets no links from an ACL', async () => {
    const open = await startTestBroker();
    const [far, near] = [open.connect('PLAINTEXT', FAR), open.connect('PLAINTEXT', '[::1]')];
    expect(await create(far)).toBe(CLUSTER_AUTHORIZATION_FAILED);
    expect(await create(near)).toBe(NONE);
    expect([await link(far), await link(near)]).toEqual([
      CLUSTER_AUTHORIZATION_FAILED,
      INVALID_REQUEST,
    ]);
    await open.stop();
  });

  it('can do both as a super user', async () => {
    const open = await startTestBroker({ config: { 'super.users': 'User:ANONYMOUS' } });
    const far = open.connect('PLAINTEXT', FAR);
    expect([await link(far), await create(far)]).toEqual([INVALID_REQUEST, NONE]);
    await open.stop();
  });
});
