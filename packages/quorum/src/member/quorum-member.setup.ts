/**
 * A quorum member runs an XState state machine. This file defines the machine's guards, actions, delays and actors. The
 * machine itself is assembled in quorum-member.machine.ts, from the states in quorum-member.electing.ts,
 * quorum-member.leading.ts and quorum-member.following.ts.
 */
import { assign, fromPromise, setup } from 'xstate';
import { leaderEpoch, type LeaderEpoch, type NodeId, type Offset } from '@odradek/protocol';
import { ELECTION_TIMEOUT_MS, FETCH_TIMEOUT_MS, ELECTION_BACKOFF_FACTOR } from '../limits.ts';
import type { SnapshotId } from '../tree/snapshot.ts';
import { holdsMajority, isOutvoted, mayCastVote, type ElectionState } from './election.ts';
import type { Candidate, MemberContext, MemberEvent, MemberInput } from './quorum-member.events.ts';
import { idsOf, isVoterIn, type VoterSet } from './voters.ts';

type Answer = { readonly from: NodeId };
export type Peers = { readonly epoch: LeaderEpoch; readonly peers: VoterSet };
export type LeaderAndEpoch = { readonly epoch: LeaderEpoch; readonly leaderId: NodeId | null };

const unprovided = (name: string) => () => {
  throw new Error(`QuorumMember must provide ${name}`);
};
const effect = <Params>(name: string) => unprovided(name) as (_: unknown, params: Params) => void;

export const NONE: readonly NodeId[] = [];

