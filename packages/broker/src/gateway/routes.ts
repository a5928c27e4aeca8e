/**
 * A gateway forwards its clients' requests to a Kafka cluster. This file defines a route for each API that clients can
 * use: a function that sends the request to one or more brokers, or answers it in the gateway itself.
 */
import type { RoomInspector } from '@odradek/ports';
import {
  ErrorCode,
  type ApiVersionsRequest,
  type Body,
  type ShareAcknowledgeRequest,
  type ShareFetchRequest,
  type fetchRequest,
  type fetchResponse,
  type metadataResponse,
} from '@odradek/protocol';
import { answerFetch } from '../handlers/01-fetch.ts';
import { timeIfWanted } from '../handlers/18-api-versions.ts';
import { addressesOf } from '../handlers/addresses.ts';
import { CLOSE_CONNECTION } from '../handlers/handler.ts';
import type { ServedApiName } from '../parts/handlers.ts';
import type { FetchServices } from '../services.ts';
import type { Capabilities } from './capabilities.ts';
import { CoordinatorKind } from './coordinators.ts';
import { isForwarded, type Call, type Forwarder } from './forwarder.ts';
import { withoutHiddenTopics } from './hidden-topics.ts';
import { inspectOwnRooms } from './inspect-rooms.ts';
import { keyOf, type KnownCluster } from './known-cluster.ts';
import type { Leaders } from './leaders.ts';
import { configsOfResources, describeCluster, findCoordinator } from './own-answers.ts';
import type { PausedTopics } from './paused-topics.ts';
import type { GatewayShares } from './queues/shares.ts';
import type { ClusterReader } from './reads/cluster-reader.ts';
import type { SharedReads } from './reads/shared-reads.ts';
import { consumerGroupDescribe } from '../parts/consumer-groups/index.ts';
import { afterwards, type Fields } from '../parts/security/index.ts';

export interface RouteParts {
  readonly reads: SharedReads;
  readonly reader: ClusterReader;
  readonly cluster: KnownCluster;
  readonly forwarder: Forwarder;
  readonly leaders: Leaders;
  readonly shares: GatewayShares;
  readonly capabilities: Capabilities;
  readonly services: FetchServices;
  /** Undefined if no topics are paused. */
  readonly pausedTopics: PausedTopics | undefined;
  /** Answers InspectRooms. Set if the host runs the rooms of an app. */
  readonly inspectRooms?: RoomInspector | undefined;
}

export type Route = (parts: RouteParts, call: Call) => unknown;
type Lists = readonly [asked: string, answered: string];

const { GROUP, TRANSACTION } = CoordinatorKind;

/** For APIs that the gateway refuses itself if its own metadata lacks a partition. */
const hidingTopics =
  (route: Route): Route =>
  (parts, call) =>
    isForwarded(call)
      ? afterwards(route(parts, call), (answer) =>
          withoutHiddenTopics(parts.forwarder, call, answer),
        )
      : route(parts, call);

const toAny: Route = ({ forwarder }, call) => forwarder.toAny(call);
const toController: Route = ({ forwarder }, call) => forwarder.toController(call);
const toAll =
  (answered: string): Route =>
  ({ forwarder }, call) =>
    forwarder.toAll(call, answered);
const toLeaders: Route = hidingTopics(({ leaders }, call) => leaders.send(call));
const toGroup: Route = ({ forwarder }, call) =>
  forwarder.toCoordinator(call, GROUP, call.request['groupId'] as string);
const toTransaction =
  (field = 'transactionalId'): Route =>
  ({ forwarder }, call) =>
    forwarder.toCoordinator(call, TRANSACTION, call.request[field] as string);
const toGroups =
  (lists: Lists): Route =>
  ({ forwarder }, call) =>
    forwarder.toCoordinators(call, GROUP, lists, (part: string | { readonly groupId: string }) =>
      typeof part === 'string' ? part : part.groupId,
    );

