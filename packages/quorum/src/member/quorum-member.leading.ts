/**
 * The part of a quorum member's state machine (quorum-member.machine.ts) that covers being the leader and stepping
 * down.
 */
import { epochOf, failed, isOfThisEpoch, endEpoch } from './quorum-member.shared.ts';
import { member } from './quorum-member.setup.ts';

/**
 * The member has won the election, announces its epoch to the other voters and serves Fetch requests. It resigns on
 * request, when it is removed from the voters, or when a majority of the voters is no longer in contact with it.
 */
export const leader = member.createStateConfig({
  entry: [
    'takeLeadership',
    {
      type: 'appendLeaderChange',
      params: ({ context }) => ({ epoch: context.election.epoch, granted: context.granted }),
    },
  ],
  exit: { type: 'stopLeading', params: ({ context }) => epochOf(context) },
  initial: 'committingEpochStart',
  on: {
    'shutdown.requested': 'retired',
    'resignation.requested': 'resigned',
    'majority.lost': { guard: isOfThisEpoch, target: 'resigned' },
  },
  states: {
    /**
     * The new leader has appended a LeaderChange record, which opens its epoch, and waits until a majority of the
     * voters has stored that record. Only then does the leader know that all records of earlier epochs in its log are
     * committed.
     */
    committingEpochStart: {
      on: { 'epochStart.committed': { guard: isOfThisEpoch, target: 'replaying' } },
    },
    /**
     * The leader applies the committed records to its metadata in memory. It accepts no proposed changes yet,
     * because it must check them against up-to-date metadata.
     */
    replaying: {
      invoke: {
        src: 'replayCommitted',
        input: ({ context }) => epochOf(context),
        onDone: 'active',
        onError: failed,
      },
    },
    /**
     * The leader accepts proposed changes and appends them to the log. A change takes effect when a majority of the
     * voters has stored it.
     */
    active: {
      tags: ['acceptsProposals', 'settled'],
      entry: { type: 'startLeading', params: ({ context }) => epochOf(context) },
    },
  },
});

/**
 * The member has given up the leadership, has told the other voters with EndQuorumEpoch, and must not lead in this
 * epoch again. It waits before it selects its next role, so that other voters become candidates first. The wait lasts
 * for a random time between one and two election timeouts, and ends early if the member learns of a newer epoch.
 */
export const resigned = member.createStateConfig({
  entry: ['forgetLeader', endEpoch],
  after: { electionTimeout: 'joining' },
});

/**
 * The member was shut down while it was the leader. It sends EndQuorumEpoch, so that the other voters elect a successor
 * without waiting for a timeout.
 */
export const retired = member.createStateConfig({ type: 'final', entry: endEpoch });
