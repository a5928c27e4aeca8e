/**
 * The rights that a client needs for each API, as in Apache Kafka. The table must have an entry for every API that the
 * broker serves, or the code does not compile.
 */
import { CLEANUP_KEYS } from '../../../config/cleanup-keys.ts';
import type { ServedApiName } from '../../all.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';
import {
  changedShareOffsets,
  describedShareOffsets,
  topicsOfDescribedGroups,
  topicsOfMember,
} from './group-rules.ts';
import { metadataOfTopics } from './metadata-rule.ts';
import { operationsOnCluster, operationsOnGroups, operationsOnTopics } from './operations-rule.ts';
import { offsetsOfGroups } from './offset-fetch-rule.ts';
import {
  CLUSTER,
  inOrder,
  sinceVersion,
  topicOf,
  type AccessRule,
  type ResourceOf,
} from './rule.ts';
import { inHandler, onCluster, onEach, onNamed, onParts, onlyVisible, open } from './rules.ts';
import { idempotentWrites, insideOfParts } from './other-rules.ts';
import { deletedTopicOf, pagesOfTopics, withVisibleConfigs } from './topic-rules.ts';

const { READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE } = Operation;
const { CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS } = Operation;
const { TOPIC, GROUP, TRANSACTIONAL_ID } = ResourceType;

type Parts = readonly [asked: string, answered: string];

const onTopics = (
  operation: Operation,
  parts: Parts,
  options: Partial<Parameters<typeof onParts>[0]> = {},
): AccessRule => onParts({ operation, type: TOPIC, parts, resourceOf: topicOf, ...options });

const onGroup = (operation: Operation): AccessRule => onNamed(operation, GROUP, 'groupId');
const onGroups = (operation: Operation, parts: Parts, order?: 'refused first'): AccessRule =>
  onParts({
    operation,
    type: GROUP,
    parts,
    resourceOf: (name) => ({ type: GROUP, name: name as string }),
    ...(order && { order }),
  });

const inTransaction = (field = 'transactionalId'): AccessRule =>
  onNamed(WRITE, TRANSACTIONAL_ID, field);

/** Kafka's codes for the resources of configurations. Brokers, loggers and metrics belong to the cluster. */
const CONFIG_TOPIC = 2;
const CONFIG_GROUP = 32;
const configured: ResourceOf = (part) => {
  const { resourceType, resourceName: name } = part as {
    readonly resourceType: number;
    readonly resourceName: string;
  };
  if (resourceType === CONFIG_TOPIC) return { type: TOPIC, name };
  return resourceType === CONFIG_GROUP ? { type: GROUP, name } : CLUSTER;
};
const onConfigs = (operation: Operation, answered: string, resourceOf = configured): AccessRule =>
  onTopics(operation, ['resources', answered], { resourceOf });

/** Unlike in Kafka, the right to read a topic is enough for a request that names only its `CLEANUP_KEYS`. */
const described: ResourceOf = (part, call, request) => {
  const resource = configured(part, call, request);
  const keys = (part as { readonly configurationKeys: readonly string[] | null }).configurationKeys;
  const isForReaders =
    typeof resource === 'object' &&
    resource.type === TOPIC &&
    keys !== null &&
    keys.length > 0 &&
    keys.every((key) => CLEANUP_KEYS.includes(key));
  return isForReaders && call.mayDo(READ, resource) ? undefined : resource;
};

/**
 * The resource types of the coordinators that clients can find with FindCoordinator. The index is Kafka's key type.
 */
const COORDINATORS: readonly (ResourceType | undefined)[] = [GROUP, TRANSACTIONAL_ID];
const coordinated: ResourceOf = (key, _call, { keyType }) => {
  const type = COORDINATORS[keyType as number];
  return type === undefined ? undefined : { type, name: key as string };
};
/** Only brokers look for the coordinator that stores the state of a share partition. */
const KEY_TYPE_SHARE = 2;
const sharedState: ResourceOf = (_key, _call, { keyType }) =>
  keyType === KEY_TYPE_SHARE ? CLUSTER : undefined;
const onCoordinators = (operation: Operation, resourceOf: ResourceOf): AccessRule =>
  onParts({
    operation,
    type: GROUP,
    parts: ['coordinatorKeys', 'coordinators'],
    resourceOf,
    order: 'as requested',
  });