/** Since this version, an OffsetFetch request contains a list of groups. */
const GROUP_LIST_VERSION = 8;
const offsetsOfGroups: Route = (parts, call) =>
  call.context.apiVersion < GROUP_LIST_VERSION
    ? toGroup(parts, call)
    : toGroups(['groups', 'groups'])(parts, call);

/**
 * A member that was in a group of another cluster must join again, for example after its topics have moved. Java's
 * consumer joins again after UNKNOWN_MEMBER_ID, but fails after GROUP_ID_NOT_FOUND.
 */
const heartbeatOfMember: Route = async ({ forwarder, pausedTopics }, call) => {
  const { groupId, memberEpoch } = call.request;
  const answer = await forwarder.toCoordinator(call, GROUP, groupId as string);
  const isForgotten =
    answer['errorCode'] === ErrorCode.GROUP_ID_NOT_FOUND && (memberEpoch as number) > 0;
  if (isForgotten) return { ...answer, errorCode: ErrorCode.UNKNOWN_MEMBER_ID };
  if (pausedTopics === undefined) return answer;
  const describe = {
    api: consumerGroupDescribe,
    request: { groupIds: [groupId], includeAuthorizedOperations: false },
    context: { ...call.context, apiVersion: 0 },
  };
  return pausedTopics.consumerHeartbeat(call, answer, () =>
    forwarder.toCoordinator(describe, GROUP, groupId as string),
  );
};

const heartbeat: Route = async (parts, call) => {
  const answer = (await toGroup(parts, call)) as Fields;
  return parts.pausedTopics?.heartbeat(call, answer) ?? answer;
};

const syncGroup: Route = async (parts, call) => {
  const answer = (await toGroup(parts, call)) as Fields;
  return parts.pausedTopics?.syncGroup(call, answer) ?? answer;
};

const produce: Route = ({ leaders, pausedTopics }, call) =>
  pausedTopics === undefined
    ? leaders.send(call)
    : pausedTopics.produce(call, (it) => leaders.send(it));

const newProducerId: Route = (parts, call) =>
  call.request['transactionalId'] === null ? toAny(parts, call) : toTransaction()(parts, call);

/**
 * The gateway asks its cluster at least in this version, if the cluster has it. Earlier versions lack the ids of topics.
 */
const METADATA_VERSION_MIN = 10;

const inNewerVersion = ({ api, request, context }: Call): Call => {
  const isForAll =
    context.apiVersion === 0 && (request['topics'] as readonly Fields[]).length === 0;
  return {
    api,
    request: isForAll ? { ...request, topics: null } : request,
    context: { ...context, apiVersion: Math.max(context.apiVersion, METADATA_VERSION_MIN) },
  };
};

/** Clients see the gateway as the only broker, and as the leader of all partitions. */
const metadata: Route = async ({ cluster, forwarder, services }, call) => {
  const answer = (await forwarder.toAny(inNewerVersion(call))) as unknown as Body<
    typeof metadataResponse
  >;
  // Without brokers the request has failed. An empty list of topics would be wrong, and the client can ask another
  // gateway.
  if (answer.brokers.length === 0) return CLOSE_CONNECTION;
  cluster.update(answer);
  const own = services.nodeId;
  return {
    ...answer,
    brokers: addressesOf(services, call.context.listenerName),
    controllerId: own,
    topics: answer.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) => ({
        ...partition,
        leaderId: partition.leaderId < 0 ? partition.leaderId : own,
        replicaNodes: [own],
        isrNodes: partition.isrNodes.length === 0 ? [] : [own],
        offlineReplicas: [],
      })),
    })),
  };
};

/** In a cluster without topic ids, nothing else tells a deleted topic from a new one of the same name. */
const deleteTopics: Route = async ({ cluster, forwarder }, call) => {
  const answer = await forwarder.toController(call);
  for (const { name, errorCode } of answer['responses'] as readonly Fields[])
    if (errorCode === ErrorCode.NONE) cluster.deleted(name as string);
  return answer;
};

