/**
 * The part of a quorum member's state machine (quorum-member.machine.ts) that covers being the leader and stepping
 * down.
 */
import { epochOf, failed, isOfThisEpoch, endEpoch } from './quorum-member.shared.ts';
import { member } from './quorum-member.setup.ts';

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
    committingEpochStart: {
      on: { 'epochStart.committed': { guard: isOfThisEpoch, target: 'replaying' } },
    },
    replaying: {
      invoke: {
        src: 'replayCommitted',
        input: ({ context }) => epochOf(context),
        onDone: 'active',
        onError: failed,
      },
    },
    active: {
      tags: ['acceptsProposals', 'settled'],
      entry: { type: 'startLeading', params: ({ context }) => epochOf(context) },
    },
  },
});

/**
 * The member has led in this epoch and must not lead in it again. It waits, so that the others become candidates first.
 */
export const resigned = member.createStateConfig({
  entry: ['forgetLeader', endEpoch],
  after: { electionTimeout: 'joining' },
});

/** The member has led and shuts down. */
export const retired = member.createStateConfig({ type: 'final', entry: endEpoch });
