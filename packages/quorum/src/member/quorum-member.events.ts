/**
 * Types for the state machine that each member of the metadata quorum runs: its context (data), its events, and the
 * roles that a member can have.
 */
import type { LeaderEpoch, NodeId, Offset, Uuid } from '@odradek/protocol';
import type { SnapshotId } from '../tree/snapshot.ts';
import type { ElectionState } from './election.ts';
import type { VoterSet } from './voters.ts';

export interface MemberContext {
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly voters: VoterSet;
  readonly election: ElectionState;
  /** Voters that have granted or refused the current pre-vote or vote. */
  readonly granted: readonly NodeId[];
  readonly refused: readonly NodeId[];
  /**
   * Since its start, the member has not been a candidate, voted or followed a leader. So it need not wait until a
   * leader has been silent for the timeout.
   */
  readonly isNewcomer: boolean;
  /**
   * The leader has answered since this member began to follow it. The member refuses pre-votes as long as its fetches
   * succeed.
   */
  readonly hasHeardLeader: boolean;
  /** The offset to which the log is truncated. The records before it match the leader's. */
  readonly divergence: Offset | null;
  /** The leader's snapshot that this member fetches to replace its log. */
  readonly snapshotId: SnapshotId | null;
  /** Why the member has failed, as text. */
  readonly failure: string | null;
}

export interface MemberInput {
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly voters: VoterSet;
  readonly election: ElectionState;
}

export type Candidate = { readonly id: NodeId; readonly directoryId: Uuid };

export type MemberEvent =
  | { readonly type: 'preVote.granted'; readonly epoch: LeaderEpoch; readonly from: NodeId }
  | { readonly type: 'preVote.refused'; readonly epoch: LeaderEpoch; readonly from: NodeId }
  | { readonly type: 'vote.granted'; readonly epoch: LeaderEpoch; readonly from: NodeId }
  | { readonly type: 'vote.refused'; readonly epoch: LeaderEpoch; readonly from: NodeId }
  /** The voter could not be reached, or did not answer in time. */
  | { readonly type: 'vote.unanswered'; readonly epoch: LeaderEpoch; readonly from: NodeId }
  /** A candidate asks for this member's vote, and its log is complete enough. */
  | { readonly type: 'vote.requested'; readonly epoch: LeaderEpoch; readonly candidate: Candidate }
  /** A message contained this epoch. */
  | { readonly type: 'epoch.observed'; readonly epoch: LeaderEpoch }
  /** BeginQuorumEpoch or a response has named the leader. */
  | { readonly type: 'leader.discovered'; readonly epoch: LeaderEpoch; readonly leaderId: NodeId }
  /**
   * EndQuorumEpoch has arrived, or the leader has answered that it does not lead. `isSuccessor` is true if this member
   * is the first one in the request's list of successors.
   */
  | { readonly type: 'leader.left'; readonly epoch: LeaderEpoch; readonly isSuccessor: boolean }
  /** Several fetches in a row have failed. */
  | { readonly type: 'leader.lost'; readonly epoch: LeaderEpoch }
  /** A majority of the voters, including this member, has no leader. */
  | { readonly type: 'leader.missing' }
  | { readonly type: 'fetch.succeeded'; readonly epoch: LeaderEpoch }
  | { readonly type: 'divergence.found'; readonly epoch: LeaderEpoch; readonly end: Offset }
  | { readonly type: 'snapshot.required'; readonly epoch: LeaderEpoch; readonly id: SnapshotId }
  /**
   * A majority has the first record of this leader's epoch. So this record and everything before it are committed
   * (Raft, section 5.4.2).
   */
  | { readonly type: 'epochStart.committed'; readonly epoch: LeaderEpoch }
  /** No majority of the voters has fetched from this leader within the check-quorum timeout. */
  | { readonly type: 'majority.lost'; readonly epoch: LeaderEpoch }
  | { readonly type: 'resignation.requested' }
  /** The set of voters has changed: a record was appended or truncated. */
  | { readonly type: 'voters.changed'; readonly voters: VoterSet }
  | { readonly type: 'log.failed'; readonly reason: string }
  | { readonly type: 'shutdown.requested' };

export type MemberRole =
  | 'unattached'
  | 'prospective'
  | 'candidate'
  | 'leader'
  | 'follower'
  | 'observer'
  /** The member has led and has given up the leadership. */
  | 'resigned'
  | 'closed'
  /** The member's disk has failed. */
  | 'failed';
