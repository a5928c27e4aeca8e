/** Tests that a user who may only write can ask, also through a gateway, whether the log still has a batch. */
import { ManualClock } from '@odradek/ports/testing';
import { BatchVerdict, ErrorCode, markOf, utf8Encode } from '@odradek/protocol';
import { bytesToBase64 } from '@odradek/protocol/sasl';
import { expect, it, onTestFinished } from 'vitest';
import { Operation, PatternType, Permission, ResourceType } from '../security/acl.ts';
import { api } from '../testing/api.ts';
import { wire } from '../testing/security.ts';
import { createTopic, produce } from '../testing/stories.ts';
import { startTestBroker } from '../testing/test-broker.ts';
import { logIn, startTestGateway } from '../testing/test-gateway.ts';

const TOKENS = {
  'sasl.oauthbearer.jwks.endpoint.url': 'file:///unused',
  'sasl.oauthbearer.expected.audience': 'odradek',
  'connection.failed.authentication.delay.ms': '0',
};
const NUMBERS = { producerId: 7, producerEpoch: 0, baseSequence: 2 ** 29 };

it('gives verdicts on batches to a user who may write but not read', async () => {
  const clock = new ManualClock();
  const claims = { sub: 'alice', exp: clock.wallTimeMs() / 1000 + 3600 };
  const createTokenVerifier = () => async () => claims;
  const config = {
    ...TOKENS,
    listeners: 'PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://:2',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'super.users': 'User:ANONYMOUS',
  };
  const broker = await startTestBroker({ clock, createTokenVerifier, config });
  const admin = broker.connect();
  for (const topic of ['words', 'described', 'secret']) await createTopic(admin, topic);
  const right = {
    ...wire.acl,
    resourceType: ResourceType.TOPIC,
    resourceName: 'words',
    resourcePatternType: PatternType.LITERAL,
    principal: 'User:alice',
    operation: Operation.WRITE,
    permissionType: Permission.ALLOW,
  };
  const toDescribe = { ...right, resourceName: 'described', operation: Operation.DESCRIBE };
  await admin.request(wire.createAcls, 3, { creations: [right, toDescribe] });
  for (const topic of ['words', 'described', 'secret'])
    await produce(admin, topic, ['a', 'b'], NUMBERS);
  const gateway = startTestGateway(broker, {
    clock,
    createTokenVerifier,
    config: { ...TOKENS, 'odradek.gateway.forward.logins': 'true' },
  });
  onTestFinished(() => gateway.stop().then(() => broker.stop()));
  const client = gateway.connect();
  const payload = bytesToBase64(utf8Encode(JSON.stringify(claims))).replaceAll('=', '');
  expect(await logIn(client, `e30.${payload}.x`)).toBe(true);

  async function ask(change: object, name = 'words', version = 7) {
    const sent = { baseOffset: 0, count: 2, mark: markOf(NUMBERS), ...change };
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1, sent }] }];
    const answer = await client.request(api.listOffsets, version, { replicaId: -1, topics });
    const { errorCode, verdict } = answer.topics[0]!.partitions[0]!;
    return [errorCode, verdict];
  }
  const { NONE, HELD, LOST } = BatchVerdict;
  expect(await ask({})).toEqual([0, HELD]);
  for (const change of [{ mark: 1 }, { count: 1 }, { baseOffset: 1 }])
    expect(await ask(change)).toEqual([0, LOST]);
  expect(await ask({ baseOffset: 2 })).toEqual([ErrorCode.OFFSET_NOT_AVAILABLE, NONE]);
  expect(await ask({}, 'words', 5)).toEqual([0, NONE]);
  expect(await ask({}, 'described')).toEqual([0, NONE]);
  expect(await ask({}, 'secret')).toEqual([ErrorCode.TOPIC_AUTHORIZATION_FAILED, NONE]);
});
