/** Tests feature levels in clusters whose brokers report different software. */
import * as wire from '@odradek/protocol';
import { ErrorCode } from '@odradek/protocol';
import { afterEach, describe, expect, it } from 'vitest';
import type { Software } from '../metadata/nodes.ts';
import { api } from '../testing/api.ts';
import { startTestBroker, type TestBroker } from '../testing/test-broker.ts';
import { NODE_IDS, ThreeBrokers } from '../testing/three-brokers.ts';
import { UpdateType } from './change-levels.ts';
import { EARLY_0_1_0, OWN_SOFTWARE, RELEASE_0_1_0 } from './software.ts';
import { FEATURES } from './table.ts';

type Ask = (broker: TestBroker) => Promise<{ errorCode: ErrorCode; errorMessage: string | null }>;

const apiOf = <Request, Response>(request: Request, response: Response) => ({ request, response });
const ALL = Object.fromEntries(FEATURES.map((it) => [it.name, it.level]));

const createAcl: Ask = async (broker) => {
  const acl = { resourceType: 4, resourceName: 'kafka-cluster', resourcePatternType: 3 };
  const rule = { principal: 'User:ANONYMOUS', host: '*', operation: 2, permissionType: 3 };
  const asked = apiOf(wire.createAclsRequest, wire.createAclsResponse);
  return (await broker.connect().request(asked, 3, { creations: [{ ...acl, ...rule }] }))
    .results[0]!;
};

const setQuota =
  (remove: boolean): Ask =>
  async (broker) => {
    const asked = apiOf(wire.alterClientQuotasRequest, wire.alterClientQuotasResponse);
    const entity = [{ entityType: 'user', entityName: 'alice' }];
    const ops = [{ key: 'producer_byte_rate', value: 1_000, remove }];
    const request = { entries: [{ entity, ops }], validateOnly: false };
    return (await broker.connect().request(asked, 1, request)).entries[0]!;
  };

const addUser: Ask = async (broker) => {
  const asked = apiOf(
    wire.alterUserScramCredentialsRequest,
    wire.alterUserScramCredentialsResponse,
  );
  const secret = { salt: new Uint8Array(16), saltedPassword: new Uint8Array(32) };
  const upsertions = [{ name: 'alice', mechanism: 1, iterations: 4096, ...secret }];
  return (await broker.connect().request(asked, 0, { deletions: [], upsertions })).results[0]!;
};

const createTopic =
  (name: string, value: string): Ask =>
  async (broker) => {
    const topic = {
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [{ name, value }],
    };
    const request = { topics: [topic], timeoutMs: 5_000, validateOnly: false };
    return (await broker.connect().request(api.createTopics, 7, request)).topics[0]!;
  };

const configureGroup =
  (name: string, value: string): Ask =>
  async (broker) => {
    const resource = {
      resourceType: 32,
      resourceName: 'g',
      configs: [{ name, configOperation: 0, value }],
    };
    const request = { resources: [resource], validateOnly: false };
    return (await broker.connect().request(api.incrementalAlterConfigs, 1, request)).responses[0]!;
  };
const setDeadLetters = configureGroup('errors.deadletterqueue.topic.name', 'dlq.g');

const member = { groupId: 'g', memberId: 'm', memberEpoch: 0, subscribedTopicNames: ['words'] };
const joinGroup: Ask = (broker) =>
  broker
    .connect()
    .request(
      apiOf(wire.consumerGroupHeartbeatRequest, wire.consumerGroupHeartbeatResponse),
      1,
      member,
    );
const joinQueue: Ask = (broker) =>
  broker
    .connect()
    .request(apiOf(wire.shareGroupHeartbeatRequest, wire.shareGroupHeartbeatResponse), 1, member);

const update =
  (feature: string, maxVersionLevel: number, upgradeType: number, validateOnly = false): Ask =>
  (broker) =>
    broker.connect().request(apiOf(wire.updateFeaturesRequest, wire.updateFeaturesResponse), 2, {
      featureUpdates: [{ feature, maxVersionLevel, upgradeType, allowDowngrade: false }],
      validateOnly,
    });

async function levelsAt(broker: TestBroker): Promise<Record<string, number>> {
  const asked = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
  const { finalizedFeatures } = await broker.connect().request(api.apiVersions, 4, asked);
  return Object.fromEntries(finalizedFeatures.map((it) => [it.name, it.maxVersionLevel]));
}

const refusal = (text: string, errorCode: ErrorCode = ErrorCode.UNSUPPORTED_VERSION) => ({
  errorCode,
  errorMessage: expect.stringContaining(text) as string,
});
const OK = { errorCode: ErrorCode.NONE };

