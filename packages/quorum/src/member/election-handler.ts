/**
 * Answers the Vote, BeginQuorumEpoch and EndQuorumEpoch requests that a member of the metadata quorum receives. The
 * member stores a new vote or epoch on disk before it responds, so a crash cannot make it vote twice in one epoch.
 */
import {
  ErrorCode,
  leaderEpoch,
  nodeId,
  offset,
  ZERO_UUID,
  type BeginQuorumEpochRequest,
  type BeginQuorumEpochResponse,
  type EndQuorumEpochRequest,
  type EndQuorumEpochResponse,
  type LeaderEpoch,
  type VoteRequest,
  type VoteResponse,
} from '@odradek/protocol';
import { isUpToDate } from './election.ts';
import type { MemberCore } from './member-core.ts';
import {
  errorResponseOf,
  leaderOrNull,
  leaderResponseOf,
  partitionOf,
  voteResponseOf,
} from './messages.ts';

export interface ElectionHandlerParts {
  /** Settles when the last epoch or vote is on the disk. Rejects if the disk has failed. */
  readonly persisted: () => Promise<void>;
  /** Whether this member leads or gets responses from its leader. It then refuses pre-votes. */
  readonly hasActiveLeader: () => boolean;
}

export class ElectionHandler {
  readonly #core: MemberCore;
  readonly #parts: ElectionHandlerParts;

