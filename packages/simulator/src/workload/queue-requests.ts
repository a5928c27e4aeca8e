/**
 * Observes the ShareFetch and ShareAcknowledge requests of one share group member. Each request and its response are
 * reported to `QueueCheck` (checkers/queue.ts), which verifies that the group processes its messages correctly.
 */
import {
  ErrorCode,
  type ShareAcknowledgeResponse,
  type ShareFetchResponse,
} from '@odradek/protocol';
import type { Outcome, QueueCheck, QueueRequest, QueueResponse } from '../checkers/queue.ts';
import type { RequestListener } from './listening-cluster.ts';

export interface QueueRequestsOptions {
  /** The member's process. */
  readonly name: string;
  readonly check: QueueCheck;
  readonly nowMs: () => number;
  /** The leader epochs of the queue's partitions, for those that this node leads. */
  readonly leaderEpochs: (nodeId: number) => readonly (number | undefined)[];
}

/** The parts of ShareFetch and ShareAcknowledge requests that matter here. */
interface ShareRequest {
  readonly shareSessionEpoch: number;
  readonly topics: readonly {
    readonly partitions: readonly {
      readonly partitionIndex: number;
      readonly acknowledgementBatches: readonly {
        readonly firstOffset: number;
        readonly lastOffset: number;
        readonly acknowledgeTypes: readonly number[];
      }[];
    }[];
  }[];
}

const FETCH = 'ShareFetchRequest';
const ACKNOWLEDGE = 'ShareAcknowledgeRequest';

export function reportQueueRequests(options: QueueRequestsOptions): RequestListener {
  const { name: member, check, nowMs, leaderEpochs } = options;
  /** By leader: the number of the session. */
  const sessions = new Map<number, number>();
  const sessionOf = (nodeId: number): string =>
    `session ${sessions.get(nodeId) ?? 0} of ${member} with ${nodeId}`;
  return (nodeId, name, body) => {
    if (name !== FETCH && name !== ACKNOWLEDGE) return undefined;
    const isFetch = name === FETCH;
    const { shareSessionEpoch, topics } = body as ShareRequest;
    if (shareSessionEpoch === 0) {
      check.ended(sessionOf(nodeId));
      sessions.set(nodeId, (sessions.get(nodeId) ?? 0) + 1);
    }
    const request: QueueRequest = {
      session: sessionOf(nodeId),
      nodeId,
      sentMs: nowMs(),
      isFetch,
      outcomes: outcomesOf(topics),
      epochs: leaderEpochs(nodeId),
    };
    check.sent(request);
    return (response) => {
      if (response === undefined) check.ended(request.session);
      else if ((response as { errorCode: number }).errorCode !== ErrorCode.NONE)
        check.refused(request);
      else
        check.accepted(
          request,
          isFetch
            ? fetched(response as ShareFetchResponse)
            : acknowledged(response as ShareAcknowledgeResponse),
        );
    };
  };
}

const outcomesOf = (topics: ShareRequest['topics']): readonly Outcome[] =>
  topics.flatMap(({ partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, acknowledgementBatches }) =>
      acknowledgementBatches.map(({ firstOffset, lastOffset, acknowledgeTypes }) => ({
        partition,
        firstOffset,
        lastOffset,
        // The client sends one type for all messages of a batch.
        type: acknowledgeTypes[0]!,
      })),
    ),
  );

function fetched({ responses, acquisitionLockTimeoutMs }: ShareFetchResponse): QueueResponse {
  const partitions = responses.flatMap((it) => it.partitions);
  return {
    lockMs: acquisitionLockTimeoutMs,
    stored: storedOf(partitions, (it) => it.acknowledgeErrorCode),
    delivered: partitions.flatMap(({ partitionIndex: partition, acquiredRecords }) =>
      acquiredRecords.map((it) => ({ ...it, partition })),
    ),
  };
}

const acknowledged = ({ responses }: ShareAcknowledgeResponse): QueueResponse => ({
  lockMs: 0,
  stored: storedOf(
    responses.flatMap((it) => it.partitions),
    (it) => it.errorCode,
  ),
  delivered: [],
});

const storedOf = <Answer extends { readonly partitionIndex: number }>(
  answers: readonly Answer[],
  errorOf: (answer: Answer) => number,
): ReadonlySet<number> =>
  new Set(answers.filter((it) => errorOf(it) === ErrorCode.NONE).map((it) => it.partitionIndex));