export const member = setup({
  types: {
    context: {} as MemberContext,
    events: {} as MemberEvent,
    input: {} as MemberInput,
    /** settled: the member has taken its role in the current epoch. follows: the member has a leader. */
    tags: {} as 'acceptsProposals' | 'settled' | 'follows',
  },
  delays: {
    electionTimeout: ELECTION_TIMEOUT_MS,
    fetchTimeout: FETCH_TIMEOUT_MS,
    electionBackoff: ELECTION_TIMEOUT_MS * ELECTION_BACKOFF_FACTOR,
  },
  guards: {
    isVoter: ({ context }) => isVoterIn(context.voters, context.nodeId, context.directoryId),
    isOnlyVoter: ({ context }) =>
      context.voters.length === 1 && isVoterIn(context.voters, context.nodeId, context.directoryId),
    holdsMajority: ({ context }) => holdsMajority(context.granted, idsOf(context.voters)),
    isOutvoted: ({ context }) => isOutvoted(context.refused, idsOf(context.voters)),
    isNewcomer: ({ context }) => context.isNewcomer,
    /** Whether the leader has answered since the timer was set. The timer is not set again for each response. */
    hasAnsweredMeanwhile: () => false,
    knowsLeader: ({ context }) => context.election.leaderId !== null,
    isVoterUnderLeader: ({ context }) =>
      context.election.leaderId !== null &&
      isVoterIn(context.voters, context.nodeId, context.directoryId),
    isCurrentEpoch: ({ context }, { epoch }: { epoch: LeaderEpoch }) =>
      epoch === context.election.epoch,
    isNewerEpoch: ({ context }, { epoch }: { epoch: LeaderEpoch }) =>
      epoch > context.election.epoch,
    isFreeToVote: (
      { context },
      { epoch, candidate }: { epoch: LeaderEpoch; candidate: Candidate },
    ) => mayCastVote(context.election, epoch, candidate),
    isNewLeader: ({ context }, { epoch, leaderId }: { epoch: LeaderEpoch; leaderId: NodeId }) =>
      leaderId !== context.nodeId &&
      (epoch > context.election.epoch ||
        (epoch === context.election.epoch && context.election.leaderId === null)),
    becomesVoter: ({ context }, { voters }: { voters: VoterSet }) =>
      isVoterIn(voters, context.nodeId, context.directoryId),
    isVoterNoMore: ({ context }, { voters }: { voters: VoterSet }) =>
      !isVoterIn(voters, context.nodeId, context.directoryId),
    isSuccessor: (
      { context },
      { epoch, isSuccessor }: { epoch: LeaderEpoch; isSuccessor: boolean },
    ) => isSuccessor && epoch === context.election.epoch,
  },
  actions: {
    standForPreVote: assign(({ context }) => ({
      isNewcomer: false,
      granted: [context.nodeId],
      refused: NONE,
    })),
    startElection: assign(({ context }) => ({
      election: ownCandidacy(context),
      granted: [context.nodeId],
      refused: NONE,
    })),
    recordGrant: assign(({ context }, { from }: Answer) => ({
      granted: withNode(context.granted, from),
    })),
    recordRefusal: assign(({ context }, { from }: Answer) => ({
      refused: withNode(context.refused, from),
    })),
    castVote: assign(
      ({ context }, { epoch, candidate }: { epoch: LeaderEpoch; candidate: Candidate }) => ({
        election: {
          ...adopted(context.election, epoch, null),
          votedId: candidate.id,
          votedDirectoryId: candidate.directoryId,
        },
        isNewcomer: false,
        granted: NONE,
        refused: NONE,
      }),
    ),
    takeLeadership: assign(({ context }) => ({
      election: { ...context.election, leaderId: context.nodeId },
    })),
    adoptEpoch: assign(
      ({ context }, { epoch, leaderId }: { epoch: LeaderEpoch; leaderId: NodeId | null }) => ({
        election: adopted(context.election, epoch, leaderId),
        isNewcomer: false,
        granted: NONE,
        refused: NONE,
      }),
    ),
    forgetLeader: assign(({ context }) => ({ election: { ...context.election, leaderId: null } })),
    awaitLeader: assign({ hasHeardLeader: false }),
    hearLeader: assign({ hasHeardLeader: true }),
    changeVoters: assign((_, { voters }: { voters: VoterSet }) => ({ voters })),
    noteDivergence: assign((_, { end }: { end: Offset }) => ({ divergence: end })),
    noteSnapshot: assign((_, { id }: { id: SnapshotId }) => ({ snapshotId: id })),
    recordFailure: assign((_, { reason }: { reason: string }) => ({ failure: reason })),

    // Effects
    sendPreVoteRequests: effect<Peers>('sendPreVoteRequests'),
    sendVoteRequests: effect<Peers>('sendVoteRequests'),
    /** Appends the record that opens the epoch. `epochStart.committed` reports its commit. */
    appendLeaderChange: effect<{ epoch: LeaderEpoch; granted: readonly NodeId[] }>(
      'appendLeaderChange',
    ),
    startLeading: effect<{ epoch: LeaderEpoch }>('startLeading'),
    /** Rejects the proposals that are still waiting. */
    stopLeading: effect<{ epoch: LeaderEpoch }>('stopLeading'),
    /** Fetches from the leader. If the leader is unknown, asks all members in turn for it. */
    startFetching: effect<LeaderAndEpoch>('startFetching'),
    stopFetching: effect<{ epoch: LeaderEpoch }>('stopFetching'),
    sendEndQuorumEpoch: effect<Peers>('sendEndQuorumEpoch'),
  },
  actors: {
    /** Writes are made in the order of the calls. */
    persistElection: fromPromise<void, ElectionState>(unprovided('persistElection')),
    /** Applies the committed part of the log to the tree. */
    replayCommitted: fromPromise<void, { epoch: LeaderEpoch }>(unprovided('replayCommitted')),
    /** Truncates the log to the part that matches the leader's. */
    truncateLog: fromPromise<void, { epoch: LeaderEpoch; end: Offset }>(unprovided('truncateLog')),
    /** Also resolves if the leader does not send the whole snapshot. The member then fetches again. */
    installSnapshot: fromPromise<void, LeaderAndEpoch & { id: SnapshotId }>(
      unprovided('installSnapshot'),
    ),
  },
});

function ownCandidacy({ election, nodeId, directoryId }: MemberContext): ElectionState {
  return {
    epoch: leaderEpoch(election.epoch + 1),
    leaderId: null,
    votedId: nodeId,
    votedDirectoryId: directoryId,
  };
}

/** A vote is valid for one epoch. In a newer epoch the member has not voted yet. */
function adopted(
  election: ElectionState,
  epoch: LeaderEpoch,
  leaderId: NodeId | null,
): ElectionState {
  if (epoch === election.epoch) return { ...election, leaderId };
  return { epoch, leaderId, votedId: null, votedDirectoryId: null };
}

const withNode = (nodes: readonly NodeId[], node: NodeId): readonly NodeId[] =>
  nodes.includes(node) ? nodes : [...nodes, node];
