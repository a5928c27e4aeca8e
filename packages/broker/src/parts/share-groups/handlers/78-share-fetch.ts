/**
 * ShareFetch: a member of a share group fetches new records. In the same request, the member can acknowledge records
 * that were delivered in earlier responses. The broker responds only after the acknowledgements have been stored.
 */
import {
  AcknowledgeType,
  ErrorCode,
  shareFetchRequest,
  shareFetchResponse,
  type Body,
  type Input,
} from '@odradek/protocol';
import { EPOCH_FINAL, EPOCH_INITIAL } from '../../../fetch/fetch-session.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../limits.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';
import { acknowledgeAll, acknowledgementsIn } from '../delivery/acknowledging.ts';
import type { PartitionId } from '../delivery/share-partitions.ts';
import { SharePoll, type PolledPartition } from '../delivery/share-poll.ts';
import type { ShareSession } from '../delivery/share-sessions.ts';
import type { RequestContext } from '../../../handlers/handler.ts';
import { responsesOf } from './share-fetch-response.ts';
import { LeaderHints, senderProblem } from './share-messages.ts';
import { handler, type ShareServices } from '../services.ts';

type Request = Body<typeof shareFetchRequest>;
type Response = Input<typeof shareFetchResponse>;

/** Since this version members can renew locks and limit the number of records exactly. */
const RENEW_VERSION_MIN = 2;
const EXACT_MODE = 1;

const refusal = (errorCode: ErrorCode, errorMessage: string | null = null): Response => ({
  errorCode,
  errorMessage,
  acquisitionLockTimeoutMs: 0,
  responses: [],
  nodeEndpoints: [],
});

const REFUSAL_PAUSE_MS_MAX = 1_000;

export const shareFetch = handler({
  name: 'ShareFetch',
  request: shareFetchRequest,
  response: shareFetchResponse,
  versions: [1, 2],
  notes:
    'Fetches records from a queue (KIP-932). Supports share sessions, acknowledgements, lock renewal and both acquire modes: whole batches, or a strict record limit.',
  isLongPoll: true,
  async handle(broker, request, context) {
    const problem = senderProblem(request.groupId, request.memberId) ?? renewalProblem(request);
    if (problem !== undefined) return refusal(ErrorCode.INVALID_REQUEST, problem);
    const { clock } = broker;
    const session = sessionOf(broker, request, context);
    if (session === ErrorCode.SHARE_SESSION_LIMIT_REACHED) {
      // A member that gets no session must not repeat its request without a pause.
      const waitMs = Math.min(request.maxWaitMs, REFUSAL_PAUSE_MS_MAX);
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, waitMs));
    }
    if (typeof session === 'number') return refusal(session);
    session.reportsStarts ||= request.reportsStarts;
    return answer(broker, request, session, context);
  },
});

/** A request that renews locks must not wait for records, because the locks could end before the response arrives. */
const renewalProblem = (request: Request): string | undefined => {
  if (!request.isRenewAck) return undefined;
  const { maxWaitMs, minBytes, maxBytes, maxRecords } = request;
  const hasLimits = maxWaitMs !== 0 || minBytes !== 0 || maxBytes !== 0 || maxRecords !== 0;
  return hasLimits
    ? 'with isRenewAck the fields maxWaitMs, minBytes, maxBytes and maxRecords must be 0'
    : undefined;
};

const sessionOf = (
  { shares }: ShareServices,
  request: Request,
  { onClosed }: RequestContext,
): ShareSession | ErrorCode => {
  const sender = {
    groupId: request.groupId!,
    memberId: request.memberId!,
    epoch: request.shareSessionEpoch,
  };
  const partitions = request.topics.flatMap(({ topicId, partitions: each }) =>
    each.map(({ partitionIndex }) => ({ topicId, partition: partitionIndex })),
  );
  if (sender.epoch === EPOCH_INITIAL)
    return acknowledgementsIn(request).length > 0
      ? ErrorCode.INVALID_REQUEST
      : shares.sessions.open({ ...sender, partitions, onClosed });
  const session = shares.sessions.resume(sender);
  if (typeof session === 'number' || sender.epoch === EPOCH_FINAL) return session;
  const forgotten = request.forgottenTopicsData.flatMap(({ topicId, partitions: each }) =>
    each.map((partition) => ({ topicId, partition })),
  );
  const error = shares.sessions.update(session, partitions, forgotten);
  return error === ErrorCode.NONE ? session : error;
};

