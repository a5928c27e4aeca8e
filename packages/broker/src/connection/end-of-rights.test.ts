/** Crosses every kind of request that waits with every way in which a right can end while it waits. */
import { createWebCryptography, deriveScramKeys } from '@odradek/ports/cryptography';
import { ManualClock } from '@odradek/ports/testing';
import * as protocol from '@odradek/protocol';
import { ErrorCode, utf8Decode, utf8Encode } from '@odradek/protocol';
import { formatClientFinal, parseServerFirst, withProof } from '@odradek/protocol/sasl';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Operation, PatternType, Permission, ResourceType } from '../security/acl.ts';
import { api } from '../testing/api.ts';
import { QueueMember, initializeQueue, topicIdOf } from '../testing/queue-member.ts';
import { wire } from '../testing/security.ts';
import { createTopic, produce } from '../testing/stories.ts';
import { startTestBroker, type TestBroker, type TestClient } from '../testing/test-broker.ts';
import { settle } from '../testing/turns.ts';

const SECRET = 'secret';
const TOKEN_MS = 2_000;
const SALTED_PASSWORD = new Uint8Array(32).fill(7);
const cryptography = createWebCryptography(() => crypto.subtle);
const { NONE, TOPIC_AUTHORIZATION_FAILED } = ErrorCode;
const readTree = { request: protocol.readTreeRequest, response: protocol.readTreeResponse };
const writeTree = { request: protocol.writeTreeRequest, response: protocol.writeTreeResponse };
const watchTree = { request: protocol.watchTreeRequest, response: protocol.watchTreeResponse };
const alterUsers = {
  request: protocol.alterUserScramCredentialsRequest,
  response: protocol.alterUserScramCredentialsResponse,
};

let clock: ManualClock;
let broker: TestBroker;
let admin: TestClient;

beforeEach(async () => {
  clock = new ManualClock();
  broker = await startTestBroker({
    clock,
    createTokenVerifier: () => async (sub) => ({
      sub,
      exp: (clock.wallTimeMs() + TOKEN_MS) / 1000,
    }),
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://:2',
      'sasl.enabled.mechanisms': 'OAUTHBEARER,SCRAM-SHA-256',
      'sasl.oauthbearer.jwks.endpoint.url': 'file:///unused',
      'super.users': 'User:ANONYMOUS',
      'share.coordinator.state.topic.num.partitions': '1',
    },
  });
  admin = broker.connect();
  await createTopic(admin, 'words', 2);
  await initializeQueue(admin, await topicIdOf(admin, 'words'));
});
afterEach(() => broker.stop());

const addAcl = async (resourceType: ResourceType, permissionType: Permission): Promise<void> => {
  const acl = { ...wire.acl, principal: 'User:alice', operation: Operation.READ, permissionType };
  const pattern = { resourceType, resourceName: '*', resourcePatternType: PatternType.LITERAL };
  const { results } = await admin.request(wire.createAcls, 3, {
    creations: [{ ...acl, ...pattern }],
  });
  expect(results[0]!.errorCode).toBe(NONE);
};

const allowReading = async (): Promise<void> => {
  await addAcl(ResourceType.TOPIC, Permission.ALLOW);
  await addAcl(ResourceType.GROUP, Permission.ALLOW);
};

const removeAcls = (resourceTypeFilter: ResourceType): Promise<unknown> =>
  admin.request(wire.deleteAcls, 3, {
    filters: [{ ...wire.anyAcl, resourceTypeFilter, patternTypeFilter: 1 }],
  });

const ALICE = { name: 'alice', mechanism: 1 };
const setPassword = (saltedPassword = SALTED_PASSWORD): Promise<unknown> =>
  admin.request(alterUsers, 0, {
    deletions: [],
    upsertions: [{ ...ALICE, iterations: 4096, salt: new Uint8Array(16), saltedPassword }],
  });
const removeUser = (): Promise<unknown> =>
  admin.request(alterUsers, 0, { deletions: [ALICE], upsertions: [] });

const say = (client: TestClient, message: string) =>
  client.request(wire.saslAuthenticate, 2, { authBytes: utf8Encode(message) });