const describedGroups = inOrder(
  onGroups(DESCRIBE, ['groupIds', 'groups'], 'refused first'),
  topicsOfDescribedGroups,
  operationsOnGroups,
);

/**
 * For access rights, a node of the coordination tree counts as a topic whose name is the path, such as
 * "/orders/leader".
 */
const node = ({ path }: { readonly path: string }) => ({ type: TOPIC, name: path });

/** Strings such as 'topicData' are field names of Kafka's requests and responses. */
export const accessTable = {
  Produce: inOrder(inTransaction(), onTopics(WRITE, ['topicData', 'responses'])),
  Fetch: inHandler(READ, TOPIC),
  ListOffsets: onTopics(DESCRIBE, ['topics', 'topics']),
  Metadata: inOrder(operationsOnCluster, metadataOfTopics, operationsOnTopics),
  OffsetCommit: inOrder(
    onGroup(READ),
    onTopics(READ, ['topics', 'topics'], { order: 'refused first' }),
  ),
  OffsetFetch: offsetsOfGroups,
  FindCoordinator: sinceVersion(
    6,
    inOrder(onCoordinators(DESCRIBE, coordinated), {
      ...onCoordinators(CLUSTER_ACTION, sharedState),
      rights: () => [],
    }),
    sinceVersion(
      4,
      onCoordinators(DESCRIBE, coordinated),
      onNamed(DESCRIBE, GROUP, 'key', coordinated),
    ),
  ),
  JoinGroup: onGroup(READ),
  Heartbeat: onGroup(READ),
  LeaveGroup: onGroup(READ),
  SyncGroup: onGroup(READ),
  DescribeGroups: inOrder(
    onGroups(DESCRIBE, ['groups', 'groups'], 'refused first'),
    operationsOnGroups,
  ),
  ListGroups: onlyVisible({
    operation: DESCRIBE,
    type: GROUP,
    answered: 'groups',
    name: 'groupId',
    orOnCluster: DESCRIBE,
  }),
  SaslHandshake: open,
  ApiVersions: open,
  SaslAuthenticate: open,
  CreateTopics: inOrder(
    withVisibleConfigs,
    onTopics(CREATE, ['topics', 'topics'], { orOnCluster: CREATE }),
  ),
  DeleteTopics: sinceVersion(
    6,
    onTopics(DELETE, ['topics', 'responses'], { orOnCluster: DELETE, resourceOf: deletedTopicOf }),
    onTopics(DELETE, ['topicNames', 'responses'], {
      orOnCluster: DELETE,
      resourceOf: deletedTopicOf,
    }),
  ),
  DeleteRecords: onTopics(DELETE, ['topics', 'topics']),
  InitProducerId: idempotentWrites,
  OffsetForLeaderEpoch: onTopics(DESCRIBE, ['topics', 'topics'], { orOnCluster: CLUSTER_ACTION }),
  // Clients use the older versions, brokers the newer ones.
  AddPartitionsToTxn: sinceVersion(
    4,
    onCluster(CLUSTER_ACTION),
    inOrder(
      inTransaction('v3AndBelowTransactionalId'),
      onTopics(WRITE, ['v3AndBelowTopics', 'resultsByTopicV3AndBelow'], {
        isAtomic: true,
        order: 'refused first',
      }),
    ),
  ),
  AddOffsetsToTxn: inOrder(inTransaction(), onGroup(READ)),
  EndTxn: inTransaction(),
  WriteTxnMarkers: onCluster(CLUSTER_ACTION, { or: ALTER }),
  TxnOffsetCommit: inOrder(
    inTransaction(),
    onGroup(READ),
    onTopics(READ, ['topics', 'topics'], { order: 'refused first' }),
  ),
  DescribeAcls: onCluster(DESCRIBE),
  CreateAcls: onCluster(ALTER),
  DeleteAcls: onCluster(ALTER),
  DescribeConfigs: onConfigs(DESCRIBE_CONFIGS, 'results', described),
  AlterConfigs: onConfigs(ALTER_CONFIGS, 'responses'),
  IncrementalAlterConfigs: onConfigs(ALTER_CONFIGS, 'responses'),
  DescribeLogDirs: onCluster(DESCRIBE),
  CreatePartitions: onTopics(ALTER, ['topics', 'results']),
  DeleteGroups: onGroups(DELETE, ['groupsNames', 'results']),
  ElectLeaders: onCluster(ALTER, { refusesParts: true }),
  AlterPartitionReassignments: onCluster(ALTER, { refusesParts: true }),
  ListPartitionReassignments: onCluster(DESCRIBE),
  OffsetDelete: inOrder(
    onGroup(DELETE),
    onTopics(READ, ['topics', 'topics'], { order: 'refused first' }),
  ),
  DescribeClientQuotas: onCluster(DESCRIBE_CONFIGS),
  AlterClientQuotas: onCluster(ALTER_CONFIGS),
  DescribeUserScramCredentials: onCluster(DESCRIBE),
  AlterUserScramCredentials: onCluster(ALTER),
  DescribeQuorum: onCluster(DESCRIBE),
  UpdateFeatures: onCluster(ALTER),
  DescribeCluster: operationsOnCluster,
  DescribeProducers: onTopics(READ, ['topics', 'topics'], { order: 'as requested' }),
  UnregisterBroker: onCluster(ALTER),
  DescribeTransactions: inOrder(
    onParts({
      operation: DESCRIBE,
      type: TRANSACTIONAL_ID,
      parts: ['transactionalIds', 'transactionStates'],
      resourceOf: (name) => ({ type: TRANSACTIONAL_ID, name: name as string }),
      order: 'as requested',
    }),
    insideOfParts(DESCRIBE, TOPIC, 'transactionStates', 'topics', 'topic'),
  ),
  ListTransactions: onlyVisible({
    operation: DESCRIBE,
    type: TRANSACTIONAL_ID,
    answered: 'transactionStates',
    name: 'transactionalId',
  }),
  ConsumerGroupHeartbeat: inOrder(onGroup(READ), topicsOfMember),
  ConsumerGroupDescribe: describedGroups,
  ListConfigResources: onCluster(DESCRIBE_CONFIGS),
  DescribeTopicPartitions: inOrder(pagesOfTopics, operationsOnTopics),
  ShareGroupHeartbeat: inOrder(onGroup(READ), topicsOfMember),
  ShareGroupDescribe: describedGroups,
  ShareFetch: inOrder(onGroup(READ), inHandler(READ, TOPIC)),
  ShareAcknowledge: inOrder(onGroup(READ), inHandler(READ, TOPIC)),
  AddRaftVoter: onCluster(ALTER),
  RemoveRaftVoter: onCluster(ALTER),
  InitializeShareGroupState: onCluster(CLUSTER_ACTION),
  ReadShareGroupState: onCluster(CLUSTER_ACTION),
  WriteShareGroupState: onCluster(CLUSTER_ACTION),
  DeleteShareGroupState: onCluster(CLUSTER_ACTION),
  ReadShareGroupStateSummary: onCluster(CLUSTER_ACTION),
  DescribeShareGroupOffsets: inOrder(
    onParts({
      operation: DESCRIBE,
      type: GROUP,
      parts: ['groups', 'groups'],
      resourceOf: (group) => ({ type: GROUP, name: (group as { groupId: string }).groupId }),
      order: 'as requested',
    }),
    describedShareOffsets,
  ),
  AlterShareGroupOffsets: inOrder(onGroup(READ), changedShareOffsets('allowed first')),
  DeleteShareGroupOffsets: inOrder(onGroup(DELETE), changedShareOffsets('refused first')),
  OpenTreeSession: idempotentWrites,
  RenewTreeSession: idempotentWrites,
  CloseTreeSession: idempotentWrites,
  ReadTree: onEach(READ, TOPIC, 'reads', node),
  WriteTree: onEach(WRITE, TOPIC, 'ops', node),
  WatchTree: inOrder(
    onEach(READ, TOPIC, 'watches', node),
    onlyVisible({ operation: READ, type: TOPIC, answered: 'changes', name: 'path' }),
  ),
  DescribeActors: onCluster(DESCRIBE),
  AlterLink: onCluster(ALTER),
  DescribeLinks: onCluster(DESCRIBE),
} as const satisfies Readonly<Record<ServedApiName, AccessRule>>;
