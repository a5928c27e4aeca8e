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
    /**
     * The member sends Fetch requests to the leader and appends the returned records to its own log. When the member
     * asks for the records from some offset, the leader concludes that the member has stored all earlier records. The
     * member therefore flushes its log to the disk before each new fetch.
     */
    fetching: {
      entry: startFetching,
      exit: stopFetching,
      initial: 'waiting',
      states: {
        /**
         * The member waits for the leader's Fetch responses. If none arrives within the fetch timeout, the next step
         * depends on the member's role: a follower starts a pre-vote, whereas an observer looks for another leader.
         *
         * The first response restarts the timer. Later ones are checked when the timer fires.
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
    /**
     * The leader has reported that the member's log diverges from the leader's log. The member removes the diverging
     * records from the end of its log, and then fetches again.
     *
     * This state has no timeout: leaving it would not stop the work on the disk.
     */
    truncating: member.createStateConfig({
      invoke: {
        src: 'truncateLog',
        input: ({ context }) => ({ epoch: context.election.epoch, end: context.divergence! }),
        onDone: 'fetching',
        onError: failed,
      },
    }),
    /**
     * The leader's log no longer reaches back far enough for the member to catch up. The member downloads the leader's
     * snapshot of the metadata, replaces its own log with that snapshot, and then fetches again.
     *
     * This state has no timeout: leaving it would not stop the work on the disk.
     */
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

/**
 * The member is a voter that knows the leader and copies the leader's log. Its copy counts toward the majority that
 * commits a record. If the leader is silent or unreachable, the member starts a pre-vote. When the leader resigns, it
 * sends the voters a list of preferred successors. The follower that is first on that list starts a pre-vote at once.
 */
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

/**
 * The member copies the leader's log, but is not a voter. It takes no part in elections, and its copy does not count
 * toward committing a record.
 */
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
    /**
     * The observer knows no leader, and asks the other members in turn who leads. An observer that already knows the
     * leader leaves this state at once.
     */
    searching: {
      always: { guard: 'knowsLeader', target: 'following' },
      entry: startFetching,
      exit: stopFetching,
    },
    /**
     * The observer knows the leader and copies the leader's log. If the leader resigns, is silent or cannot be reached,
     * the observer looks for a leader again.
     */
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
