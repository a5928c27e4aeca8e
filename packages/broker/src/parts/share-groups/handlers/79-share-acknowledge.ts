/**
 * ShareAcknowledge: a member of a share group acknowledges records without fetching more. The broker responds after it
 * has stored the acknowledgements.
 */
import {
  AcknowledgeType,
  ErrorCode,
  shareAcknowledgeRequest,
  shareAcknowledgeResponse,
  type Input,
} from '@odradek/protocol';
import { EPOCH_FINAL } from '../../../fetch/fetch-session.ts';
import { acknowledgeAll, acknowledgementsIn } from '../delivery/acknowledging.ts';
import { LeaderHints, byTopicId, senderProblem } from './share-messages.ts';
import { handler } from '../services.ts';

type Response = Input<typeof shareAcknowledgeResponse>;

/** Since this version members can renew locks. */
const RENEW_VERSION_MIN = 2;

const refusal = (errorCode: ErrorCode, errorMessage: string | null = null): Response => ({
  errorCode,
  errorMessage,
  responses: [],
  nodeEndpoints: [],
});

export const shareAcknowledge = handler({
  name: 'ShareAcknowledge',
  request: shareAcknowledgeRequest,
  response: shareAcknowledgeResponse,
  versions: [1, 2],
  notes: 'Accepts, releases, rejects and renews records of a queue (KIP-932).',
  async handle(broker, request, context) {
    const problem = senderProblem(request.groupId, request.memberId);
    if (problem !== undefined) return refusal(ErrorCode.INVALID_REQUEST, problem);
    const { shares, settings } = broker;
    const [groupId, memberId] = [request.groupId!, request.memberId!];
    const epoch = request.shareSessionEpoch;
    const session = shares.sessions.resume({ groupId, memberId, epoch });
    if (typeof session === 'number') return refusal(session);
    const hasRenewal = context.apiVersion >= RENEW_VERSION_MIN;
    const acknowledged = await acknowledgeAll(
      shares.partitions,
      {
        groupId,
        memberId,
        typeMax: hasRenewal ? AcknowledgeType.RENEW : AcknowledgeType.REJECT,
        isRenewAck: hasRenewal && request.isRenewAck,
        reportsStarts: session.reportsStarts,
        isReadable: broker.access.readableTopics(context, 'ShareAcknowledge'),
      },
      acknowledgementsIn(request),
    );
    if (epoch === EPOCH_FINAL) shares.sessions.close(session);
    const hints = new LeaderHints(broker, context.listenerName);
    const responses = byTopicId(
      acknowledged.map(({ id, errorCode }) => ({
        id,
        answer: {
          partitionIndex: id.partition,
          errorCode,
          currentLeader: hints.of(id, errorCode),
        },
      })),
    );
    return {
      errorCode: ErrorCode.NONE,
      acquisitionLockTimeoutMs: settings.group(groupId)['share.record.lock.duration.ms'],
      responses,
      nodeEndpoints: hints.endpoints,
    };
  },
});
