/**
 * Defines the states of a voter in the metadata quorum while the voter knows no leader. The voter first looks for a
 * leader. If it finds none, it asks the other voters whether they would vote for it (a pre-vote). If a majority agrees,
 * the voter becomes a candidate. quorum-member.machine.ts contains the whole state machine.
 */
import {
  failed,
  isOfThisEpoch,
  peersOf,
  recordGrant,
  recordRefusal,
  startFetching,
  stopFetching,
} from './quorum-member.shared.ts';
import { member } from './quorum-member.setup.ts';

/**
 * The member is a voter that knows no leader, and asks the other members who leads. If it finds no leader within the
 * election timeout, it starts a pre-vote. A member that has just started waits only for a short random time if the
 * answers show that a majority of the voters knows no leader. The member counts itself toward that majority.
 */
export const unattached = member.createStateConfig({
  entry: startFetching,
  exit: stopFetching,
  // Only a member that has just started reacts to this event. Later, the leader may be missing because of an election.
  on: { 'leader.missing': { guard: 'isNewcomer', target: 'prospective' } },
  after: { electionTimeout: 'prospective' },
});

/**
 * The member asks the other voters for pre-votes, and becomes a candidate if a majority agrees. A pre-vote begins no
 * new epoch, so a voter that cannot win an election does not disturb the quorum. If the pre-vote fails or times out,
 * the member goes back to following or looking for a leader.
 */
export const prospective = member.createStateConfig({
  entry: [
    'standForPreVote',
    { type: 'sendPreVoteRequests', params: ({ context }) => peersOf(context) },
  ],
  always: [
    { guard: 'holdsMajority', target: 'candidate' },
    { guard: 'isOutvoted', target: 'joining' },
  ],
  on: {
    'preVote.granted': { guard: isOfThisEpoch, actions: recordGrant },
    'preVote.refused': { guard: isOfThisEpoch, actions: recordRefusal },
    'leader.left': { guard: isOfThisEpoch, actions: 'forgetLeader' },
  },
  after: { electionTimeout: 'joining' },
});

/**
 * The member has won the pre-vote. It begins a new epoch, votes for itself and tries to become the leader of that
 * epoch.
 */
export const candidate = member.createStateConfig({
  entry: 'startElection',
  initial: 'persistingVote',
  states: {
    /**
     * The candidate writes the new epoch and its own vote to the disk before it asks for votes. So it cannot vote for
     * another candidate in the same epoch after a crash.
     *
     * This state has no timeout: leaving it would not stop the write, and the member must not vote again before the
     * write has ended.
     */
    persistingVote: {
      invoke: {
        src: 'persistElection',
        input: ({ context }) => context.election,
        onDone: 'collectingVotes',
        onError: failed,
      },
    },
    /**
     * The candidate has sent Vote requests to the other voters and waits for a majority. If the election is still
     * undecided after the election timeout, the member starts another pre-vote.
     */
    collectingVotes: {
      entry: { type: 'sendVoteRequests', params: ({ context }) => peersOf(context) },
      always: [
        { guard: 'holdsMajority', target: '#quorumMember.leader' },
        { guard: 'isOutvoted', target: 'backingOff' },
      ],
      on: {
        'vote.granted': { guard: isOfThisEpoch, actions: recordGrant },
        'vote.refused': { guard: isOfThisEpoch, actions: recordRefusal },
        // A missing response counts as a refusal, so that the candidate notices when it cannot win any more.
        'vote.unanswered': { guard: isOfThisEpoch, actions: recordRefusal },
      },
      after: { electionTimeout: '#quorumMember.prospective' },
    },
    /**
     * So many voters have refused their vote or failed to answer that the candidate can no longer win. The votes may be
     * split, voters may be unreachable, or another candidate may have won and will announce it. The member waits for a
     * random time before its next pre-vote, so that competing candidates do not try again at the same moment.
     */
    backingOff: { after: { electionBackoff: '#quorumMember.prospective' } },
  },
});
