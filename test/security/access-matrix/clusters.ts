/**
 * Starts Odradek and Apache Kafka with the same users, topics, groups, transactional ids and ACLs, for
 * access-matrix.test.ts.
 */
import {
  ErrorCode,
  createAclsRequest,
  createAclsResponse,
  initializeShareGroupStateRequest,
  initializeShareGroupStateResponse,
  uuidToBase64,
  type Body,
  type Message,
  type Uuid,
} from '@odradek/protocol';
import { api } from '../../support/wire-api.ts';
import { freePort } from '../../support/free-port.ts';
import { startInProcess } from '../../support/in-process-broker.ts';
import type { Kafka } from '../../support/java.ts';
import { KafkaProcess } from '../../support/kafka-process.ts';
import { connectAs, plainUsers } from '../../support/plain-users.ts';
import { until } from '../../support/until.ts';
import { WireClient } from '../../support/wire-client.ts';
import type { World } from './requests.ts';

export type Acl = Body<typeof createAclsRequest>['creations'][number];

export interface SecuredCluster {
  readonly world: World;
  /** The port of the listener with logins. */
  readonly port: number;
  /** Without a user the client does not log in. */
  connect(user?: string): Promise<WireClient>;
  dispose(): Promise<void>;
}

export const COMMON = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin;User:broker',
  'sasl.enabled.mechanisms': 'PLAIN',
  'auto.create.topics.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};

export const startOdradek = async (
  users: readonly string[],
  acls: readonly Acl[],
): Promise<SecuredCluster> => {
  const [port, openPort] = [await freePort(), await freePort()];
  const broker = await startInProcess({
    config: {
      ...COMMON,
      listeners: `SASL_PLAINTEXT://127.0.0.1:${port},PLAINTEXT://127.0.0.1:${openPort}`,
      'sasl.jaas.config': plainUsers(['admin', ...users]),
    },
  });
  return prepared({ port, openPort, acls, dispose: () => broker.dispose() });
};

export const startKafka = async (
  kafka: Kafka,
  users: readonly string[],
  acls: readonly Acl[],
): Promise<SecuredCluster> => {
  const [port, controllerPort] = [await freePort(), await freePort()];
  // Brokers log in to each other, too.
  const jaas = plainUsers(['admin', 'broker', ...users], 'broker');
  const broker = await KafkaProcess.start(kafka, (openPort) => ({
    ...COMMON,
    listeners: `PLAINTEXT://127.0.0.1:${openPort},SASL://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'SASL',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.sasl.plain.sasl.jaas.config': jaas,
    'listener.name.controller.plain.sasl.jaas.config': jaas,
  }));
  return prepared({ port, openPort: broker.port, acls, dispose: () => broker.dispose() });
};

interface Started {
  readonly port: number;
  readonly openPort: number;
  readonly acls: readonly Acl[];
  readonly dispose: () => Promise<void>;
}

/** Creates the topics, groups and other resources that the requests use. */
const prepared = async ({ port, openPort, acls, dispose }: Started): Promise<SecuredCluster> => {
  const connectAdmin = () => connectAs('admin', port);
  // A broker may listen before it has loaded its users.
  await until(
    () =>
      connectAdmin().then(
        (it) => (it.close(), true),
        () => false,
      ),
    60_000,
  );
  const admin = await connectAdmin();
  const succeeds = async (request: () => Promise<{ readonly errorCode: ErrorCode }>) =>
    until(async () => (await request()).errorCode === ErrorCode.NONE, 60_000);
  await succeeds(async () => {
    const topics = ['words', 'hidden'].map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
    const made = await admin.request(api.createTopics, 7, { topics, timeoutMs: 10_000 });
    const { errorCode } = made.topics[0]!;
    return { errorCode: errorCode === ErrorCode.TOPIC_ALREADY_EXISTS ? ErrorCode.NONE : errorCode };
  });
  for (const groupId of ['group', 'hidden']) {
    await succeeds(() => admin.request(api.findCoordinator, 3, { key: groupId, keyType: 0 }));
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }];
    await succeeds(async () => {
      const commit = { groupId, memberId: '', topics: [{ name: 'hidden', partitions }] };
      const { topics } = await admin.request(api.offsetCommit, 8, commit);
      return topics[0]!.partitions[0]!;
    });
  }
  for (const transactionalId of ['txn', 'hidden']) {
    await succeeds(() =>
      admin.request(api.findCoordinator, 3, { key: transactionalId, keyType: 1 }),
    );
    const begin = { transactionalId, transactionTimeoutMs: 60_000 };
    await succeeds(() => admin.request(api.initProducerId, 4, begin));
  }
  const createAcls = { request: createAclsRequest, response: createAclsResponse };
  const { results } = await admin.request(createAcls, 3, { creations: acls });
  const refused = results.find((it) => it.errorCode !== ErrorCode.NONE);
  if (refused !== undefined) throw new Error(`an ACL was refused: ${refused.errorMessage}`);
  const { topics, brokers } = await admin.request(api.metadata, 12, {
    topics: [{ name: 'words' }, { name: 'hidden' }],
  });
  const idOf = (name: string): Uuid => topics.find((it) => it.name === name)!.topicId;
  // The first search for a coordinator creates the topic for the states of share groups.
  const coordinatorKeys = [`group:${uuidToBase64(idOf('words'))}:0`];
  const initialize = {
    request: initializeShareGroupStateRequest,
    response: initializeShareGroupStateResponse,
  };
  await succeeds(async () => {
    await admin.request(api.findCoordinator, 6, { keyType: 2, coordinatorKeys });
    const partitions = [{ partition: 0, stateEpoch: 0, startOffset: 0 }];
    const state = { groupId: 'group', topics: [{ topicId: idOf('words'), partitions }] };
    const { results } = await admin.request(initialize, 0, state);
    return results[0]!.partitions[0]!;
  });
  admin.close();
  return {
    world: { words: idOf('words'), hidden: idOf('hidden'), nodeId: brokers[0]!.nodeId },
    port,
    connect: (user) =>
      user === undefined
        ? WireClient.connect({ host: '127.0.0.1', port: openPort })
        : connectAs(user, port),
    dispose,
  };
};

/** The type of a request and its response, for APIs that are chosen while the test runs. */
export const apiOf = (request: Message, response: Message<unknown, unknown>) => ({
  request,
  response: response as Message,
});
