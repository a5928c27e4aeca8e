/**
 * Checks that the broker implements every API version that it advertises. The test sends a small valid request in each
 * version of each API, and checks that the response can be decoded and is correct.
 */
import { ErrorCode, ZERO_UUID, type Message, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { api } from '../testing/api.ts';
import { batchOf } from '../testing/records.ts';
import { createTopic, joinGroup, produce } from '../testing/stories.ts';
import { startTestBroker, type TestClient } from '../testing/test-broker.ts';
import { handlers } from './handlers.ts';

const { NONE } = ErrorCode;

interface World {
  readonly client: TestClient;
  readonly nodeId: number;
  readonly topicId: Uuid;
  /** The only member of a group that is in its first generation. */
  readonly memberId: string;
  /** The producer with the transactional id "idle". It has no open transaction. */
  readonly idle: Producer;
  /** The producer with the transactional id "active". Its transaction contains offsets of the group "simple". */
  readonly active: Producer;
}

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

interface Question {
  readonly body: (version: number, world: World) => unknown;
  /** The error codes that the response must contain, and no others. The default is NONE. */
  readonly codes?: (version: number) => readonly ErrorCode[];
  /** Other expected fields of the response. */
  readonly otherFields?: (version: number, world: World) => object;
}

const partition = (world: World, version: number, since: number, fields: object) => ({
  topic: 'words',
  name: 'words',
  topicId: version >= since ? world.topicId : ZERO_UUID,
  ...fields,
});
const acl = {
  resourceType: 2,
  resourceName: 'words',
  principal: 'User:x',
  host: '*',
  operation: 3,
  permissionType: 3,
};
const aclFilter = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};
const GROUP = 'asked';
/** The state of the first partition for the share group "stored". */
const sharePartition = ({ topicId }: World, fields: object) => ({
  groupId: 'stored',
  topics: [{ topicId, partitions: [{ partition: 0, ...fields }] }],
});

