/**
 * Tests that a client of a gateway can do nothing more when its token has expired or its right was withdrawn. Only the
 * gateway's clock moves. So the cluster ends no session by itself, like Apache Kafka in its default configuration.
 */
import type { CreateTokenVerifier } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, utf8Encode } from '@odradek/protocol';
import { bytesToBase64 } from '@odradek/protocol/sasl';
import { afterEach, describe, expect, it } from 'vitest';
import { Operation, PatternType, Permission, ResourceType } from '../security/acl.ts';
import { api } from '../testing/api.ts';
import { QueueMember, initializeQueue, topicIdOf } from '../testing/queue-member.ts';
import { valuesIn } from '../testing/records.ts';
import { wire } from '../testing/security.ts';
import { createTopic, produce } from '../testing/stories.ts';
import { startTestBroker, type TestBroker, type TestClient } from '../testing/test-broker.ts';
import { logIn, startTestGateway, type TestGateway } from '../testing/test-gateway.ts';
import { settle } from '../testing/turns.ts';

const TOKEN_MS = 2_000;
const TOKENS = {
  'sasl.oauthbearer.jwks.endpoint.url': 'file:///unused',
  'sasl.oauthbearer.expected.audience': 'odradek',
  'connection.failed.authentication.delay.ms': '0',
};
const FORWARDED = { 'odradek.gateway.forward.logins': 'true' };

let clock: ManualClock;
let broker: TestBroker;
let gateway: TestGateway;
let admin: TestClient;
/** The tokens that the identity provider accepts, with their claims. */
let tokens: Map<string, { readonly sub: string; readonly exp: number }>;

const createTokenVerifier: CreateTokenVerifier = () => async (token) => {
  const claims = tokens.get(token);
  if (claims === undefined || claims.exp * 1000 <= clock.wallTimeMs()) throw new Error('invalid');
  return claims;
};

const newToken = (lifetimeMs = TOKEN_MS): string => {
  const claims = { sub: 'alice', exp: (clock.wallTimeMs() + lifetimeMs) / 1000 };
  const token = `e30.${bytesToBase64(utf8Encode(JSON.stringify(claims))).replaceAll('=', '')}.x`;
  tokens.set(token, claims);
  return token;
};

const start = async (config: Readonly<Record<string, string>>): Promise<void> => {
  [clock, tokens] = [new ManualClock(), new Map()];
  broker = await startTestBroker({
    clock: new ManualClock(),
    createTokenVerifier,
    config: {
      ...TOKENS,
      listeners: 'PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://:2',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'super.users': 'User:ANONYMOUS',
      'share.coordinator.state.topic.num.partitions': '1',
    },
  });
  admin = broker.connect();
  await createTopic(admin, 'words');
  await initializeQueue(admin, await topicIdOf(admin, 'words'));
  const creations = [ResourceType.TOPIC, ResourceType.GROUP].map((resourceType) => ({
    ...wire.acl,
    resourceType,
    resourceName: '*',
    resourcePatternType: PatternType.LITERAL,
    principal: 'User:alice',
    operation: Operation.READ,
    permissionType: Permission.ALLOW,
  }));
  await admin.request(wire.createAcls, 3, { creations });
  gateway = startTestGateway(broker, {
    clock,
    createTokenVerifier,
    config: { ...TOKENS, ...config },
  });
};
afterEach(async () => {
  await gateway.stop();
  await broker.stop();
});

const loggedIn = async (token = newToken()): Promise<TestClient> => {
  const client = gateway.connect();
  expect(await logIn(client, token)).toBe(true);
  return client;
};

const withdraw = (resourceTypeFilter: ResourceType): Promise<unknown> =>
  admin.request(wire.deleteAcls, 3, {
    filters: [{ ...wire.anyAcl, resourceTypeFilter, patternTypeFilter: 1 }],
  });