const fetch: Route = ({ cluster, services, reads, reader }, { request, context }) => {
  const asked = request as Body<typeof fetchRequest>;
  const throttled = (response: Body<typeof fetchResponse>): object => {
    const throttleTimeMs = reader.throttleTimeFor(response);
    if (throttleTimeMs === 0) return response;
    // As in Apache Kafka, the response is empty, and it does not begin a session.
    const sessionId = asked.sessionEpoch > 0 ? response.sessionId : 0;
    return { throttleTimeMs, errorCode: ErrorCode.NONE, sessionId, responses: [] };
  };
  const read = (): object | Promise<object> =>
    afterwards(answerFetch(services, asked, context), throttled as never) as object;
  const answer = (): unknown => (asked.wantsContact ? reads.withContact(read) : read());
  const missing = cluster.missingIn(asked.topics.map(keyOf));
  return missing === undefined ? answer() : cluster.learn(missing).then(answer);
};

/**
 * APIs that only brokers use have no route. Neither do APIs that administer a single broker, because clients see only
 * the gateway.
 */
export const ROUTES: Partial<Record<ServedApiName, Route>> = {
  Produce: hidingTopics(produce),
  Fetch: hidingTopics(fetch),
  ListOffsets: toLeaders,
  InspectRooms: ({ inspectRooms, services, forwarder }, call) =>
    inspectOwnRooms({ inspectRooms, access: services.access }, forwarder, call),
  Metadata: metadata,
  OffsetCommit: toGroup,
  OffsetFetch: offsetsOfGroups,
  FindCoordinator: findCoordinator,
  JoinGroup: toGroup,
  Heartbeat: heartbeat,
  LeaveGroup: toGroup,
  SyncGroup: syncGroup,
  DescribeGroups: toGroups(['groups', 'groups']),
  ListGroups: toAll('groups'),
  ApiVersions: ({ capabilities, services }, call) => ({
    ...(capabilities.answer(call) as Fields),
    ...timeIfWanted(call.request as unknown as ApiVersionsRequest, services.clock),
  }),
  CreateTopics: toController,
  DeleteTopics: deleteTopics,
  DeleteRecords: toLeaders,
  InitProducerId: newProducerId,
  OffsetForLeaderEpoch: toLeaders,
  AddPartitionsToTxn: toTransaction('v3AndBelowTransactionalId'),
  AddOffsetsToTxn: toTransaction(),
  EndTxn: toTransaction(),
  TxnOffsetCommit: toGroup,
  DescribeConfigs: configsOfResources,
  ListConfigResources: toAny,
  AlterConfigs: toAny,
  IncrementalAlterConfigs: toAny,
  CreatePartitions: toController,
  DeleteGroups: toGroups(['groupsNames', 'results']),
  OffsetDelete: toGroup,
  DescribeCluster: describeCluster,
  DescribeProducers: toLeaders,
  DescribeTransactions: ({ forwarder }, call) =>
    forwarder.toCoordinators(
      call,
      TRANSACTION,
      ['transactionalIds', 'transactionStates'],
      (id: string) => id,
    ),
  ListTransactions: toAll('transactionStates'),
  ConsumerGroupHeartbeat: heartbeatOfMember,
  ConsumerGroupDescribe: toGroups(['groupIds', 'groups']),
  ShareGroupHeartbeat: toGroup,
  ShareGroupDescribe: toGroups(['groupIds', 'groups']),
  ShareFetch: ({ shares }, { request, context }) =>
    shares.fetch(request as unknown as ShareFetchRequest, context),
  ShareAcknowledge: ({ shares }, { request, context }) =>
    shares.acknowledge(request as unknown as ShareAcknowledgeRequest, context),
  DescribeShareGroupOffsets: toGroups(['groups', 'groups']),
  AlterShareGroupOffsets: toGroup,
  DeleteShareGroupOffsets: toGroup,
};
