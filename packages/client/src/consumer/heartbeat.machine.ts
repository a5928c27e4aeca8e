/**
 * A state machine that sends a group member's heartbeats to the coordinator at fixed intervals. The heartbeats continue
 * while the application processes records, so a slow application stays in its group. The machine reports errors to its
 * parent, the state machine that manages the group membership.
 */
import { assign, fromPromise, sendParent } from 'xstate';
import { setup } from '../machine.ts';
import type { FailureKind } from './membership-failure.ts';

export interface HeartbeatInput {
  readonly intervalMs: number;
  readonly retryMs: number;
}

/** Why the coordinator rejects the member, or cannot be reached. */
export interface Refusal {
  readonly kind: FailureKind;
  readonly error: unknown;
}

export interface HeartbeatRefused extends Refusal {
  readonly type: 'heartbeat.refused';
}

/** The member has something to report: do not wait for the end of the interval. */
export interface HeartbeatRequested {
  readonly type: 'heartbeat.requested';
}

export const heartbeatMachine = setup({
  types: {
    context: {} as HeartbeatInput & { readonly failures: number },
    events: {} as HeartbeatRequested,
    input: {} as HeartbeatInput,
  },
  delays: {
    heartbeatInterval: ({ context }) => context.intervalMs,
    retryPause: ({ context }) => Math.min(context.intervalMs, context.retryMs * context.failures),
  },
  guards: {
    mayTryAgain: (_, { refusal }: { refusal: Refusal }) =>
      refusal.kind === 'transient' || refusal.kind === 'coordinatorMoved',
    isRebalance: (_, { refusal }: { refusal: Refusal }) => refusal.kind === 'rejoin',
  },
  actions: {
    countFailure: assign({ failures: ({ context }) => context.failures + 1 }),
    clearFailures: assign({ failures: 0 }),
    tellParent: sendParent((_, { refusal }: { refusal: Refusal }) => ({
      type: 'heartbeat.refused' as const,
      ...refusal,
    })),
  },
  actors: {
    /** Rejects with a `Refusal`. */
    sendHeartbeat: fromPromise<void>(() => Promise.reject(new Error('not provided'))),
  },
}).createMachine({
  id: 'heartbeat',
  context: ({ input }) => ({ ...input, failures: 0 }),
  initial: 'waiting',
  states: {
    waiting: {
      after: { heartbeatInterval: 'beating' },
      on: { 'heartbeat.requested': 'beating' },
    },
    beating: {
      invoke: {
        src: 'sendHeartbeat',
        onDone: { target: 'waiting', actions: 'clearFailures' },
        // If the coordinator cannot be reached or has moved, the heartbeat is retried. Other errors go to the parent
        // and end the heartbeats, unless the error only announces a rebalance.
        onError: [
          {
            guard: {
              type: 'mayTryAgain',
              params: ({ event }) => ({ refusal: event.error as Refusal }),
            },
            target: 'pausing',
            actions: 'countFailure',
          },
          // The member may have to process records before it can join the rebalance, and needs heartbeats until then.
          {
            guard: {
              type: 'isRebalance',
              params: ({ event }) => ({ refusal: event.error as Refusal }),
            },
            target: 'waiting',
            actions: {
              type: 'tellParent',
              params: ({ event }) => ({ refusal: event.error as Refusal }),
            },
          },
          {
            target: 'refused',
            actions: {
              type: 'tellParent',
              params: ({ event }) => ({ refusal: event.error as Refusal }),
            },
          },
        ],
      },
    },
    pausing: { after: { retryPause: 'beating' } },
    refused: { type: 'final' },
  },
});
