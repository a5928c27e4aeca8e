/** Tests when a broker loads its optional parts. */
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { allParts } from '../parts/all.ts';
import { catalog } from '../parts/catalog.ts';
import { handlers } from '../parts/handlers.ts';
import { Operation, PatternType, Permission, ResourceType } from '../security/acl.ts';
import { api } from '../testing/api.ts';
import { collectingLogger } from '../testing/collecting-logger.ts';
import { createTopic, produce } from '../testing/stories.ts';
import {
  startTestBroker,
  type TestBroker,
  type TestBrokerOptions,
} from '../testing/test-broker.ts';

const { NONE, TOPIC_AUTHORIZATION_FAILED } = ErrorCode;

function stoppedAtEnd(broker: TestBroker): TestBroker {
  onTestFinished(() => broker.stop());
  return broker;
}

const start = (options: TestBrokerOptions = {}): Promise<TestBroker> =>
  startTestBroker({ ...options, parts: { loadsPartsOnDemand: true } });

const apiOf = (name: string) => handlers.find((it) => it.name === name) as never;

/** The next load of the part waits for the test. */
function delayLoad(name: keyof typeof allParts): {
  succeed(): void;
  fail(): void;
  readonly isAsked: boolean;
} {
  const load = vi.spyOn(
    catalog.find((it) => it.name === name)!,
    'load',
  );
  onTestFinished(() => load.mockRestore());
  const ends = { succeed() {}, fail() {} };
  const loaded = new Promise<(typeof allParts)[typeof name]>((resolve, reject) => {
    ends.succeed = () => resolve(allParts[name]);
    ends.fail = () => reject(new Error('offline'));
  });
  loaded.catch(() => {});
  load.mockReturnValueOnce(loaded);
  return {
    ...ends,
    get isAsked() {
      return load.mock.calls.length > 0;
    },
  };
}

const FIRST_ACL = {
  creations: [
    {
      resourceType: ResourceType.CLUSTER,
      resourceName: 'kafka-cluster',
      resourcePatternType: PatternType.LITERAL,
      principal: 'User:ANONYMOUS',
      host: '*',
      operation: Operation.ALTER,
      permissionType: Permission.ALLOW,
    },
  ],
};

it.each(catalog)(
  'the declaration of $name lists the APIs that the part has',
  async ({ name, apis, refusedApis = [], load }) => {
    const part = await load();
    expect(part).toBe(allParts[name as keyof typeof allParts]);
    const [refused, served] = [true, false].map((is) =>
      part.handlers.filter(({ key }) => refusedApis.includes(key) === is),
    );
    expect(
      served!.map(({ key, advertisedMin, versions }) => [key, advertisedMin, versions[1]]),
    ).toEqual(apis);
    expect(refused).toHaveLength(refusedApis.length);
  },
);

describe('a broker that loads its parts on demand', () => {
  it('stores a record with its core alone, and advertises all APIs', async () => {
    const test = stoppedAtEnd(await start());
    const client = test.connect();
    await createTopic(client, 'words');
    await client.request(api.initProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 });
    expect(await produce(client, 'words', ['a'])).toMatchObject({ errorCode: NONE });
    const { apiKeys } = await client.request(api.apiVersions, 0, {});
    expect(apiKeys.map((it) => [it.apiKey, it.minVersion, it.maxVersion])).toEqual(
      handlers.map((it) => [it.key, it.advertisedMin, it.versions[1]]),
    );
    expect(test.broker.runningParts).toEqual([]);
  });

  it('keeps later requests of the connection behind the one that waits, and serves other connections', async () => {
    const test = stoppedAtEnd(await start());
    const [client, other] = [test.connect(), test.connect()];
    await createTopic(other, 'words');
    const load = delayLoad('administration');
    const waiting = client.request(apiOf('DescribeCluster'), 0, {
      includeClusterAuthorizedOperations: false,
    } as never);
    const behind = produce(client, 'words', ['second']);
    await expect.poll(() => load.isAsked).toBe(true);
    expect(await produce(other, 'words', ['first'])).toMatchObject({ baseOffset: 0 });
    load.succeed();
    expect(await waiting).toMatchObject({ errorCode: NONE });
    expect(await behind).toMatchObject({ baseOffset: 1 });
  });

  it('closes the connection if a part cannot be loaded, says why, and tries again', async () => {
    const logger = collectingLogger();
    const test = stoppedAtEnd(await start({ logger }));
    const describeCluster = (): Promise<unknown> =>
      test.connect().request(apiOf('DescribeCluster'), 0, {
        includeClusterAuthorizedOperations: false,
      } as never);
    delayLoad('administration').fail();
    await expect(describeCluster()).rejects.toThrow();
    expect(JSON.stringify(logger.lines)).toContain('cannot be loaded: Error: offline');
    expect(test.broker.problems()).toEqual([expect.stringContaining('"administration"')]);
    expect(await describeCluster()).toMatchObject({ errorCode: NONE });
    expect(test.broker.problems()).toEqual([]);
  });

  it('starts the coordinator for a transactional id, and after a restart by itself', async () => {
    const first = await start();
    await first.connect().request(api.findCoordinator, 3, { key: 'a', keyType: 1 });
    expect(first.broker.runningParts).toContain('transactions');
    const second = stoppedAtEnd(await first.restart());
    expect(second.broker.runningParts).toContain('transactions');
  });

  it('applies stored ACLs from its first request, and does not start without them', async () => {
    const first = await start();
    await createTopic(first.connect(), 'words');
    await first.connect().request(apiOf('CreateAcls'), 3, FIRST_ACL as never);
    const second = await first.restart();
    const refused = await produce(second.connect(), 'words', ['a']);
    expect(refused).toMatchObject({ errorCode: TOPIC_AUTHORIZATION_FAILED });
    delayLoad('security').fail();
    await expect(second.restart()).rejects.toThrow('"security" cannot be loaded');
  });

  it('starts without another part that its data asks for, and reports the problem', async () => {
    const first = await start();
    await first.connect().request(api.findCoordinator, 3, { key: 'a', keyType: 1 });
    const load = vi.spyOn(
      catalog.find((it) => it.name === 'transactions')!,
      'load',
    );
    onTestFinished(() => load.mockRestore());
    load.mockRejectedValue(new Error('offline'));
    const second = stoppedAtEnd(await first.restart());
    expect(second.broker.problems()).toEqual([
      expect.stringContaining('"transactions" cannot be loaded'),
    ]);
    load.mockRestore();
    const request = { transactionalId: 'a', transactionTimeoutMs: 60_000 };
    const init = (): Promise<unknown> => second.connect().request(api.initProducerId, 4, request);
    await expect.poll(init).toMatchObject({ errorCode: NONE });
    expect(second.broker.problems()).toEqual([]);
  });

  it.each([
    [
      { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' },
      'security',
    ],
    [
      { listeners: 'SASL_PLAINTEXT://:9092', 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' },
      'security',
    ],
    [{ 'zookeeper.port': '2181' }, 'tree'],
  ])('with %j starts the part %s', async (config, part) => {
    expect(stoppedAtEnd(await start({ config })).broker.runningParts).toEqual([part]);
  });
});
