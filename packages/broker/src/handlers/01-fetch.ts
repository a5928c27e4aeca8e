/**
 * Fetch: returns records to consumers and followers. Supports long polls, fetch sessions (KIP-227), isolation levels
 * and leader epoch fencing.
 */
import { ErrorCode, fetchRequest, fetchResponse, nodeId, type Body } from '@odradek/protocol';
import { targetKey, type FetchTarget } from '../fetch/fetch-session.ts';
import type { SessionContext } from '../fetch/fetch-sessions.ts';
import { gather, type GatheredRead, type GatherHost, type GatherRequest } from '../fetch/gather.ts';
import type { ReplicaFinder } from '../fetch/idle-partitions.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../limits.ts';
import type { FetchServices } from '../services.ts';
import { leaderEndpoints } from './current-leader.ts';
import { clientOptions, selectorOf } from './fetch-policies.ts';
import { readRightOf, withoutForbidden } from './fetch-rights.ts';
import { allowsParts, fetchInParts } from './fetch-in-parts.ts';
import {
  NO_SESSION,
  SESSION_VERSION_MIN,
  buildFetchResponse,
  leadersIn,
  refuseReplica,
  throttledResponse,
  type FetchResponse,
} from './fetch-response.ts';
import { handler, type RequestContext } from './handler.ts';
import { findPartition } from './partitions.ts';
import { TOPIC_ID_VERSION } from '../produce/transactional-producers.ts';

type Request = Body<typeof fetchRequest>;

/** Since this version clients accept responses from followers and send their rack (KIP-392). */
const RACK_VERSION_MIN = 11;

export const fetch = handler({
  name: 'Fetch',
  request: fetchRequest,
  response: fetchResponse,
  isLongPoll: true,
  versions: [4, 18],
  notes:
    'Supports long polls, fetch sessions, leader epoch fencing, topic ids and reads from followers (KIP-392). A fetch with a replica id is accepted only on a connection between brokers, never on a client connection.',
  handle: (broker, request, context) => answerFetch(broker, request, context),
});

