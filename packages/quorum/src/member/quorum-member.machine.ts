/**
 * The state machine for a member's role in the metadata quorum, such as leader or follower. The quorum replicates the
 * log of the cluster's metadata. The state machine implements Raft with pre-vote, and has the same roles as KRaft
 * (KIP-595, KIP-853, KIP-996).
 *
 * Voters are the members that elect the leader, and observers only copy the log. An epoch is Raft's term, and has at
 * most one leader. In a pre-vote, a voter asks whether it would be elected, without beginning a new epoch.
 *
 * Invariants:
 *
 * - A member writes its vote to the disk before it sends the vote, or counts it for its own election.
 * - A new epoch is written to the disk before the member acts in that epoch.
 * - The epoch never decreases, and each candidacy begins a new epoch.
 * - The log is truncated or replaced only in the states `truncating` and `installingSnapshot`.
 * - A disk failure stops the member, because a member that cannot store its votes must not vote.
 */
import { candidate, prospective, unattached } from './quorum-member.electing.ts';
import type { MemberRole } from './quorum-member.events.ts';
import { follower, observer } from './quorum-member.following.ts';
import { leader, resigned, retired } from './quorum-member.leading.ts';
import { failed } from './quorum-member.shared.ts';
import { member, NONE } from './quorum-member.setup.ts';

/**
 * Contains the transitions that are valid in every role, and the state `joining`, which selects the role. The states of
 * each role are in separate files.
 *
 * The state machine handles only roles. Proposals, records, flushes and the high watermark are handled elsewhere. The
 * tag `acceptsProposals` marks the state in which the leader accepts proposals.
 *
 * A single voter goes through the same states. Its own vote is the majority, so it does not wait for other votes.
 */
export const quorumMemberMachine = member.createMachine({
  id: 'quorumMember',
  context: ({ input }) => ({
    ...input,
    granted: NONE,
    refused: NONE,
    isNewcomer: true,
    hasHeardLeader: false,
    divergence: null,
    snapshotId: null,
    failure: null,
  }),
  initial: 'joining',
  on: {
    'vote.requested': {
      guard: {
        type: 'isFreeToVote',
        params: ({ event }) => ({ epoch: event.epoch, candidate: event.candidate }),
      },
      target: '.persistingEpoch',
      actions: {
        type: 'castVote',
        params: ({ event }) => ({ epoch: event.epoch, candidate: event.candidate }),
      },
    },
    'epoch.observed': {
      guard: { type: 'isNewerEpoch', params: ({ event }) => ({ epoch: event.epoch }) },
      target: '.persistingEpoch',
      actions: {
        type: 'adoptEpoch',
        params: ({ event }) => ({ epoch: event.epoch, leaderId: null }),
      },
    },
    'leader.discovered': {
      guard: {
        type: 'isNewLeader',
        params: ({ event }) => ({ epoch: event.epoch, leaderId: event.leaderId }),
      },
      target: '.persistingEpoch',
      actions: {
        type: 'adoptEpoch',
        params: ({ event }) => ({ epoch: event.epoch, leaderId: event.leaderId }),
      },
    },
    'voters.changed': {
      actions: { type: 'changeVoters', params: ({ event }) => ({ voters: event.voters }) },
    },
    'log.failed': {
      target: '.failed',
      actions: { type: 'recordFailure', params: ({ event }) => ({ reason: event.reason }) },
    },
    'shutdown.requested': '.closed',
  },
  states: {
    /**
     * The member selects its role and leaves this state at once. A voter that knows a leader becomes a follower. A
     * voter that knows no leader looks for one in the state `unattached`. If it is the only voter, it skips that search
     * and starts an election. A member that is not a voter becomes an observer.
     */
    joining: {
      always: [
        { guard: 'isVoterUnderLeader', target: 'follower' },
        // There is no other voter to wait for.
        { guard: 'isOnlyVoter', target: 'prospective' },
        { guard: 'isVoter', target: 'unattached' },
        { target: 'observer' },
      ],
    },
    unattached,
    prospective,
    candidate,
    leader,
    follower,
    observer,
    /**
     * The member has learned of a newer epoch or a new leader, or has decided to vote for a candidate. It writes this
     * change to the disk before it acts or answers, so that a crash cannot make it forget the epoch or vote twice.
     */
    persistingEpoch: {
      invoke: {
        src: 'persistElection',
        input: ({ context }) => context.election,
        onDone: 'joining',
        onError: failed,
      },
    },
    resigned,
    retired,
    /** The member was shut down while it was not the leader. It no longer votes or fetches. */
    closed: { type: 'final' },
    /**
     * The member has stopped because it could not write to its disk or process its log. A member that cannot store its
     * votes must not vote.
     */
    failed: { type: 'final' },
  },
});

/** Public names of the states. A member that is storing a new epoch has no leader yet. */
const ROLES: Readonly<Record<string, MemberRole>> = {
  joining: 'unattached',
  unattached: 'unattached',
  persistingEpoch: 'unattached',
  prospective: 'prospective',
  candidate: 'candidate',
  leader: 'leader',
  follower: 'follower',
  observer: 'observer',
  resigned: 'resigned',
  retired: 'resigned',
  closed: 'closed',
  failed: 'failed',
};

export const roleOf = (state: { readonly value: string | object }): MemberRole =>
  ROLES[typeof state.value === 'string' ? state.value : Object.keys(state.value)[0]!]!;