const answer = async (
  broker: ShareServices,
  request: Request,
  session: ShareSession,
  context: RequestContext,
): Promise<Response> => {
  const { shares, settings } = broker;
  const isReadable = broker.access.readableTopics(context, 'ShareFetch');
  const { groupId, memberId } = session;
  const hasRenewal = context.apiVersion >= RENEW_VERSION_MIN;
  const acknowledging = acknowledgeAll(
    shares.partitions,
    {
      groupId,
      memberId,
      typeMax: hasRenewal ? AcknowledgeType.RENEW : AcknowledgeType.REJECT,
      isRenewAck: hasRenewal && request.isRenewAck,
      reportsStarts: session.reportsStarts,
      isReadable,
    },
    acknowledgementsIn(request),
  );
  const isFinal = request.shareSessionEpoch === EPOCH_FINAL;
  const polled = isFinal || request.isRenewAck ? [] : poll(broker, request, session, context);
  const [acknowledged, taken] = await Promise.all([acknowledging, polled]);
  if (isFinal) shares.sessions.close(session);
  const hints = new LeaderHints(broker, context.listenerName);
  const responses = responsesOf(hints, taken, acknowledged);
  const sizeBytes = taken.reduce((sum, it) => sum + (it.taken?.sizeBytes ?? 0), 0);
  return {
    // The member keeps its records, because it has locked them. It must only wait before it fetches more.
    throttleTimeMs: context.quota?.fetched(sizeBytes) ?? 0,
    errorCode: ErrorCode.NONE,
    acquisitionLockTimeoutMs: settings.group(groupId)['share.record.lock.duration.ms'],
    responses,
    nodeEndpoints: hints.endpoints,
  };
};

const poll = async (
  broker: ShareServices,
  request: Request,
  session: ShareSession,
  context: RequestContext,
): Promise<readonly PolledPartition[]> => {
  const { shares, settings, budget, clock, access } = broker;
  const isReadable = access.readableTopics(context, 'ShareFetch');
  const mayRead = (id: PartitionId): boolean => {
    const topicName = shares.partitions.topicName(id);
    return topicName === undefined || isReadable?.(topicName) !== false;
  };
  const { groupId, memberId } = session;
  const checkedVersion = access.version;
  const hasLostGroup = (): boolean =>
    access.version !== checkedVersion &&
    !access.mayDo(context, Operation.READ, { type: ResourceType.GROUP, name: groupId });
  const fetchBytesMax = settings.broker['fetch.max.bytes'];
  const maxBytes = Math.min(
    request.maxBytes,
    fetchBytesMax,
    context.quota?.fetchBytesMax ?? Infinity,
  );
  const current = new SharePoll(
    {
      partitions: session.partitions.values(),
      memberId,
      // Any other limit gets at least one batch.
      maxRecords: request.maxBytes > 0 ? request.maxRecords : 0,
      batchSize: request.batchSize,
      isExact: request.shareAcquireMode === EXACT_MODE,
      reportsStarts: request.reportsStarts,
      maxBytes,
      minBytes: Math.min(request.minBytes, maxBytes),
      maxWaitMs: budget.mayWait ? Math.min(request.maxWaitMs, REQUEST_TIMEOUT_MS_MAX) : 0,
      isolation:
        settings.group(groupId)['share.isolation.level'] === 'read_committed'
          ? 'readCommitted'
          : 'readUncommitted',
    },
    {
      clock,
      open: (id) =>
        mayRead(id) ? shares.partitions.open(groupId, id) : ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      rightTo(id) {
        if (context.session?.hasEnded === true || hasLostGroup()) return 'ended';
        return mayRead(id) ? 'held' : 'topicRefused';
      },
      reserveResponse: (bytes) => budget.reserveResponse(bytes),
      releaseResponse: (bytes) => budget.releaseResponse(bytes),
    },
  );
  const endWait = (): void => current.stop();
  session.endWait = endWait;
  const stopListening = context.onClosed(endWait);
  try {
    const polled = await current.run();
    for (const { id, source, taken } of polled)
      if (taken !== undefined && source !== undefined)
        shares.sessions.noteRecords(session, id, source);
    return polled;
  } finally {
    stopListening();
    if (session.endWait === endWait) session.endWait = undefined;
  }
};