  constructor(core: MemberCore, parts: ElectionHandlerParts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** The checks have Kafka's order: cluster id, format, epoch, directory id. */
  async vote(request: VoteRequest): Promise<VoteResponse> {
    const core = this.#core;
    const { self, logEnd } = core;
    if (core.isOtherCluster(request.clusterId))
      return errorResponseOf(ErrorCode.INCONSISTENT_CLUSTER_ID);
    const requested = partitionOf(request);
    if (requested === undefined || !isValidCandidacy(requested))
      return errorResponseOf(ErrorCode.INVALID_REQUEST);
    if (!core.isRunning) return errorResponseOf(ErrorCode.BROKER_NOT_AVAILABLE);
    const epoch = leaderEpoch(requested.replicaEpoch);
    if (epoch < core.election.epoch)
      return voteResponseOf(ErrorCode.FENCED_LEADER_EPOCH, core.leaderAndEpoch, false);
    const isForThis =
      request.voterId === self.id && requested.voterDirectoryId === self.directoryId;
    if (!isForThis) return voteResponseOf(ErrorCode.INVALID_VOTER_KEY, core.leaderAndEpoch, false);
    const candidate = {
      id: nodeId(requested.replicaId),
      directoryId: requested.replicaDirectoryId,
    };
    const end = {
      lastEpoch: leaderEpoch(requested.lastOffsetEpoch),
      endOffset: offset(requested.lastOffset),
    };
    const isComplete = isUpToDate(end, logEnd());
    if (!requested.preVote && isComplete) core.send({ type: 'vote.requested', epoch, candidate });
    else core.send({ type: 'epoch.observed', epoch });
    // Also needed for a refusal: the response contains the epoch, and this member must not forget the epoch in a crash.
    await this.#parts.persisted();
    const { election } = core;
    if (election.epoch !== epoch)
      return voteResponseOf(ErrorCode.FENCED_LEADER_EPOCH, core.leaderAndEpoch, false);
    const isGranted = requested.preVote
      ? isComplete && !this.#parts.hasActiveLeader()
      : election.votedId === candidate.id && election.votedDirectoryId === candidate.directoryId;
    return voteResponseOf(ErrorCode.NONE, core.leaderAndEpoch, isGranted);
  }

  async beginQuorumEpoch(request: BeginQuorumEpochRequest): Promise<BeginQuorumEpochResponse> {
    const core = this.#core;
    if (core.isOtherCluster(request.clusterId))
      return errorResponseOf(ErrorCode.INCONSISTENT_CLUSTER_ID);
    const requested = partitionOf(request);
    if (requested === undefined || requested.leaderId < 0)
      return errorResponseOf(ErrorCode.INVALID_REQUEST);
    if (!core.isRunning) return errorResponseOf(ErrorCode.BROKER_NOT_AVAILABLE);
    if (!this.#isAddressed(request.voterId, requested.voterDirectoryId))
      return leaderResponseOf(ErrorCode.INVALID_VOTER_KEY, core.leaderAndEpoch);
    const epoch = leaderEpoch(requested.leaderEpoch);
    const error = this.#leaderError(epoch, requested.leaderId);
    if (error !== undefined) return leaderResponseOf(error, core.leaderAndEpoch);
    core.send({ type: 'leader.discovered', epoch, leaderId: nodeId(requested.leaderId) });
    await this.#parts.persisted();
    const isFenced = core.election.epoch !== epoch;
    return leaderResponseOf(
      isFenced ? ErrorCode.FENCED_LEADER_EPOCH : ErrorCode.NONE,
      core.leaderAndEpoch,
    );
  }

  async endQuorumEpoch(request: EndQuorumEpochRequest): Promise<EndQuorumEpochResponse> {
    const core = this.#core;
    const { self } = core;
    if (core.isOtherCluster(request.clusterId))
      return errorResponseOf(ErrorCode.INCONSISTENT_CLUSTER_ID);
    const requested = partitionOf(request);
    if (requested === undefined || requested.leaderId < 0)
      return errorResponseOf(ErrorCode.INVALID_REQUEST);
    if (!core.isRunning) return errorResponseOf(ErrorCode.BROKER_NOT_AVAILABLE);
    const epoch = leaderEpoch(requested.leaderEpoch);
    const error = this.#leaderError(epoch, requested.leaderId);
    if (error !== undefined) return leaderResponseOf(error, core.leaderAndEpoch);
    core.send({ type: 'epoch.observed', epoch });
    const [best] = requested.preferredCandidates;
    const isSuccessor =
      best?.candidateId === self.id && best.candidateDirectoryId === self.directoryId;
    core.send({ type: 'leader.left', epoch, isSuccessor });
    await this.#parts.persisted();
    return leaderResponseOf(ErrorCode.NONE, core.leaderAndEpoch);
  }

  /**
   * Whether a request is for this node with this directory id. A request without these ids is accepted, because the
   * response to BeginQuorumEpoch promises no vote.
   */
  #isAddressed(voterId: number, directoryId: string): boolean {
    const { self } = this.#core;
    return (
      (voterId < 0 || voterId === self.id) &&
      (directoryId === ZERO_UUID || directoryId === self.directoryId)
    );
  }

  /** Checks the claim of a node that it leads, or has led, in an epoch. */
  #leaderError(epoch: LeaderEpoch, leaderId: number): ErrorCode | undefined {
    const own = this.#core.leaderAndEpoch;
    if (epoch < own.epoch) return ErrorCode.FENCED_LEADER_EPOCH;
    const isContradiction =
      epoch === own.epoch && own.leaderId !== null && own.leaderId !== leaderId;
    return isContradiction ? ErrorCode.INCONSISTENT_VOTER_SET : undefined;
  }
}

/**
 * Checks the fields of a vote request. The last epoch in a candidate's log is older than the candidate's epoch. In a
 * pre-vote, both may be the same.
 */
function isValidCandidacy(requested: {
  readonly replicaId: number;
  readonly replicaEpoch: number;
  readonly lastOffsetEpoch: number;
  readonly lastOffset: number;
  readonly preVote: boolean;
}): boolean {
  const { replicaEpoch, lastOffsetEpoch, lastOffset, preVote, replicaId } = requested;
  const isTooNew = preVote ? lastOffsetEpoch > replicaEpoch : lastOffsetEpoch >= replicaEpoch;
  return leaderOrNull(replicaId) !== null && lastOffsetEpoch >= 0 && lastOffset >= 0 && !isTooNew;
}
