/**
 * Contains one request for each API. access-matrix.test.ts sends these requests to check which ACLs a client needs.
 * The requests are independent: none of them changes anything that another request needs.
 */
import { ZERO_UUID, type Uuid } from '@odradek/protocol';
import { batchOf } from '../../support/batches.ts';

export interface World {
  readonly words: Uuid;
  readonly hidden: Uuid;
  readonly nodeId: number;
}

export interface RequestOfApi {
  readonly body: (version: number, world: World) => object;
  /** The resources for which a user has a right. The defaults are in `ALLOWED`. */
  readonly topic?: string;
  readonly group?: string;
}

/** Apache Kafka expects a UUID. */
const MEMBER_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';

/** The resources for which users have a right, if their API needs one. */
export const ALLOWED = { topic: 'words', group: 'group', transactionalId: 'txn' };
/**
 * Each request about topics names all three of these topics. Some users have a right for `words`. Only the super user
 * may see `hidden`. The topic `absent` does not exist.
 */
const TOPICS = ['words', 'hidden', 'absent'];
const ABSENT_ID = 'a'.repeat(32) as Uuid;
const PRODUCER = { producerId: 4_000_000, producerEpoch: 0 };

/** Returns the topics by name, or by id if the version is at least `since`. */
const byId = (version: number, since: number, { words, hidden }: World, fields: object) =>
  version < since
    ? TOPICS.map((name) => ({ name, topic: name, topicId: ZERO_UUID, ...fields }))
    : [words, hidden, ABSENT_ID].map((topicId) => ({ name: '', topic: '', topicId, ...fields }));
const byName = (fields: object, names = TOPICS) =>
  names.map((name) => ({ name, topic: name, ...fields }));

const acl = {
  resourceType: 2,
  resourceName: 'words',
  principal: 'User:x',
  host: '*',
  operation: 3,
  permissionType: 3,
};
const noAcl = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  principalFilter: 'User:none',
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};
const config = (resourceType: number, resourceName: string, configs: object) => ({
  resourceType,
  resourceName,
  ...configs,
});
const setRetention = { configs: [{ name: 'retention.ms', value: '1000', configOperation: 0 }] };
const voter = { clusterId: null, voterId: 77, voterDirectoryId: '7'.repeat(32) as Uuid };
const offsets = {
  partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }],
};
const member = { generationId: 1, memberId: 'x' };
const shareState = ({ words }: World, fields: object) => ({
  groupId: 'group',
  topics: [{ topicId: words, partitions: [{ partition: 0, ...fields }] }],
});

