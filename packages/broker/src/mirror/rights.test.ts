/** Tests what a mirror does with few rights, and without them. */
import { ErrorCode } from '@odradek/protocol';
import { expect, it, vi } from 'vitest';
import { Operation, PatternType, Permission, ResourceType, type Acl } from '../security/acl.ts';
import { api } from '../testing/api.ts';
import { COMPACTED, MirrorWorld, servicesOf } from '../testing/mirror-world.ts';
import { createAclsIn } from '../parts/security/change-acls.ts';

vi.setConfig({ testTimeout: 60_000 });

/** A server with a compacted topic. Its clients have the given right for it, and no other. */
const worldWith = async (operation: Operation | undefined): Promise<MirrorWorld> => {
  const world = await MirrorWorld.start();
  await world.createTopic('list', { ...COMPACTED, 'delete.retention.ms': '5000' });
  await world.write('list', 'a=1');
  await addAcl(world, operation ?? Operation.READ, operation ? {} : { resourceName: 'other' });
  return world;
};

const addAcl = async (world: MirrorWorld, operation: Operation, over: Partial<Acl> = {}) => {
  const acl: Acl = {
    resourceType: ResourceType.TOPIC,
    resourceName: 'list',
    patternType: PatternType.LITERAL,
    principal: 'User:*',
    host: '*',
    operation,
    permission: Permission.ALLOW,
    ...over,
  };
  await createAclsIn(servicesOf(world.server), [acl]);
};

const untilRefused = async (world: MirrorWorld): Promise<string | undefined> => {
  await world.until(() => world.mirror.getSnapshot().topics[0]?.state === 'refused');
  return world.mirror.getSnapshot().topics[0]!.reason;
};

it('the right to read is enough for the settings of compaction, and for no others', async () => {
  const world = await worldWith(Operation.READ);
  world.follow();
  await world.untilCurrent('list');
  expect(world.device.broker.image.topicConfigs.get('list')).toMatchObject({
    'cleanup.policy': 'compact',
    'delete.retention.ms': '5000',
  });
  for (const configurationKeys of [null, [], ['cleanup.policy', 'segment.ms']]) {
    const { results } = await world.server.connect().request(api.describeConfigs, 4, {
      resources: [{ resourceType: 2, resourceName: 'list', configurationKeys }],
      includeSynonyms: false,
    });
    expect(results[0]!.errorCode).toBe(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  }
});

it.each([
  ['no right', undefined, { topics: ['list'] }],
  ['no right, among patterns', undefined, { names: ['list'] }],
  ['only the right to describe', Operation.DESCRIBE, {}],
])('a topic is refused with %s, until the user may read it', async (_, operation, selection) => {
  const world = await worldWith(operation);
  world.follow(selection);
  expect(await untilRefused(world)).toMatch(/no right.*TOPIC_AUTHORIZATION_FAILED/);
  expect(world.mirror.getSnapshot().state).toBe('following');
  await addAcl(world, Operation.READ);
  await world.untilCurrent('list');
  expect(await world.rows('list')).toEqual(['a=1']);
});

it.each([Operation.READ, Operation.ALL])(
  'a topic is refused when right %i is withdrawn, and keeps its copy',
  async (operation) => {
    const world = await worldWith(Operation.READ);
    world.follow();
    await world.untilCurrent('list');
    await addAcl(world, operation, { permission: Permission.DENY });
    await untilRefused(world);
    await world.pass(11_000);
    expect(world.mirror.getSnapshot().topics[0]!.state).toBe('refused');
    expect(await world.rows('list')).toEqual(['a=1']);
  },
);

it('a rejected login is shown, and tried again', async () => {
  const world = await MirrorWorld.start({
    listeners: 'SASL_PLAINTEXT://:1,PLAINTEXT://:2',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="right";',
  });
  let logins = 0;
  world.accept = (end) => {
    logins += 1;
    world.server.broker.accept(end, 'SASL_PLAINTEXT');
  };
  const sasl = { mechanism: 'plain', username: 'alice', password: 'wrong' } as const;
  world.follow({ topics: ['list'] }, { sasl });
  expect(await untilRefused(world)).toMatch(/^AuthenticationFailed: /);
  expect(world.mirror.getSnapshot()).toMatchObject({
    state: 'refused',
    reason: expect.stringMatching(/^AuthenticationFailed: /),
  });
  await world.until(() => logins > 2);
});
