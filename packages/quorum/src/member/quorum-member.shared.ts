/**
 * A member of the metadata quorum is a state machine with separate states for each role, such as leader or follower.
 * This file contains the guards, actions and transitions that are used by more than one role.
 */
import type { LeaderEpoch, NodeId } from '@odradek/protocol';
import { asError } from '../errors.ts';
import type { MemberContext } from './quorum-member.events.ts';
import type { LeaderAndEpoch, Peers } from './quorum-member.setup.ts';
import type { Voter } from './voters.ts';

type Of<Event> = { readonly event: Event };
type In = { readonly context: MemberContext };

/** Ignores events of another epoch. */
export const isOfThisEpoch = {
  type: 'isCurrentEpoch',
  params: ({ event }: Of<{ readonly epoch: LeaderEpoch }>) => ({ epoch: event.epoch }),
} as const;

export const recordGrant = {
  type: 'recordGrant',
  params: ({ event }: Of<{ readonly from: NodeId }>) => ({ from: event.from }),
} as const;

export const recordRefusal = {
  type: 'recordRefusal',
  params: ({ event }: Of<{ readonly from: NodeId }>) => ({ from: event.from }),
} as const;

/** The disk has failed. The member stops: it must not vote if it cannot store its votes. */
export const failed = {
  target: '#quorumMember.failed',
  actions: {
    type: 'recordFailure',
    params: ({ event }: Of<{ readonly error: unknown }>) => ({
      reason: asError(event.error).message,
    }),
  },
} as const;

export const startFetching = {
  type: 'startFetching',
  params: ({ context }: In) => leaderOf(context),
} as const;

export const stopFetching = {
  type: 'stopFetching',
  params: ({ context }: In) => epochOf(context),
} as const;

export const endEpoch = {
  type: 'sendEndQuorumEpoch',
  params: ({ context }: In) => peersOf(context),
} as const;

export const epochOf = ({ election }: MemberContext): { readonly epoch: LeaderEpoch } => ({
  epoch: election.epoch,
});

export const peersOf = ({ election, voters, nodeId }: MemberContext): Peers => ({
  epoch: election.epoch,
  peers: voters.filter((voter: Voter) => voter.id !== nodeId),
});

export const leaderOf = ({ election }: MemberContext): LeaderAndEpoch => ({
  epoch: election.epoch,
  leaderId: election.leaderId,
});
