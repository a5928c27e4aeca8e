/**
 * Handles ShareFetch and ShareAcknowledge requests in a gateway, which is a proxy between clients and a Kafka cluster.
 * The gateway keeps a `ShareMember` for each member of a share group. That object forwards the member's fetches and
 * acknowledgements to the partition leaders.
 */
import {
  ErrorCode,
  type Input,
  type ShareAcknowledgeRequest,
  type ShareFetchRequest,
  type shareAcknowledgeResponse,
  type shareFetchResponse,
} from '@odradek/protocol';
import { EPOCH_FINAL, EPOCH_INITIAL, epochAfter } from '../../fetch/fetch-session.ts';
import type { RequestContext } from '../../handlers/handler.ts';
import { byTopicId, senderProblem } from '../../handlers/share-messages.ts';
import type { AccessService } from '../../service-interfaces.ts';
import { partitionKey } from '../../shares/share-partitions.ts';
import type { FetchPlan, Topics } from './leader-session.ts';
import { NO_LEADER, ShareMember, type Outcome, type ShareMemberParts } from './share-member.ts';

type FetchResponse = Input<typeof shareFetchResponse>;
type AcknowledgeResponse = Input<typeof shareAcknowledgeResponse>;
type Sender = Pick<ShareFetchRequest, 'groupId' | 'memberId' | 'shareSessionEpoch'>;

export interface GatewaySharesOptions extends ShareMemberParts {
  readonly access: Pick<AccessService, 'readableTopics'>;
}

export class GatewayShares {
  readonly #options: GatewaySharesOptions;
  /** By group and member. */
  readonly #members = new Map<string, { readonly member: ShareMember; readonly end: () => void }>();

  constructor(options: GatewaySharesOptions) {
    this.#options = options;
  }