const questions: Readonly<Record<string, Question>> = {
  Produce: {
    body: (version, world) => ({
      transactionalId: null,
      acks: -1,
      timeoutMs: 5000,
      topicData: [
        partition(world, version, 13, {
          partitionData: [{ index: 0, records: batchOf([`v${version}`]) }],
        }),
      ],
    }),
    otherFields: (version, world) => ({
      responses: [
        {
          ...(version >= 13 ? { topicId: world.topicId } : { name: 'words' }),
          partitionResponses: [{ baseOffset: expect.any(Number) as number }],
        },
      ],
    }),
  },
  Fetch: {
    body: (version, world) => ({
      maxWaitMs: 0,
      minBytes: 1,
      ...(version >= 15 && { replicaState: { replicaId: -1 } }),
      topics: [
        partition(world, version, 13, {
          partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100 }],
        }),
      ],
      forgottenTopicsData: [],
    }),
    otherFields: (version, world) => ({
      responses: [
        {
          ...(version >= 13 ? { topicId: world.topicId } : { topic: 'words' }),
          partitions: [{ records: expect.any(Uint8Array) as Uint8Array }],
        },
      ],
    }),
  },
  ListOffsets: {
    body: () => ({
      replicaId: -1,
      topics: [{ name: 'words', partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
    }),
    otherFields: () => ({ topics: [{ partitions: [{ offset: expect.any(Number) as number }] }] }),
  },
  Metadata: {
    body: () => ({ topics: [{ name: 'words' }] }),
    otherFields: (_, world) => ({
      brokers: [{ nodeId: world.nodeId, host: 'broker', port: 9092 }],
      topics: [{ name: 'words', partitions: [{ leaderId: world.nodeId }] }],
    }),
  },
  OffsetCommit: {
    body: (version, world) => ({
      groupId: 'simple',
      memberId: '',
      topics: [
        partition(world, version, 10, {
          partitions: [{ partitionIndex: 0, committedOffset: version, committedMetadata: null }],
        }),
      ],
    }),
  },
  OffsetFetch: {
    body: (version, world) => {
      const topics = [partition(world, version, 10, { partitionIndexes: [0] })];
      return version >= 8
        ? { groups: [{ groupId: 'simple', topics }] }
        : { groupId: 'simple', topics };
    },
    otherFields: (version) => {
      const topics = [{ partitions: [{ partitionIndex: 0 }] }];
      return version >= 8 ? { groups: [{ groupId: 'simple', topics }] } : { topics };
    },
  },
  FindCoordinator: {
    body: (version) => (version >= 4 ? { coordinatorKeys: [GROUP] } : { key: GROUP }),
    otherFields: (version, { nodeId }) =>
      version >= 4 ? { coordinators: [{ key: GROUP, nodeId }] } : { nodeId },
  },
  JoinGroup: {
    body: (version) => ({
      groupId: `joined-${version}`,
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 10_000,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
    }),
    // New members have to join again with the member id in the response (KIP-394).
    codes: (version) => [version >= 4 ? ErrorCode.MEMBER_ID_REQUIRED : NONE],
    otherFields: () => ({ memberId: expect.stringMatching(/./) as string }),
  },
  Heartbeat: { body: (_, { memberId }) => ({ groupId: GROUP, generationId: 1, memberId }) },
  LeaveGroup: {
    body: (version) =>
      version >= 3
        ? { groupId: GROUP, members: [{ memberId: 'unknown' }] }
        : { groupId: GROUP, memberId: 'unknown' },
    codes: (version) =>
      version >= 3 ? [NONE, ErrorCode.UNKNOWN_MEMBER_ID] : [ErrorCode.UNKNOWN_MEMBER_ID],
  },
  SyncGroup: {
    body: (version, { memberId }) => ({
      groupId: GROUP,
      generationId: 1,
      memberId,
      ...(version >= 5 && { protocolType: 'consumer', protocolName: 'range' }),
      assignments: [{ memberId, assignment: Uint8Array.of(7) }],
    }),
    otherFields: () => ({ assignment: Uint8Array.of(7) }),
  },
  DescribeGroups: {
    body: (version) => ({
      groups: [GROUP],
      ...(version >= 3 && { includeAuthorizedOperations: false }),
    }),
    otherFields: () => ({ groups: [{ groupId: GROUP, protocolType: 'consumer', members: [{}] }] }),
  },
  ListGroups: {
    body: (version) => ({
      ...(version >= 4 && { statesFilter: [] }),
      ...(version >= 5 && { typesFilter: [] }),
    }),
    otherFields: () => ({
      groups: expect.arrayContaining([expect.objectContaining({ groupId: GROUP })]) as object[],
    }),
  },
  SaslHandshake: {
    body: () => ({ mechanism: 'PLAIN' }),
    codes: () => [ErrorCode.ILLEGAL_SASL_STATE],
  },
  ApiVersions: {
    body: () => ({ clientSoftwareName: 'test', clientSoftwareVersion: '1.0' }),
    otherFields: () => ({
      apiKeys: expect.arrayContaining([
        { apiKey: 0, minVersion: 0, maxVersion: 13 },
        { apiKey: 18, minVersion: 0, maxVersion: 4 },
      ]) as object[],
    }),
  },
  CreateTopics: {
    body: (version) => ({
      topics: [
        {
          name: `made-${version}`,
          numPartitions: 1,
          replicationFactor: 1,
          assignments: [],
          configs: [],
        },
      ],
      timeoutMs: 5000,
    }),
    otherFields: (version) => ({ topics: [{ name: `made-${version}` }] }),
  },
  DeleteTopics: {
    body: (version) => ({
      ...(version >= 6
        ? { topics: [{ name: `doomed-${version}`, topicId: ZERO_UUID }] }
        : { topicNames: [`doomed-${version}`] }),
      timeoutMs: 5000,
    }),
    otherFields: (version) => ({ responses: [{ name: `doomed-${version}` }] }),
  },
  DeleteRecords: {
    body: () => ({
      topics: [{ name: 'words', partitions: [{ partitionIndex: 0, offset: 0 }] }],
      timeoutMs: 5000,
    }),
    otherFields: () => ({ topics: [{ partitions: [{ lowWatermark: 0 }] }] }),
  },
  InitProducerId: {
    body: () => ({ transactionalId: null, transactionTimeoutMs: 0 }),
    otherFields: () => ({ producerId: expect.any(Number) as number, producerEpoch: 0 }),
  },
  OffsetForLeaderEpoch: {
    body: () => ({ topics: [{ topic: 'words', partitions: [{ partition: 0, leaderEpoch: 0 }] }] }),
    otherFields: () => ({
      topics: [{ partitions: [{ leaderEpoch: 0, endOffset: expect.any(Number) as number }] }],
    }),
  },
  AddPartitionsToTxn: {
    body: (version, { idle }) => {
      const topics = [{ name: 'words', partitions: [0] }];
      return version >= 4
        ? { transactions: [{ transactionalId: 'idle', ...idle, topics }] }
        : {
            v3AndBelowTransactionalId: 'idle',
            v3AndBelowProducerId: idle.producerId,
            v3AndBelowProducerEpoch: idle.producerEpoch,
            v3AndBelowTopics: topics,
          };
    },
  },
  AddOffsetsToTxn: {
    body: (_, { idle }) => ({ transactionalId: 'idle', ...idle, groupId: 'simple' }),
  },
  // Version 0 commits the transaction, and versions 1 to 4 repeat this. Version 5 aborts an empty transaction to get a
  // new epoch.
  EndTxn: {
    body: (version, { idle }) => ({ transactionalId: 'idle', ...idle, committed: version < 5 }),
    otherFields: (version) => (version < 5 ? {} : { producerEpoch: 1 }),
  },
  WriteTxnMarkers: {
    body: (version) => ({
      markers: [
        {
          producerId: 1_000_000,
          producerEpoch: version,
          transactionResult: true,
          topics: [{ name: 'words', partitionIndexes: [0] }],
          coordinatorEpoch: 0,
        },
      ],
    }),
  },
  TxnOffsetCommit: {
    body: (version, { active }) => ({
      transactionalId: 'active',
      groupId: 'simple',
      ...active,
      topics: [
        {
          name: 'words',
          partitions: [{ partitionIndex: 0, committedOffset: version, committedMetadata: null }],
        },
      ],
    }),
  },
  DescribeTransactions: {
    body: () => ({ transactionalIds: ['active'] }),
    otherFields: () => ({
      transactionStates: [
        { transactionState: 'Ongoing', topics: [{ topic: '__consumer_offsets', partitions: [0] }] },
      ],
    }),
  },
  ListTransactions: {
    body: (version) => ({
      stateFilters: ['Ongoing'],
      producerIdFilters: [],
      ...(version >= 2 && { transactionalIdPattern: 'act.*' }),
    }),
    otherFields: () => ({ transactionStates: [{ transactionalId: 'active' }] }),
  },
  DescribeClientQuotas: {
    body: () => ({ components: [], strict: false }),
    otherFields: () => ({ errorMessage: null, entries: [] }),
  },
  AlterClientQuotas: {
    body: () => ({
      entries: [
        {
          entity: [{ entityType: 'user', entityName: 'nobody' }],
          ops: [{ key: 'producer_byte_rate', value: 1, remove: false }],
        },
      ],
      validateOnly: true,
    }),
    otherFields: () => ({
      entries: [{ entity: [{ entityType: 'user', entityName: 'nobody' }], errorMessage: null }],
    }),
  },
  DescribeUserScramCredentials: {
    body: () => ({ users: null }),
    otherFields: () => ({ errorMessage: null, results: [] }),
  },
  AlterUserScramCredentials: {
    body: () => ({ deletions: [{ name: 'nobody', mechanism: 1 }], upsertions: [] }),
    codes: () => [ErrorCode.RESOURCE_NOT_FOUND],
  },
  DescribeAcls: { body: () => aclFilter, otherFields: () => ({ resources: [] }) },
  // The broker refuses the ACL, because the client could not alter the cluster afterwards.
  CreateAcls: { body: () => ({ creations: [acl] }), codes: () => [ErrorCode.POLICY_VIOLATION] },
  DeleteAcls: {
    body: () => ({ filters: [aclFilter] }),
    otherFields: () => ({ filterResults: [{ matchingAcls: [] }] }),
  },
  DescribeConfigs: {
    body: () => ({
      resources: [
        { resourceType: 2, resourceName: 'words', configurationKeys: ['cleanup.policy'] },
        { resourceType: 4, resourceName: '1', configurationKeys: ['node.id'] },
      ],
    }),
    otherFields: () => ({
      results: [
        { configs: [{ name: 'cleanup.policy', value: 'delete' }] },
        { configs: [{ name: 'node.id', value: '1' }] },
      ],
    }),
  },
  AlterConfigs: {
    body: () => ({
      resources: [
        {
          resourceType: 2,
          resourceName: 'words',
          configs: [{ name: 'retention.ms', value: '-1' }],
        },
      ],
      validateOnly: false,
    }),
  },
  AlterReplicaLogDirs: {
    body: () => ({ dirs: [{ path: 'memory', topics: [{ name: 'words', partitions: [0] }] }] }),
    otherFields: () => ({ results: [{ topicName: 'words', partitions: [{ partitionIndex: 0 }] }] }),
  },
  DescribeLogDirs: {
    body: () => ({ topics: [{ topic: 'words', partitions: [0] }] }),
    otherFields: () => ({
      results: [
        { logDir: 'memory', topics: [{ name: 'words', partitions: [{ partitionIndex: 0 }] }] },
      ],
    }),
  },
  SaslAuthenticate: {
    body: () => ({ authBytes: new Uint8Array(0) }),
    codes: () => [ErrorCode.ILLEGAL_SASL_STATE],
  },
  CreatePartitions: {
    body: (version) => ({
      topics: [{ name: 'growing', count: 2 + version, assignments: null }],
      timeoutMs: 5000,
      validateOnly: false,
    }),
  },
  DeleteGroups: {
    body: () => ({ groupsNames: ['none'] }),
    codes: () => [ErrorCode.GROUP_ID_NOT_FOUND],
  },
  IncrementalAlterConfigs: {
    body: () => ({
      resources: [
        {
          resourceType: 2,
          resourceName: 'words',
          configs: [{ name: 'retention.ms', configOperation: 1, value: null }],
        },
      ],
      validateOnly: false,
    }),
  },
  OffsetDelete: {
    body: () => ({
      groupId: 'simple',
      topics: [{ name: 'words', partitions: [{ partitionIndex: 0 }] }],
    }),
  },
  ElectLeaders: {
    body: () => ({ electionType: 0, topicPartitions: [{ topic: 'words', partitions: [0] }] }),
    codes: () => [NONE, ErrorCode.ELECTION_NOT_NEEDED],
  },
  AlterPartitionReassignments: {
    body: (_, { nodeId }) => ({
      topics: [{ name: 'words', partitions: [{ partitionIndex: 0, replicas: [nodeId] }] }],
    }),
  },
  ListPartitionReassignments: {
    body: () => ({ topics: null }),
    otherFields: () => ({ topics: [] }),
  },
  DescribeQuorum: {
    body: () => ({
      topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
    }),
    otherFields: (_, { nodeId }) => ({
      topics: [{ partitions: [{ leaderId: nodeId, currentVoters: [{ replicaId: nodeId }] }] }],
    }),
  },
  AddRaftVoter: {
    body: (version) => ({
      clusterId: null,
      timeoutMs: 0,
      voterId: 77,
      voterDirectoryId: '7'.repeat(32) as Uuid,
      listeners: [{ name: 'WS', host: 'elsewhere', port: 1 }],
      ...(version >= 1 && { ackWhenCommitted: true }),
    }),
    // Node 77 does not exist, so it does not replicate the metadata log.
    codes: () => [ErrorCode.REQUEST_TIMED_OUT],
  },
  RemoveRaftVoter: {
    body: () => ({ clusterId: null, voterId: 77, voterDirectoryId: '7'.repeat(32) as Uuid }),
    codes: () => [ErrorCode.VOTER_NOT_FOUND],
  },
  UpdateFeatures: {
    body: () => ({
      featureUpdates: [{ feature: 'no.version', maxVersionLevel: 1, allowDowngrade: false }],
    }),
    codes: () => [ErrorCode.INVALID_UPDATE_VERSION],
  },
  UnregisterBroker: {
    body: () => ({ brokerId: 77 }),
    codes: () => [ErrorCode.BROKER_ID_NOT_REGISTERED],
  },
  DescribeCluster: {
    body: (version) => ({
      includeClusterAuthorizedOperations: false,
      ...(version >= 2 && { includeFencedBrokers: false }),
    }),
    otherFields: (_, { nodeId }) => ({
      controllerId: nodeId,
      brokers: [{ brokerId: nodeId, host: 'broker', port: 9092 }],
    }),
  },
  DescribeProducers: {
    body: () => ({ topics: [{ name: 'words', partitionIndexes: [0] }] }),
    otherFields: () => ({
      topics: [{ partitions: [{ activeProducers: expect.any(Array) as object[] }] }],
    }),
  },
  ListConfigResources: {
    body: (version) => (version >= 1 ? { resourceTypes: [2] } : {}),
    otherFields: (version) => ({
      configResources:
        version >= 1
          ? (expect.arrayContaining([{ resourceName: 'words', resourceType: 2 }]) as object[])
          : [],
    }),
  },
  DescribeTopicPartitions: {
    body: () => ({ topics: [{ name: 'words' }] }),
    otherFields: (_, { nodeId }) => ({
      topics: [{ name: 'words', partitions: [{ leaderId: nodeId }] }],
      nextCursor: null,
    }),
  },
  OpenTreeSession: {
    body: () => ({ timeoutMs: 5000 }),
    otherFields: () => ({ sessionId: expect.any(Number) as number, timeoutMs: 5000 }),
  },
  RenewTreeSession: {
    body: () => ({ sessionId: 123_456_789 }),
    codes: () => [ErrorCode.UNKNOWN_MEMBER_ID],
  },
  CloseTreeSession: {
    body: () => ({ sessionId: 123_456_789 }),
    codes: () => [ErrorCode.UNKNOWN_MEMBER_ID],
  },
  ReadTree: {
    body: () => ({ maxWaitMs: 0, reads: [{ kind: 1, path: '/' }] }),
    otherFields: () => ({ results: [{ result: 0, children: [] }] }),
  },
  WriteTree: {
    body: () => ({ timeoutMs: 5000, ops: [{ kind: 0, path: '/written' }] }),
    otherFields: () => ({ result: 0, results: [{ path: '/written', version: 0 }] }),
  },
  WatchTree: {
    body: () => ({ fromOffset: 0, maxWaitMs: 0, watches: [{ path: '/', scope: 2 }] }),
    otherFields: () => ({ nextOffset: expect.any(Number) as number }),
  },
  ConsumerGroupHeartbeat: {
    body: (version) => ({
      groupId: `heard-${version}`,
      memberId: version >= 1 ? 'a' : '',
      memberEpoch: 0,
      rebalanceTimeoutMs: 10_000,
      subscribedTopicNames: ['words'],
      topicPartitions: [],
    }),
    otherFields: (version) => ({
      memberId: version >= 1 ? 'a' : (expect.stringMatching(/./) as string),
      memberEpoch: 2,
      heartbeatIntervalMs: 5000,
    }),
  },
  ConsumerGroupDescribe: {
    body: () => ({ groupIds: ['heard-0'], includeAuthorizedOperations: false }),
    otherFields: () => ({
      groups: [{ groupId: 'heard-0', members: [{ subscribedTopicNames: ['words'] }] }],
    }),
  },
  ShareGroupHeartbeat: {
    body: () => ({
      groupId: 'shared',
      memberId: 'a',
      memberEpoch: 0,
      subscribedTopicNames: ['words'],
    }),
    otherFields: (_, world) => ({
      memberId: 'a',
      heartbeatIntervalMs: 5000,
      assignment: { topicPartitions: [{ topicId: world.topicId, partitions: [0] }] },
    }),
  },
  ShareGroupDescribe: {
    body: () => ({ groupIds: ['shared'], includeAuthorizedOperations: false }),
    otherFields: () => ({
      groups: [{ groupId: 'shared', groupState: 'Stable', members: [{ memberId: 'a' }] }],
    }),
  },
  ShareFetch: {
    body: (_, world) => ({
      groupId: 'shared',
      memberId: 'a',
      shareSessionEpoch: 0,
      maxWaitMs: 0,
      minBytes: 0,
      maxRecords: 1,
      batchSize: 1,
      topics: [
        {
          topicId: world.topicId,
          partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }],
        },
      ],
      forgottenTopicsData: [],
    }),
    otherFields: () => ({ acquisitionLockTimeoutMs: 30_000 }),
  },
  ShareAcknowledge: {
    body: () => ({
      groupId: 'shared',
      memberId: 'without a session',
      shareSessionEpoch: 1,
      topics: [],
    }),
    codes: () => [ErrorCode.SHARE_SESSION_NOT_FOUND],
  },
  InitializeShareGroupState: {
    body: (_, world) => sharePartition(world, { stateEpoch: 1, startOffset: 5 }),
  },
  ReadShareGroupState: {
    body: (_, world) => sharePartition(world, { leaderEpoch: 0 }),
    otherFields: () => ({ results: [{ partitions: [{ stateEpoch: 1, startOffset: 5 }] }] }),
  },
  WriteShareGroupState: {
    body: (_, world) =>
      sharePartition(world, { stateEpoch: 1, leaderEpoch: 0, startOffset: 6, stateBatches: [] }),
  },
  DeleteShareGroupState: { body: (_, world) => sharePartition(world, {}) },
  ReadShareGroupStateSummary: {
    body: (_, world) => sharePartition(world, { leaderEpoch: 0 }),
    otherFields: () => ({ results: [{ partitions: [{ startOffset: -1 }] }] }),
  },
  AlterShareGroupOffsets: {
    body: () => ({
      groupId: 'altered',
      topics: [{ topicName: 'words', partitions: [{ partitionIndex: 0, startOffset: 0 }] }],
    }),
  },
  DescribeShareGroupOffsets: {
    body: () => ({
      groups: [{ groupId: 'shared', topics: [{ topicName: 'words', partitions: [0] }] }],
    }),
    // The group began to read at the end of the topic.
    otherFields: (version) => ({
      groups: [
        { topics: [{ partitions: [{ partitionIndex: 0, ...(version >= 1 ? { lag: 0 } : {}) }] }] },
      ],
    }),
  },
  DeleteShareGroupOffsets: {
    body: () => ({ groupId: 'altered', topics: [{ topicName: 'words' }] }),
  },
  DescribeActors: {
    body: () => ({ kind: 'broker', name: null, withMachine: true }),
    otherFields: () => ({ actors: [{ kind: 'broker', state: '"running"' }] }),
  },
  // The host of this broker runs no links.
  AlterLink: {
    body: () => ({
      name: 'orders',
      action: 2,
      addresses: [],
      topics: [],
      groups: [],
      settings: [],
    }),
    codes: () => [ErrorCode.INVALID_REQUEST],
  },
  DescribeLinks: { body: () => ({ names: null }) },
  InspectRooms: {
    body: () => ({ controlTopic: 'words', call: 'tables', body: new Uint8Array(0) }),
  },
};