const withToken = async (client = broker.connect('SASL_PLAINTEXT')): Promise<TestClient> => {
  void client.request(wire.saslHandshake, 1, { mechanism: 'OAUTHBEARER' });
  void say(client, 'n,,\u0001auth=Bearer alice\u0001\u0001');
  await settle();
  return client;
};

/** Returns the client, and its last message of the login. */
const beginScram = async (): Promise<readonly [TestClient, string]> => {
  await setPassword();
  const client = broker.connect('SASL_PLAINTEXT');
  await client.request(wire.saslHandshake, 1, { mechanism: 'SCRAM-SHA-256' });
  const challenge = utf8Decode((await say(client, 'n,,n=alice,r=x')).authBytes);
  const final = formatClientFinal(parseServerFirst(challenge)!.nonce);
  const { storedKey } = await deriveScramKeys(cryptography, 'SHA-256', SALTED_PASSWORD);
  const clientKey = await cryptography.hmac('SHA-256', SALTED_PASSWORD, utf8Encode('Client Key'));
  const signed = utf8Encode(`n=alice,r=x,${challenge},${final}`);
  const signature = await cryptography.hmac('SHA-256', storedKey, signed);
  const proof = clientKey.map((byte, at) => byte ^ signature[at]!);
  return [client, withProof(final, proof)];
};

const withPassword = async (): Promise<TestClient> => {
  const [client, last] = await beginScram();
  expect((await say(client, last)).errorCode).toBe(NONE);
  return client;
};

const fetchOf = (partitions: readonly number[], more: object = {}) => ({
  maxWaitMs: 60_000,
  minBytes: 1,
  topics: [
    {
      topic: 'words',
      partitions: partitions.map((partition) => ({
        partition,
        fetchOffset: 0,
        partitionMaxBytes: 1000,
      })),
    },
  ],
  forgottenTopicsData: [],
  ...more,
});

const fetching = (client: TestClient, partitions: readonly number[], more?: object) =>
  client.request(api.fetch, 12, fetchOf(partitions, more));

const queueMember = async (client: TestClient, memberId = 'alice'): Promise<QueueMember> =>
  new QueueMember(client, await topicIdOf(admin, 'words'), memberId);

const treeOffset = async (): Promise<number> =>
  (await admin.request(readTree, 0, { maxWaitMs: 0, reads: [] })).treeOffset;

const writeRecord = (): Promise<unknown> => produce(admin, 'words', [SECRET]);
const writeNode = async (): Promise<void> => {
  const create = { kind: protocol.TreeOpKind.create, path: `/${SECRET}` };
  // The read waits for an offset that is beyond the changes of rights.
  const others = Array.from({ length: 10 }, (_, n) => ({ ...create, path: `/${n}` }));
  for (const op of [create, ...others])
    await admin.request(writeTree, 0, { timeoutMs: 5_000, ops: [op] });
};

interface Wait {
  begin(client: TestClient): Promise<unknown>;
  write(): Promise<unknown>;
}

const PARTS = { answerPartsMs: 10_000 };
const waits: Readonly<Record<string, Wait>> = {
  'a fetch': { begin: (client) => fetching(client, [0]), write: writeRecord },
  'a fetch of a session': {
    async begin(client) {
      const { sessionId } = await fetching(client, [0], { maxWaitMs: 0, sessionEpoch: 0 });
      return fetching(client, [], { topics: [], sessionId, sessionEpoch: 1 });
    },
    write: writeRecord,
  },
  'a fetch in shared parts': { begin: (it) => fetching(it, [0], PARTS), write: writeRecord },
  'a fetch in parts of its own': { begin: (it) => fetching(it, [0, 1], PARTS), write: writeRecord },
  'a share fetch': { begin: async (it) => (await queueMember(it)).take(), write: writeRecord },
  'a watch of the tree': {
    begin: async (client) =>
      client.request(watchTree, 0, {
        fromOffset: await treeOffset(),
        maxWaitMs: 30_000,
        watches: [{ path: '/', scope: protocol.TreeWatchScope.subtree }],
      }),
    write: writeNode,
  },
  'a read of the tree': {
    begin: async (client) =>
      client.request(readTree, 0, {
        minOffset: (await treeOffset()) + 10,
        maxWaitMs: 30_000,
        reads: [{ kind: protocol.TreeReadKind.children, path: '/' }],
      }),
    write: writeNode,
  },
};

