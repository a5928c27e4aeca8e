/**
 * The state machine that sends a group member's heartbeats to the group coordinator at regular intervals. The
 * heartbeats continue while the application processes records, so a slow application stays in its group.
 *
 * A running instance of a state machine is called an actor. The heartbeat actor is started by its parent, the state
 * machine that manages the group membership. The actor tells its parent about rebalances and about errors that a retry
 * cannot solve.
 */
import { assign, fromPromise, sendParent } from 'xstate';
import { setup } from '../machines/machine.ts';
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
    /**
     * The actor waits for the heartbeat interval to pass. If the member has something to report, such as a changed
     * subscription in a KIP-848 group, the actor sends the next heartbeat at once.
     */
    waiting: {
      after: { heartbeatInterval: 'beating' },
      on: { 'heartbeat.requested': 'beating' },
    },
    /**
     * The actor sends a heartbeat and waits for the coordinator's response. If the response announces a rebalance, the
     * actor tells its parent and goes on sending heartbeats.
     */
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
    /**
     * The last heartbeat failed with a retriable error, for example because the coordinator has moved or cannot be
     * reached. The actor backs off before it tries again. The backoff grows with each failure, up to a limit.
     *
     * The limit is `intervalMs` of the input.
     */
    pausing: { after: { retryPause: 'beating' } },
    /**
     * A heartbeat has failed with a fatal error, or the coordinator no longer accepts the member. The coordinator
     * rejects a member that was removed from the group, or whose generation id or member epoch is out of date. The
     * actor has reported the error to its parent and sends no more heartbeats.
     */
    refused: { type: 'final' },
  },
});