const codesIn = (answer: unknown, found = new Set<number>()): Set<number> => {
  if (Array.isArray(answer)) for (const item of answer) codesIn(item, found);
  else if (answer !== null && typeof answer === 'object' && !(answer instanceof Uint8Array)) {
    for (const [name, value] of Object.entries(answer)) {
      if (name === 'errorCode') found.add(value as number);
      else codesIn(value, found);
    }
  }
  return found;
};

const prepare = async () => {
  const broker = await startTestBroker({
    config: { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' },
  });
  const client = broker.connect();
  await createTopic(client, 'words');
  await createTopic(client, 'growing');
  for (let version = 0; version < 10; version++) await createTopic(client, `doomed-${version}`);
  await produce(client, 'words', ['a']);
  const { memberId } = await joinGroup(client, GROUP);
  const sync = {
    groupId: GROUP,
    generationId: 1,
    memberId,
    assignments: [{ memberId, assignment: Uint8Array.of(7) }],
  };
  await client.request(api.syncGroup, 3, sync);
  const { topics } = await client.request(api.metadata, 12, { topics: [{ name: 'words' }] });
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['idle'] });
  const begin = (transactionalId: string): Promise<Producer> =>
    client.request(api.initProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 });
  const idle = await begin('idle');
  const active = await begin('active');
  await client.request(api.addOffsetsToTxn, 3, {
    transactionalId: 'active',
    producerId: active.producerId,
    producerEpoch: active.producerEpoch,
    groupId: 'simple',
  });
  const world: World = {
    client,
    nodeId: broker.broker.nodeId,
    topicId: topics[0]!.topicId,
    memberId,
    idle: { producerId: idle.producerId, producerEpoch: idle.producerEpoch },
    active: { producerId: active.producerId, producerEpoch: active.producerEpoch },
  };
  return { ...broker, world };
};