describe('a cluster', () => {
  let cluster: ThreeBrokers;
  afterEach(() => cluster.stop());

  const ask = (request: Ask, id = 1): ReturnType<Ask> =>
    cluster.finish(request(cluster.member(id)));
  const levels = (): Promise<Record<string, number>> => cluster.finish(levelsAt(cluster.member(1)));
  const start = async (software: (id: number) => Software = () => OWN_SOFTWARE): Promise<void> => {
    cluster = new ThreeBrokers((id) => ({ software: software(id) }));
    await cluster.start();
  };
  const replace = async (id: number, software: Software): Promise<void> => {
    await cluster.stopOne(id);
    await cluster.startAgain(id, { software });
    const knows = (at: number): boolean =>
      cluster.member(at).broker.image.brokers.get(wire.nodeId(id))?.software?.version ===
      software.version;
    expect(await cluster.advanceUntil(() => NODE_IDS.every(knows))).toBe(true);
  };

  it('refuses each feature until its last broker is upgraded, and names that broker', async () => {
    await start(() => EARLY_0_1_0);
    await replace(1, OWN_SOFTWARE);
    await replace(2, OWN_SOFTWARE);
    const changes = [
      setQuota(false),
      addUser,
      createTopic('odradek.paused', 'true'),
      createTopic('errors.deadletterqueue.group.enable', 'true'),
      createTopic('odradek.erase.request', '1700000000000'),
      configureGroup('consumer.session.timeout.ms', '50000'),
      setDeadLetters,
      createAcl,
    ];
    for (const id of [1, 2])
      for (const request of [...changes, joinGroup, joinQueue])
        expect(await ask(request, id)).toMatchObject(
          refusal('upgrade broker 3 (Odradek 0.1.0-early) first'),
        );
    expect(await levels()).toEqual({ 'transaction.version': 2 });
    expect(await ask(setQuota(true))).toMatchObject(OK);
    expect(await ask(createTopic('retention.ms', '1000'))).toMatchObject(OK);

    await replace(3, OWN_SOFTWARE);
    expect(await levels()).toEqual(ALL);
    expect(cluster.member(1).broker.image.features?.states['odradek.acl.version']?.level).toBe(1);
    for (const request of changes) expect(await ask(request)).toMatchObject(OK);
  });

  it('admits an earlier broker until it uses a feature that this broker lacks', async () => {
    await start();
    expect(await levels()).toEqual(ALL);
    await expect(cluster.startAgain(4, { software: EARLY_0_1_0 })).rejects.toThrow(
      /broker 4 runs Odradek 0.1.0-early, which lacks .*odradek.tree.version 1/,
    );
    await replace(4, RELEASE_0_1_0);
    expect(await ask(setDeadLetters)).toMatchObject(refusal('broker 4 (Odradek 0.1.0)'));
    expect(await ask(update('odradek.dead.letter.version', 1, UpdateType.UPGRADE))).toMatchObject(
      refusal('broker 4', ErrorCode.INVALID_UPDATE_VERSION),
    );

    await cluster.stopOne(4);
    await cluster.advanceUntil(
      () => cluster.member(1).broker.image.brokers.get(wire.nodeId(4))!.fenced,
    );
    expect(await ask(setDeadLetters)).toMatchObject(refusal('odradek cluster unregister 4'));
    const unregister = apiOf(wire.unregisterBrokerRequest, wire.unregisterBrokerResponse);
    await ask((it) => it.connect().request(unregister, 0, { brokerId: 4 }));
    expect(await ask(setDeadLetters)).toMatchObject(OK);
    await expect(cluster.startAgain(4, { software: RELEASE_0_1_0 })).rejects.toThrow(
      'odradek.dead.letter.version 1',
    );
  });
});

describe('UpdateFeatures', () => {
  const ACLS = 'odradek.acl.version';
  const { UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE } = UpdateType;
  const invalid = (text: string) => refusal(text, ErrorCode.INVALID_UPDATE_VERSION);

  it('turns a feature off, also over a restart, and on again', async () => {
    let broker = await startTestBroker();
    expect(await update(ACLS, 0, SAFE_DOWNGRADE, true)(broker)).toMatchObject(OK);
    expect(await levelsAt(broker)).toEqual(ALL);
    expect(await update(ACLS, 0, SAFE_DOWNGRADE)(broker)).toMatchObject(OK);
    broker = await broker.restart();
    expect(await levelsAt(broker)).not.toHaveProperty([ACLS]);
    expect(await createAcl(broker)).toMatchObject(refusal(`upgrade --feature ${ACLS}=1`));
    expect(await update(ACLS, 1, UPGRADE)(broker)).toMatchObject(OK);
    expect(await createAcl(broker)).toMatchObject(OK);
    await broker.stop();
  });

  it('refuses what is invalid, and never lowers ACLs that are in use', async () => {
    const broker = await startTestBroker();
    await createAcl(broker);
    expect(await update(ACLS, 0, UNSAFE_DOWNGRADE)(broker)).toMatchObject(invalid('for ACLs'));
    expect(await update(ACLS, 0, UPGRADE)(broker)).toMatchObject(invalid('cannot lower'));
    expect(await update(ACLS, 2, UPGRADE)(broker)).toMatchObject(invalid('levels 0 to 1'));
    expect(await update('metadata.version', 1, UPGRADE)(broker)).toMatchObject(
      invalid('no feature'),
    );
    expect(await levelsAt(broker)).toEqual(ALL);
    await broker.stop();
  });
});

it('shows the versions of brokers only to clients that may describe the cluster', async () => {
  const versionsWith = async (config: Record<string, string>): Promise<unknown> => {
    const broker = await startTestBroker({ config });
    const asked = {
      includeClusterAuthorizedOperations: false,
      includeFencedBrokers: false,
      wantsVersions: true,
    };
    const { memberVersions } = await broker.connect().request(api.describeCluster, 2, asked);
    await broker.stop();
    return memberVersions;
  };
  expect(await versionsWith({})).toMatchObject([{ version: wire.ODRADEK_VERSION, lacks: [] }]);
  const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
  expect(await versionsWith({ 'authorizer.class.name': authorizer })).toEqual([]);
});
