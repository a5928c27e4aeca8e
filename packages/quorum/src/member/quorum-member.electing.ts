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

/** Asks the other members for a leader and waits. */
export const unattached = member.createStateConfig({
  entry: startFetching,
  exit: stopFetching,
  // Only a member that has just started reacts to this event. Later, the leader may be missing because of an election.
  on: { 'leader.missing': { guard: 'isNewcomer', target: 'prospective' } },
  after: { electionTimeout: 'prospective' },
});

/** Asks for pre-votes, so that it does not disturb the others with a new epoch if it would not be elected. */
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

export const candidate = member.createStateConfig({
  entry: 'startElection',
  initial: 'persistingVote',
  states: {
    // No timeout here: leaving this state would not stop the write, and the member must not vote again before the write
    // has ended.
    persistingVote: {
      invoke: {
        src: 'persistElection',
        input: ({ context }) => context.election,
        onDone: 'collectingVotes',
        onError: failed,
      },
    },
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
     * The member has lost the election: another candidate has won and will announce it, or two candidates have split
     * the votes. In the second case the random back-off decides which of them asks first.
     */
    backingOff: { after: { electionBackoff: '#quorumMember.prospective' } },
  },
});