const fetch = async (client: TestClient, more: object = {}, fetchOffset = 0): Promise<string> => {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }];
  const { responses } = await client.request(api.fetch, 12, {
    maxWaitMs: 60_000,
    minBytes: 1,
    topics: [{ topic: 'words', partitions }],
    forgottenTopicsData: [],
    ...more,
  });
  const { errorCode = ErrorCode.NONE, records } = responses[0]?.partitions[0] ?? {};
  if (errorCode !== ErrorCode.NONE) return `error ${errorCode}`;
  return records ? valuesIn(records).join(' ') : '';
};

const take = async (client: TestClient): Promise<string> =>
  new QueueMember(client, await topicIdOf(admin, 'words'), 'alice').take();

const WAITS: Readonly<Record<string, (client: TestClient) => Promise<string>>> = {
  'a fetch': (client) => fetch(client),
  'a fetch in parts': (client) => fetch(client, { answerPartsMs: 10_000 }),
  'a share fetch': take,
};

/** Writes a record while the client waits, and returns whether any response of the gateway contains it. */
const isDelivered = async (
  wait: (client: TestClient) => Promise<string>,
  meanwhile: () => unknown,
): Promise<boolean> => {
  const client = await loggedIn();
  wait(client).catch(() => {});
  await settle();
  await meanwhile();
  await produce(admin, 'words', ['the secret']);
  await settle();
  return client.answers.some((it) => String.fromCharCode(...it).includes('the secret'));
};

describe.each(Object.entries(WAITS))('%s that waits at a gateway', (_, wait) => {
  describe.each([
    ['checks logins itself', {}],
    ['forwards logins', FORWARDED],
  ])('that %s', (_mode, config) => {
    it('gets a record while the token is valid', async () => {
      await start(config);
      expect(await isDelivered(wait, () => clock.advance(TOKEN_MS - 1))).toBe(true);
    });

    it('gets no record after the token has expired', async () => {
      await start(config);
      expect(await isDelivered(wait, () => clock.advance(TOKEN_MS))).toBe(false);
    });
  });

  it('gets no record after the cluster has withdrawn the right', async () => {
    await start(FORWARDED);
    expect(await isDelivered(wait, () => withdraw(ResourceType.TOPIC))).toBe(false);
  });
});

describe('a gateway that forwards logins', () => {
  it('refuses an expired token, although it has connections that were opened with it', async () => {
    await start(FORWARDED);
    const old = newToken();
    const page = await loggedIn(old);
    clock.advance(TOKEN_MS - 1);
    expect(await logIn(page, newToken())).toBe(true);
    clock.advance(1);
    expect(await logIn(gateway.connect(), old)).toBe(false);
  });

  it('refuses a token that the cluster no longer accepts, and ends its sessions when it notices this', async () => {
    await start(FORWARDED);
    const token = newToken();
    const page = await loggedIn(token);
    tokens.delete(token);
    expect(await logIn(gateway.connect(), token)).toBe(false);
    await expect(fetch(page)).rejects.toThrow('closed the connection');
  });

  it('sends the requests of a client only with its own token', async () => {
    await start(FORWARDED);
    const old = newToken();
    const [renewing, other] = [await loggedIn(old), await loggedIn(old)];
    clock.advance(TOKEN_MS / 2);
    await logIn(renewing, newToken());
    gateway.disconnect();
    await fetch(other, { maxWaitMs: 0 });
    expect(gateway.sentWith.at(-1)).toBe(old);
  });

  it('forgets the records in its memory when the cluster refuses a read', async () => {
    await start(FORWARDED);
    await produce(admin, 'words', ['old']);
    const page = await loggedIn();
    expect(await fetch(page)).toBe('old');
    await withdraw(ResourceType.TOPIC);
    await produce(admin, 'words', ['new']);
    const refused = `error ${ErrorCode.TOPIC_AUTHORIZATION_FAILED}`;
    expect([await fetch(page, {}, 1), await fetch(page, { maxWaitMs: 0 })]).toEqual([
      refused,
      refused,
    ]);
  });

  it('tells a member of a share group that it has lost its right on the group', async () => {
    await start(FORWARDED);
    await withdraw(ResourceType.GROUP);
    expect(await take(await loggedIn())).toBe(`error ${ErrorCode.GROUP_AUTHORIZATION_FAILED}`);
  });
});