  async fetch(request: ShareFetchRequest, context: RequestContext): Promise<FetchResponse> {
    const { apiVersion: version } = context;
    const member = this.#memberOf(request, context);
    if (!(member instanceof ShareMember)) return { ...member, ...NOTHING };
    const { allowed, refused } = this.#divide(request.topics, context, 'ShareFetch');
    const isFinal = request.shareSessionEpoch === EPOCH_FINAL;
    if (!isFinal)
      member.update(
        allowed.flatMap(({ topicId, partitions }) =>
          partitions.map(({ partitionIndex }) => ({ topicId, partition: partitionIndex })),
        ),
        request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
          partitions.map((partition) => ({ topicId, partition })),
        ),
      );
    const { isRenewAck } = request;
    const outcomes = [...refused, ...(await member.acknowledge(allowed, { isRenewAck, version }))];
    if (isFinal) this.#close(request, version);
    const fetched = isFinal || isRenewAck ? [] : await member.fetch(planOf(request), version);
    return {
      errorCode: ErrorCode.NONE,
      acquisitionLockTimeoutMs: member.lockMs,
      responses: joined(fetched, outcomes),
      nodeEndpoints: [],
    };
  }

  async acknowledge(
    request: ShareAcknowledgeRequest,
    context: RequestContext,
  ): Promise<AcknowledgeResponse> {
    const { apiVersion: version } = context;
    const member = this.#memberOf(request, context);
    if (!(member instanceof ShareMember)) return { ...member, responses: [], nodeEndpoints: [] };
    const { allowed, refused } = this.#divide(request.topics, context, 'ShareAcknowledge');
    const { isRenewAck } = request;
    const outcomes = [...refused, ...(await member.acknowledge(allowed, { isRenewAck, version }))];
    if (request.shareSessionEpoch === EPOCH_FINAL) await this.#close(request, version);
    return {
      errorCode: ErrorCode.NONE,
      acquisitionLockTimeoutMs: member.lockMs,
      responses: byTopicId(
        outcomes.map(({ id, errorCode }) => ({
          id,
          answer: { partitionIndex: id.partition, errorCode, currentLeader: NO_LEADER },
        })),
      ),
      nodeEndpoints: [],
    };
  }

  /** The member of a request, or why the request is refused. */
  #memberOf(
    { groupId, memberId, shareSessionEpoch: epoch }: Sender,
    { onClosed, apiVersion }: RequestContext,
  ): ShareMember | { readonly errorCode: ErrorCode; readonly errorMessage: string | null } {
    const problem = senderProblem(groupId, memberId);
    if (problem !== undefined)
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem };
    const id = { groupId: groupId!, memberId: memberId! };
    const key = keyOf(id);
    const known = this.#members.get(key);
    if (epoch === EPOCH_INITIAL) {
      known?.end();
      void known?.member.close(apiVersion);
      const member = new ShareMember(this.#options, id);
      const end = onClosed(() => void this.#close(id, apiVersion));
      this.#members.set(key, { member, end });
      return member;
    }
    if (known === undefined)
      return { errorCode: ErrorCode.SHARE_SESSION_NOT_FOUND, errorMessage: null };
    if (epoch === EPOCH_FINAL) return known.member;
    if (epoch !== known.member.nextEpoch)
      return { errorCode: ErrorCode.INVALID_SHARE_SESSION_EPOCH, errorMessage: null };
    known.member.nextEpoch = epochAfter(epoch);
    return known.member;
  }

  async #close(id: Pick<Sender, 'groupId' | 'memberId'>, version: number): Promise<void> {
    const known = this.#members.get(keyOf(id));
    if (known === undefined) return;
    this.#members.delete(keyOf(id));
    known.end();
    await known.member.close(version);
  }

  /** The topics that the client may read, and errors for the others. */
  #divide(
    topics: Topics,
    context: RequestContext,
    api: string,
  ): { readonly allowed: Topics; readonly refused: readonly Outcome[] } {
    const isReadable = this.#options.access.readableTopics(context, api);
    if (isReadable === undefined) return { allowed: topics, refused: [] };
    const mayRead = ({ topicId }: Topics[number]): boolean => {
      const name = this.#options.cluster.topic(topicId)?.name;
      return name === undefined || isReadable(name);
    };
    return {
      allowed: topics.filter(mayRead),
      refused: topics
        .filter((it) => !mayRead(it))
        .flatMap(({ topicId, partitions }) =>
          partitions.map(({ partitionIndex }) => ({
            id: { topicId, partition: partitionIndex },
            errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
          })),
        ),
    };
  }
}

const planOf = ({
  maxRecords,
  maxBytes,
  minBytes,
  maxWaitMs,
  batchSize,
  shareAcquireMode,
  reportsStarts,
}: ShareFetchRequest): FetchPlan => ({
  maxRecords,
  maxBytes,
  minBytes,
  maxWaitMs,
  batchSize,
  shareAcquireMode,
  reportsStarts,
});

const keyOf = ({ groupId, memberId }: Pick<Sender, 'groupId' | 'memberId'>): string =>
  `${groupId}/${memberId}`;

const NOTHING = { acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] };

/** A partition may have records, the outcome of acknowledgements, or both. */
function joined(
  fetched: FetchResponse['responses'],
  outcomes: readonly Outcome[],
): FetchResponse['responses'] {
  const codes = new Map(outcomes.map((it) => [partitionKey(it.id), it]));
  const answers = fetched.flatMap(({ topicId, partitions }) =>
    partitions.map((answer) => {
      const id = { topicId, partition: answer.partitionIndex };
      const acknowledgeErrorCode = codes.get(partitionKey(id))?.errorCode ?? ErrorCode.NONE;
      codes.delete(partitionKey(id));
      return { id, answer: { ...answer, acknowledgeErrorCode } };
    }),
  );
  const others = [...codes.values()].map(({ id, errorCode }) => ({
    id,
    answer: {
      partitionIndex: id.partition,
      errorCode: errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? errorCode : ErrorCode.NONE,
      acknowledgeErrorCode: errorCode,
      currentLeader: NO_LEADER,
      records: [],
      acquiredRecords: [],
    },
  }));
  return byTopicId([...answers, ...others]);
}