describe('every advertised API', () => {
  it('has a request in this test', () => {
    expect(Object.keys(questions).toSorted()).toEqual(handlers.map((it) => it.name).toSorted());
  });

  it('responds in every version', async () => {
    const { connect, world, stop } = await prepare();
    let count = 0;
    for (const { name, versions, request, response } of handlers) {
      const { body, codes, otherFields } = questions[name]!;
      for (let version = versions[0]; version <= versions[1]; version++) {
        const client = connect();
        const pair = { request, response } as {
          request: Message<unknown, unknown>;
          response: Message<unknown, unknown>;
        };
        const answer = await client.request(pair as never, version, body(version, world) as never);
        const where = `${name} v${version}`;
        const expected = [...(codes?.(version) ?? [NONE])].toSorted();
        const found = [...codesIn(answer)].toSorted();
        expect([where, found.length === 0 ? [NONE] : found]).toEqual([where, expected]);
        if (otherFields !== undefined)
          expect({ where, answer }).toMatchObject({ where, answer: otherFields(version, world) });
        client.close();
        count += 1;
      }
    }
    expect(count).toBeGreaterThan(150);
    await stop();
  });

  it('is advertised with its supported versions, except for Produce, where librdkafka needs old versions', async () => {
    const { connect, stop } = await startTestBroker();
    const { apiKeys } = await connect().request(api.apiVersions, 3, {
      clientSoftwareName: 'test',
      clientSoftwareVersion: '1',
    });
    const byKey = new Map(apiKeys.map((it) => [it.apiKey, [it.minVersion, it.maxVersion]]));
    expect(byKey.size).toBe(handlers.length);
    for (const { key, name, versions } of handlers) {
      expect([name, byKey.get(key)]).toEqual([name, name === 'Produce' ? [0, 13] : versions]);
    }
    await stop();
  });

  it('is hidden from clients with an invalid software name or version', async () => {
    const { connect, stop } = await startTestBroker();
    const ask = async (clientSoftwareName: string, clientSoftwareVersion: string) =>
      (await connect().request(api.apiVersions, 3, { clientSoftwareName, clientSoftwareVersion }))
        .errorCode;
    expect(await ask('kafka-go', '1.2.3')).toBe(ErrorCode.NONE);
    for (const name of ['', '-x', 'x.', 'a b', 'ä']) {
      expect(await ask(name, '1')).toBe(ErrorCode.INVALID_REQUEST);
      expect(await ask('x', name)).toBe(ErrorCode.INVALID_REQUEST);
    }
    await stop();
  });

  it('closes the connection after a request in an unsupported version, except for ApiVersions', async () => {
    const { connect, stop } = await startTestBroker();
    for (const { key, name, versions } of handlers) {
      if (name === 'ApiVersions') continue;
      for (const version of [versions[1] + 1, versions[0] - 1, -1]) {
        const client = connect();
        const frame = new Uint8Array(64);
        const view = new DataView(frame.buffer);
        view.setInt32(0, 60);
        view.setInt16(4, key);
        view.setInt16(6, version);
        client.sendBytes(frame);
        await client.closed;
        expect(client.answers).toEqual([]);
      }
    }
    await stop();
  });
});