/** Answers the fetch of a client or a follower. A gateway uses it with its own partitions (gateway/reads). */
export const answerFetch = (
  broker: FetchServices,
  request: Request,
  context: RequestContext,
): FetchResponse | Promise<FetchResponse> => {
  const { apiVersion } = context;
  const isolation = request.isolationLevel === 1 ? 'readCommitted' : 'readUncommitted';
  const replicaId = apiVersion >= 15 ? request.replicaState.replicaId : request.replicaId;
  const isReplica = replicaId >= 0;
  // Followers identify themselves with a replica id. It is accepted only on connections between brokers, never on
  // client connections.
  if (isReplica && replicaId !== context.member) return refuseReplica(request, apiVersion);
  const usesTopicIds = apiVersion >= TOPIC_ID_VERSION;
  const requested = targetsOf(request, usesTopicIds);
  const session = sessionOf(broker, request, requested, context);
  if (session.kind === 'refused') {
    return { errorCode: session.errorCode, sessionId: NO_SESSION, responses: [] };
  }
  const follower = isReplica
    ? { nodeId: nodeId(replicaId), brokerEpoch: request.replicaState.replicaEpoch }
    : undefined;
  const known = session.kind === 'incremental' ? session.session : undefined;
  const active =
    known &&
    follower &&
    broker.followerFetches!.activePartitions(finderOf(broker), known, follower);
  const partitions = active?.partitions ?? known?.partitions();
  const targets = active?.targets ?? partitions?.map((it) => it.target) ?? requested;
  const mayRead = readRightOf(broker, context);
  const { quota } = context;
  const maxBytes = Math.min(
    request.maxBytes,
    broker.settings.broker['fetch.max.bytes'],
    quota?.fetchBytesMax ?? Infinity,
  );
  const gathered: GatherRequest = {
    targets,
    maxBytes,
    minBytes: Math.min(request.minBytes, maxBytes),
    maxWaitMs: broker.budget.mayWait ? Math.min(request.maxWaitMs, REQUEST_TIMEOUT_MS_MAX) : 0,
    ...(follower !== undefined
      ? { replica: follower }
      : { mayReadFollower: apiVersion >= RACK_VERSION_MIN }),
    isolation,
  };
  const host: GatherHost = {
    clock: broker.clock,
    onClosed: context.onClosed,
    onTargetAdded: active?.onTargetAdded,
    reserveResponse: (bytes) => broker.budget.reserveResponse(bytes),
    releaseResponse: (bytes) => broker.budget.releaseResponse(bytes),
    replicaOf: (target) => {
      if (!mayRead(target)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
      const relayed = isReplica ? undefined : broker.relay?.partition(target, isolation);
      if (relayed !== undefined) return relayed;
      const found = findPartition(broker, target.topicId, target.topic, target.partition);
      return found.ok ? found.replica : found.errorCode;
    },
    ...(isReplica
      ? broker.followerFetches!.options(
          selectorOf(broker) === 'rack',
          nodeId(replicaId),
          partitions,
        )
      : clientOptions(broker, request.rackId)),
  };
  const respond = (
    all: readonly GatheredRead[],
    targets: readonly FetchTarget[],
  ): FetchResponse => {
    // This is no error: many clients authenticate again only before their next request.
    if (context.session?.hasEnded === true) return throttledResponse(session, 0);
    const it = withoutForbidden(all, targets, mayRead);
    if (isReplica) broker.followerFetches!.charge(finderOf(broker), nodeId(replicaId), targets, it);
    const throttleTimeMs = quota?.fetched(it.reduce((sum, read) => sum + read.sizeBytes, 0)) ?? 0;
    if (throttleTimeMs > 0) return throttledResponse(session, throttleTimeMs);
    const response = buildFetchResponse(
      broker,
      session,
      partitions,
      targets,
      it,
      apiVersion,
      isReplica,
    );
    return withEndpoints(broker, context, response);
  };
  const inParts = fetchInParts({
    broker,
    context,
    asked: request,
    request: gathered,
    host,
    session,
    partitions,
    respond,
  });
  if (inParts !== undefined) return inParts;
  const reads = gather(gathered, host);
  return reads instanceof Promise
    ? reads.then((it) => respond(it, targets))
    : respond(reads, targets);
};

/** Adds the addresses of the new leaders that the response names (KIP-951). */
const withEndpoints = (
  broker: FetchServices,
  context: RequestContext,
  response: FetchResponse,
): FetchResponse => {
  const leaders = leadersIn(response);
  return leaders.length === 0
    ? response
    : { ...response, nodeEndpoints: leaderEndpoints(broker, context.listenerName, leaders) };
};

const finderOf =
  (broker: FetchServices): ReplicaFinder =>
  ({ topicId, topic, partition }) => {
    const found = findPartition(broker, topicId, topic, partition);
    return found.ok ? found.replica : undefined;
  };

/** The partitions in the request. If a partition occurs more than once, the last entry counts. */
const targetsOf = (request: Request, usesTopicIds: boolean): readonly FetchTarget[] => {
  const targets: FetchTarget[] = [];
  for (const topic of request.topics) {
    const topicId = usesTopicIds ? topic.topicId : null;
    const name = usesTopicIds ? '' : topic.topic;
    for (const it of topic.partitions) {
      targets.push({
        topic: name,
        topicId,
        partition: it.partition,
        fetchOffset: it.fetchOffset,
        maxBytes: it.partitionMaxBytes,
        currentLeaderEpoch: it.currentLeaderEpoch,
        lastFetchedEpoch: it.lastFetchedEpoch,
        logStartOffset: it.logStartOffset,
      });
    }
  }
  if (targets.length < 2) return targets;
  const byKey = new Map(targets.map((it) => [targetKey(it.topicId, it.topic, it.partition), it]));
  return byKey.size === targets.length ? targets : [...byKey.values()];
};

const sessionOf = (
  broker: FetchServices,
  request: Request,
  targets: readonly FetchTarget[],
  context: RequestContext,
): SessionContext => {
  const { apiVersion } = context;
  if (apiVersion < SESSION_VERSION_MIN) return { kind: 'sessionless' };
  const usesTopicIds = apiVersion >= TOPIC_ID_VERSION;
  const { sessionId, sessionEpoch } = request;
  const forgotten = request.forgottenTopicsData.flatMap((topic) =>
    topic.partitions.map((it) => targetKey(usesTopicIds ? topic.topicId : null, topic.topic, it)),
  );
  const session = broker.fetchSessions.resolve({
    sessionId,
    sessionEpoch,
    usesTopicIds,
    targets,
    forgotten,
  });
  // A request that begins a session gets no parts. So a client that finds the cache full would have to poll for ever.
  // And for a single partition, a session saves nothing.
  const isBetterWithout =
    session.kind === 'full' &&
    allowsParts(broker, request, context) &&
    (targets.length === 1 || !broker.fetchSessions.hasRoomFor(targets.length));
  return isBetterWithout ? { kind: 'sessionless' } : session;
};
