/**
 * Forwards requests to the leader of the metadata quorum. If no response arrives, the request fails with one of two
 * errors: NOT_CONTROLLER if it certainly did not reach the leader, or REQUEST_TIMED_OUT if the leader may have executed
 * it.
 */
import { ErrorCode, type Input, type Message } from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import { messageOf } from '@odradek/ports/errors';
import { LEADER_TIMEOUT_MS } from './limits.ts';
import {
  RequestNotSentError,
  PeerError,
  type PeerApi,
  type LeaderProxy,
} from '../../membership/peer-requests.ts';

export interface Refusal {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

export interface LeaderRequest<Request extends Message, Response extends Message> {
  readonly api: PeerApi<Request, Response>;
  readonly body: Input<Request>;
  readonly timeoutMs: number;
  /** The request comes from another member. It is not forwarded again. */
  readonly isFromMember: boolean;
  readonly answerHere: () => Promise<Input<Response>>;
  readonly refused: (refusal: Refusal) => Input<Response>;
}

const NO_LEADER: Refusal = {
  errorCode: ErrorCode.NOT_CONTROLLER,
  errorMessage: 'the metadata quorum has no leader at the moment: try again',
};

export async function askLeader<Request extends Message, Response extends Message>(
  quorum: Pick<QuorumMember, 'acceptsProposals'>,
  leader: LeaderProxy | undefined,
  request: LeaderRequest<Request, Response>,
): Promise<Input<Response>> {
  const { api, body, isFromMember, answerHere, refused } = request;
  if (quorum.acceptsProposals) return answerHere();
  if (leader === undefined || isFromMember) return refused(NO_LEADER);
  const timeoutMs = Math.max(1, Math.min(request.timeoutMs, LEADER_TIMEOUT_MS));
  try {
    return (await leader.ask(api, body, timeoutMs)) as Input<Response>;
  } catch (error) {
    if (!(error instanceof PeerError)) throw error;
    if (error instanceof RequestNotSentError) return refused(NO_LEADER);
    return refused({ errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: error.message });
  }
}

/** The error for a request to the quorum that failed with an unknown outcome. */
export const unknownOutcome = (error: unknown): Refusal => ({
  errorCode: ErrorCode.REQUEST_TIMED_OUT,
  errorMessage: messageOf(error),
});