/** Whether the client gets what is written after `change`. */
const isDelivered = async (
  client: TestClient,
  { begin, write }: Wait,
  change: () => unknown,
): Promise<boolean> => {
  void begin(client).catch(() => {});
  await settle();
  await change();
  await write();
  await settle();
  return client.answers.some((bytes) => Buffer.from(bytes).includes(SECRET));
};

describe.each(Object.entries(waits))('%s that waits', (_, wait) => {
  it('delivers nothing after the ACL is deleted', async () => {
    await allowReading();
    const change = () => removeAcls(ResourceType.TOPIC);
    expect(await isDelivered(await withToken(), wait, change)).toBe(false);
  });

  it('delivers nothing after the first ACL has shut the user out', async () => {
    const change = () => addAcl(ResourceType.TOPIC, Permission.DENY);
    expect(await isDelivered(await withToken(), wait, change)).toBe(false);
  });

  it('delivers nothing after the token has expired', async () => {
    expect(await isDelivered(await withToken(), wait, () => clock.advance(TOKEN_MS))).toBe(false);
  });

  it('delivers nothing after the user is removed, even if the name is used again', async () => {
    const change = () => removeUser().then(() => setPassword());
    expect(await isDelivered(await withPassword(), wait, change)).toBe(false);
  });

  it('delivers after changes that leave the right', async () => {
    const change = () => allowReading().then(() => setPassword(new Uint8Array(32)));
    expect(await isDelivered(await withPassword(), wait, change)).toBe(true);
  });
});

describe('a fetch that waits', () => {
  it('learns that its right was withdrawn', async () => {
    await allowReading();
    const answer = fetching(await withToken(), [0]);
    await settle();
    await removeAcls(ResourceType.TOPIC);
    await writeRecord();
    expect((await answer).responses[0]!.partitions[0]!.errorCode).toBe(TOPIC_AUTHORIZATION_FAILED);
  });

  it('ends without an error when the token has expired, and the client continues after a new login', async () => {
    const client = await withToken();
    const answer = fetching(client, [0]);
    await settle();
    clock.advance(TOKEN_MS);
    await writeRecord();
    expect(await answer).toMatchObject({ errorCode: NONE, responses: [] });
    const { responses } = await fetching(await withToken(client), [0]);
    expect(Buffer.from(responses[0]!.partitions[0]!.records!).includes(SECRET)).toBe(true);
  });
});

describe('a share fetch whose right ends', () => {
  it.each([
    ['on the topic', () => removeAcls(ResourceType.TOPIC)],
    ['on the group', () => removeAcls(ResourceType.GROUP)],
    ['with the token', () => clock.advance(TOKEN_MS)],
  ])('%s leaves the record to other members, with all its attempts', async (_, change) => {
    await allowReading();
    expect(await isDelivered(await withToken(), waits['a share fetch']!, change)).toBe(false);
    expect(await (await queueMember(broker.connect(), 'other')).take({ maxWaitMs: 0 })).toBe(
      SECRET,
    );
  });
});

describe('a removed user', () => {
  it('loses the connection with the next request', async () => {
    const client = await withPassword();
    await removeUser();
    await expect(client.request(api.metadata, 12, { topics: [] })).rejects.toThrow('closed');
  });

  it('cannot complete a login that began before', async () => {
    const [client, last] = await beginScram();
    await removeUser();
    let isAnswered = false;
    const answer = say(client, last).finally(() => (isAnswered = true));
    // The refusal is delayed, by a timer that begins after the hashes are calculated.
    await expect.poll(() => (clock.advance(100), isAnswered)).toBe(true);
    expect((await answer).errorCode).toBe(ErrorCode.SASL_AUTHENTICATION_FAILED);
  });
});
