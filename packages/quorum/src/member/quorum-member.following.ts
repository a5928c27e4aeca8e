/**
 * The states of a quorum member that copies the leader's log. Such a member is a follower if it is a voter, and an
 * observer if it has no vote. When the leader is gone, a follower asks for pre-votes, and an observer looks for another
 * leader. quorum-member.machine.ts contains the whole state machine.
 */
import type { Offset } from '@odradek/protocol';
import type { SnapshotId } from '../tree/snapshot.ts';
import {
  failed,
  isOfThisEpoch,
  leaderOf,
  startFetching,
  stopFetching,
} from './quorum-member.shared.ts';
import { member } from './quorum-member.setup.ts';
import type { VoterSet } from './voters.ts';

/** The states that followers and observers have in common. `leaderIsSilent` is the transition on a fetch timeout. */
const fetchingStates = <const Lost>(leaderIsSilent: Lost) =>
  ({
    fetching: {
      entry: startFetching,
      exit: stopFetching,
      initial: 'waiting',
      states: {
        /**
         * Waits for responses of the leader. The first one restarts the timer. Later ones are checked when the timer
         * fires.
         */
        waiting: {
          on: {
            'fetch.succeeded': {
              guard: isOfThisEpoch,
              target: 'waiting',
              reenter: true,
              actions: 'hearLeader',
            },
          },
          after: {
            fetchTimeout: [
              { guard: 'hasAnsweredMeanwhile', target: 'waiting', reenter: true },
              leaderIsSilent,
            ],
          },
        },
      },
      on: {
        'divergence.found': {
          guard: isOfThisEpoch,
          target: 'truncating',
          actions: {
            type: 'noteDivergence',
            params: ({ event }: { event: { readonly end: Offset } }) => ({ end: event.end }),
          },
        },
        'snapshot.required': {
          guard: isOfThisEpoch,
          target: 'installingSnapshot',
          actions: {
            type: 'noteSnapshot',
            params: ({ event }: { event: { readonly id: SnapshotId } }) => ({ id: event.id }),
          },
        },
      },
    },
    // No timeouts in these two states: leaving them would not stop the work on the disk.
    truncating: member.createStateConfig({
      invoke: {
        src: 'truncateLog',
        input: ({ context }) => ({ epoch: context.election.epoch, end: context.divergence! }),
        onDone: 'fetching',
        onError: failed,
      },
    }),
    installingSnapshot: member.createStateConfig({
      invoke: {
        src: 'installSnapshot',
        input: ({ context }) => ({ ...leaderOf(context), id: context.snapshotId! }),
        onDone: 'fetching',
        onError: failed,
      },
    }),
  }) as const;

const changeVoters = {
  type: 'changeVoters',
  params: ({ event }: { event: { readonly voters: VoterSet } }) => ({ voters: event.voters }),
} as const;

export const follower = member.createStateConfig({
  tags: ['settled', 'follows'],
  entry: 'awaitLeader',
  initial: 'fetching',
  on: {
    'leader.left': [
      {
        guard: {
          type: 'isSuccessor',
          params: ({ event }) => ({ epoch: event.epoch, isSuccessor: event.isSuccessor }),
        },
        target: 'prospective',
        actions: 'forgetLeader',
      },
      { guard: isOfThisEpoch, target: 'joining', actions: 'forgetLeader' },
    ],
    'leader.lost': { guard: isOfThisEpoch, target: 'prospective' },
    'voters.changed': {
      guard: { type: 'isVoterNoMore', params: ({ event }) => ({ voters: event.voters }) },
      target: 'joining',
      actions: changeVoters,
    },
  },
  states: fetchingStates({ target: '#quorumMember.prospective' }),
});

const leaderIsGone = {
  guard: isOfThisEpoch,
  target: 'searching',
  actions: 'forgetLeader',
} as const;

/** Follows the log without a vote. */
export const observer = member.createStateConfig({
  tags: ['settled'],
  initial: 'searching',
  on: {
    'voters.changed': {
      guard: { type: 'becomesVoter', params: ({ event }) => ({ voters: event.voters }) },
      target: 'joining',
      actions: changeVoters,
    },
  },
  states: {
    searching: {
      always: { guard: 'knowsLeader', target: 'following' },
      entry: startFetching,
      exit: stopFetching,
    },
    following: {
      tags: ['follows'],
      entry: 'awaitLeader',
      initial: 'fetching',
      on: { 'leader.left': leaderIsGone, 'leader.lost': leaderIsGone },
      states: fetchingStates({
        target: '#quorumMember.observer.searching',
        actions: 'forgetLeader',
      }),
    },
  },
});