export const requests: Readonly<Record<string, RequestOfApi>> = {
  Produce: {
    body: (version, world) => ({
      transactionalId: null,
      acks: -1,
      timeoutMs: 5000,
      topicData: byId(version, 13, world, {
        partitionData: [{ index: 0, records: batchOf('x') }],
      }),
    }),
  },
  Fetch: {
    body: (version, world) => ({
      maxWaitMs: 0,
      minBytes: 0,
      ...(version >= 15 && { replicaState: { replicaId: -1 } }),
      topics: byId(version, 13, world, {
        partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100 }],
      }),
      forgottenTopicsData: [],
    }),
  },
  ListOffsets: {
    body: () => ({
      replicaId: -1,
      topics: byName({ partitions: [{ partitionIndex: 0, timestamp: -1 }] }),
    }),
  },
  Metadata: {
    body: (version) => ({
      topics: byName({}),
      ...(version >= 4 && { allowAutoTopicCreation: false }),
    }),
  },
  OffsetCommit: {
    body: (version, world) => ({
      groupId: 'group',
      memberId: '',
      topics: byId(version, 10, world, offsets),
    }),
  },
  OffsetFetch: {
    body: (version, world) => {
      const topics = byId(version, 10, world, { partitionIndexes: [0] });
      return version >= 8
        ? { groups: ['group', 'other'].map((groupId) => ({ groupId, topics })) }
        : { groupId: 'group', topics };
    },
  },
  FindCoordinator: {
    body: (version) => (version >= 4 ? { coordinatorKeys: ['group', 'hidden'] } : { key: 'group' }),
  },
  JoinGroup: {
    body: () => ({
      groupId: 'group',
      // The broker refuses this timeout, because it is below group.min.session.timeout.ms. So no member joins the
      // group.
      sessionTimeoutMs: 1,
      rebalanceTimeoutMs: 1,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
    }),
  },
  Heartbeat: { body: () => ({ groupId: 'group', ...member }) },
  LeaveGroup: {
    body: (version) => ({
      groupId: 'group',
      ...(version >= 3 ? { members: [{ memberId: 'x' }] } : { memberId: 'x' }),
    }),
  },
  SyncGroup: {
    body: (version) => ({
      groupId: 'group',
      ...member,
      ...(version >= 5 && { protocolType: 'consumer', protocolName: 'range' }),
      assignments: [],
    }),
  },
  DescribeGroups: {
    body: (version) => ({
      groups: ['group', 'hidden'],
      ...(version >= 3 && { includeAuthorizedOperations: true }),
    }),
  },
  ListGroups: {
    body: (version) => ({
      ...(version >= 4 && { statesFilter: [] }),
      ...(version >= 5 && { typesFilter: [] }),
    }),
  },
  SaslHandshake: { body: () => ({ mechanism: 'PLAIN' }) },
  ApiVersions: { body: () => ({ clientSoftwareName: 'test', clientSoftwareVersion: '1.0' }) },
  CreateTopics: {
    body: () => ({
      topics: byName({ numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }, [
        'new',
        'hidden',
        'absent',
      ]),
      timeoutMs: 5000,
      validateOnly: true,
    }),
    topic: 'new',
  },
  DeleteTopics: {
    body: (version) => ({
      ...(version >= 6
        ? { topics: ['gone', 'absent'].map((name) => ({ name, topicId: ZERO_UUID })) }
        : { topicNames: ['gone', 'absent'] }),
      timeoutMs: 5000,
    }),
    topic: 'gone',
  },
  DeleteRecords: {
    body: () => ({
      topics: byName({ partitions: [{ partitionIndex: 0, offset: 0 }] }),
      timeoutMs: 5000,
    }),
  },
  InitProducerId: { body: () => ({ transactionalId: null, transactionTimeoutMs: 0 }) },
  OffsetForLeaderEpoch: {
    body: () => ({
      replicaId: -1,
      topics: byName({ partitions: [{ partition: 0, leaderEpoch: 0 }] }),
    }),
  },
  AddPartitionsToTxn: {
    body: (version) => {
      const topics = byName({ partitions: [0] }, ['words', 'hidden']);
      return version >= 4
        ? { transactions: [{ transactionalId: 'txn', ...PRODUCER, topics }] }
        : {
            v3AndBelowTransactionalId: 'txn',
            v3AndBelowProducerId: PRODUCER.producerId,
            v3AndBelowProducerEpoch: PRODUCER.producerEpoch,
            v3AndBelowTopics: topics,
          };
    },
  },
  AddOffsetsToTxn: { body: () => ({ transactionalId: 'txn', ...PRODUCER, groupId: 'group' }) },
  EndTxn: { body: () => ({ transactionalId: 'txn', ...PRODUCER, committed: true }) },
  WriteTxnMarkers: {
    body: () => ({
      markers: [
        {
          ...PRODUCER,
          transactionResult: true,
          topics: [{ name: 'absent', partitionIndexes: [0] }],
          coordinatorEpoch: 0,
        },
      ],
    }),
  },
  TxnOffsetCommit: {
    body: () => ({
      transactionalId: 'txn',
      groupId: 'group',
      ...PRODUCER,
      topics: byName(offsets),
    }),
  },
  DescribeAcls: { body: () => noAcl },
  CreateAcls: { body: () => ({ creations: [acl] }) },
  DeleteAcls: { body: () => ({ filters: [noAcl] }) },
  DescribeConfigs: {
    body: () => ({
      resources: [
        ...TOPICS.map((it) => config(2, it, { configurationKeys: ['cleanup.policy'] })),
        config(4, '1', { configurationKeys: ['node.id'] }),
      ],
    }),
  },
  AlterConfigs: {
    body: () => ({
      resources: TOPICS.map((it) => config(2, it, setRetention)),
      validateOnly: true,
    }),
  },
  IncrementalAlterConfigs: {
    body: () => ({
      resources: TOPICS.map((it) => config(2, it, setRetention)),
      validateOnly: true,
    }),
  },
  AlterReplicaLogDirs: {
    body: () => ({ dirs: [{ path: '/none', topics: [{ name: 'words', partitions: [0] }] }] }),
  },
  DescribeLogDirs: { body: () => ({ topics: [{ topic: 'words', partitions: [0] }] }) },
  SaslAuthenticate: { body: () => ({ authBytes: new Uint8Array(0) }) },
  CreatePartitions: {
    body: () => ({
      topics: byName({ count: 2, assignments: null }),
      timeoutMs: 5000,
      validateOnly: true,
    }),
  },
  DeleteGroups: { body: () => ({ groupsNames: ['gone', 'absent'] }), group: 'gone' },
  ElectLeaders: {
    body: () => ({ electionType: 0, topicPartitions: [{ topic: 'words', partitions: [0] }] }),
  },
  AlterPartitionReassignments: {
    body: (_, { nodeId }) => ({
      topics: [{ name: 'words', partitions: [{ partitionIndex: 0, replicas: [nodeId] }] }],
    }),
  },
  ListPartitionReassignments: { body: () => ({ topics: null }) },
  OffsetDelete: {
    body: () => ({
      groupId: 'group',
      topics: byName({ partitions: [{ partitionIndex: 0 }] }, ['words', 'absent']),
    }),
  },
  DescribeClientQuotas: { body: () => ({ components: [], strict: false }) },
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
  },
  DescribeUserScramCredentials: { body: () => ({ users: [{ name: 'nobody' }] }) },
  AlterUserScramCredentials: {
    body: () => ({ deletions: [{ name: 'nobody', mechanism: 1 }], upsertions: [] }),
  },
  DescribeQuorum: {
    body: () => ({
      topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
    }),
  },
  DescribeCluster: {
    body: (version) => ({
      includeClusterAuthorizedOperations: true,
      ...(version >= 2 && { includeFencedBrokers: false }),
    }),
  },
  DescribeProducers: { body: () => ({ topics: byName({ partitionIndexes: [0] }) }) },
  UpdateFeatures: {
    body: () => ({
      featureUpdates: [{ feature: 'no.version', maxVersionLevel: 1, allowDowngrade: false }],
    }),
  },
  UnregisterBroker: { body: () => ({ brokerId: 77 }) },
  DescribeTransactions: { body: () => ({ transactionalIds: ['txn', 'hidden'] }) },
  ListTransactions: {
    body: (version) => ({
      stateFilters: [],
      producerIdFilters: [],
      ...(version >= 2 && { transactionalIdPattern: 't.n|hid.*' }),
    }),
  },
  ListConfigResources: { body: (version) => (version >= 1 ? { resourceTypes: [2] } : {}) },
  DescribeTopicPartitions: { body: () => ({ topics: byName({}) }) },
  ConsumerGroupHeartbeat: {
    group: 'heard',
    body: () => ({
      groupId: 'heard',
      memberId: 'member',
      memberEpoch: 0,
      rebalanceTimeoutMs: 10_000,
      subscribedTopicNames: ['words'],
      topicPartitions: [],
    }),
  },
  ConsumerGroupDescribe: {
    body: () => ({ groupIds: ['group', 'hidden'], includeAuthorizedOperations: true }),
  },
  ShareGroupHeartbeat: {
    body: () => ({
      groupId: 'group',
      memberId: 'member',
      memberEpoch: 0,
      subscribedTopicNames: ['words'],
    }),
  },
  ShareGroupDescribe: {
    body: () => ({ groupIds: ['group', 'hidden'], includeAuthorizedOperations: true }),
  },
  ShareFetch: {
    body: (version, world) => ({
      groupId: 'group',
      memberId: MEMBER_ID,
      shareSessionEpoch: 0,
      maxWaitMs: 0,
      minBytes: 0,
      maxRecords: 1,
      batchSize: 1,
      // Apache Kafka fails at an unknown topic id here, because it asks its authorizer about a topic without a name.
      topics: byId(version, 0, world, {
        partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }],
      }).slice(0, 2),
      forgottenTopicsData: [],
    }),
  },
  ShareAcknowledge: {
    body: () => ({ groupId: 'group', memberId: MEMBER_ID, shareSessionEpoch: 1, topics: [] }),
  },
  InitializeShareGroupState: {
    body: (_, world) => shareState(world, { stateEpoch: 1, startOffset: 0 }),
  },
  ReadShareGroupState: { body: (_, world) => shareState(world, { leaderEpoch: 0 }) },
  WriteShareGroupState: {
    body: (_, world) =>
      shareState(world, { stateEpoch: 1, leaderEpoch: 0, startOffset: 0, stateBatches: [] }),
  },
  DeleteShareGroupState: { body: (_, world) => shareState(world, {}) },
  ReadShareGroupStateSummary: { body: (_, world) => shareState(world, { leaderEpoch: 0 }) },
  DescribeShareGroupOffsets: {
    body: () => ({
      groups: ['group', 'other'].map((groupId) => ({
        groupId,
        topics: TOPICS.map((topicName) => ({ topicName, partitions: [0] })),
      })),
    }),
  },
  AlterShareGroupOffsets: {
    group: 'altered',
    body: () => ({
      groupId: 'altered',
      topics: TOPICS.map((topicName) => ({
        topicName,
        partitions: [{ partitionIndex: 0, startOffset: 0 }],
      })),
    }),
  },
  DeleteShareGroupOffsets: {
    group: 'unused',
    body: () => ({ groupId: 'unused', topics: TOPICS.map((topicName) => ({ topicName })) }),
  },
  AddRaftVoter: {
    body: (version) => ({
      ...voter,
      timeoutMs: 0,
      listeners: [{ name: 'WS', host: 'elsewhere', port: 1 }],
      ...(version >= 1 && { ackWhenCommitted: true }),
    }),
  },
  RemoveRaftVoter: { body: () => voter },
  OpenTreeSession: { body: () => ({ timeoutMs: 100 }) },
  RenewTreeSession: { body: () => ({ sessionId: 123_456_789 }) },
  CloseTreeSession: { body: () => ({ sessionId: 123_456_789 }) },
  ReadTree: {
    body: () => ({ maxWaitMs: 0, reads: [{ kind: 1, path: '/orders' }] }),
    topic: '/orders',
  },
  WriteTree: {
    body: () => ({ timeoutMs: 5000, ops: [{ kind: 3, path: '/orders' }] }),
    topic: '/orders',
  },
  WatchTree: {
    body: () => ({ fromOffset: 0, maxWaitMs: 0, watches: [{ path: '/orders', scope: 2 }] }),
    topic: '/orders',
  },
  DescribeActors: { body: () => ({ kind: 'broker', name: null, withMachine: false }) },
  AlterLink: {
    body: () => ({ name: 'none', action: 2, addresses: [], topics: [], groups: [], settings: [] }),
  },
  DescribeLinks: { body: () => ({ names: null }) },
  InspectRooms: {
    body: () => ({ controlTopic: 'words', call: 'tables', body: new Uint8Array(0) }),
  },
};
