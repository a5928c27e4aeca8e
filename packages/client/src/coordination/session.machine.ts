/**
 * Contains the state machine of a client's session in the coordination tree, Odradek's equivalent of ZooKeeper's tree
 * of nodes. As in ZooKeeper, the locks that a client holds belong to its session. The client renews the session
 * regularly, and each renewal begins a lease: a period during which the client may rely on its locks.
 */
import { assign, fromPromise } from 'xstate';
import { setup } from '../machine.ts';

/**
 * The time during which the client may rely on its session. A lease begins when the client sends a successful renewal,
 * and lasts for the session timeout.
 *
 * The cluster counts the same timeout from the moment when the renewal arrives, which is later. So the client stops
 * using a lock before another client can get the lock. This requires clocks that run at the same speed.
 */
export interface Lease {
  readonly sessionId: number;
  /** As granted by the cluster. */
  readonly timeoutMs: number;
  /** By the monotonic clock. */
  readonly endsAtMs: number;
}

export interface SessionContext {
  readonly lease: Lease | undefined;
  /** Why the last attempt failed or the session ended. Undefined while the session is connected. */
  readonly reason: string | undefined;
}

export type SessionEvent =
  | { readonly type: 'session.wanted' }
  | { readonly type: 'close.requested' };

const reasonOf = ({ event }: { readonly event: { readonly error: unknown } }) => ({
  reason: event.error instanceof Error ? event.error.message : String(event.error),
});
const leaseIn = ({ event }: { readonly event: { readonly output: Lease } }) => ({
  lease: event.output,
});

export const sessionMachine = setup({
  types: { context: {} as SessionContext, events: {} as SessionEvent },
  delays: {
    /** Provided by `Session`: the time until the lease ends. */
    leaseEnd: 0,
    /** Allows three attempts before the lease ends. */
    renewalInterval: ({ context }) => (context.lease?.timeoutMs ?? 0) / 3,
    /** Provided by `Session`. */
    retryPause: 0,
  },
  guards: {
    /** The quorum's leader reports that the session has ended. */
    isOver: (_, { error }: { readonly error: unknown }) =>
      error instanceof Error && error.name === 'SessionLost',
  },
  actions: {
    takeLease: assign({
      lease: (_, { lease }: { readonly lease: Lease }) => lease,
      reason: undefined,
    }),
    noteReason: assign({ reason: (_, { reason }: { readonly reason: string }) => reason }),
    noteSilence: assign({ reason: 'no broker has answered during the whole session timeout' }),
  },
  actors: {
    openSession: fromPromise<Lease>(() => Promise.reject(new Error('not provided'))),
    /** Rejects with SessionLost if the session has ended. */
    renewSession: fromPromise<Lease, Lease | undefined>(() =>
      Promise.reject(new Error('not provided')),
    ),
    /** Never rejects: if the request fails, the session ends by its timeout. */
    closeSession: fromPromise<void, Lease | undefined>(() =>
      Promise.reject(new Error('not provided')),
    ),
  },
}).createMachine({
  id: 'session',
  context: { lease: undefined, reason: undefined },
  initial: 'none',
  on: { 'close.requested': '.closed' },
  states: {
    none: { on: { 'session.wanted': 'opening' } },
    opening: {
      invoke: {
        src: 'openSession',
        onDone: { target: 'open', actions: { type: 'takeLease', params: leaseIn } },
        onError: { target: 'refused', actions: { type: 'noteReason', params: reasonOf } },
      },
    },
    /** No session could be opened. The next request for a session tries again. */
    refused: { on: { 'session.wanted': 'opening' } },
    /**
     * The session is connected while `reason` is undefined. Otherwise it may have ended, so the owner should not rely
     * on it.
     */
    open: {
      initial: 'resting',
      after: { leaseEnd: { target: 'lost', actions: 'noteSilence' } },
      on: { 'close.requested': 'closing' },
      states: {
        resting: { after: { renewalInterval: 'renewing' } },
        renewing: {
          invoke: {
            src: 'renewSession',
            input: ({ context }) => context.lease,
            onDone: {
              // The state is entered again, because the lease has a new end.
              target: '#session.open',
              reenter: true,
              actions: { type: 'takeLease', params: leaseIn },
            },
            onError: [
              {
                guard: { type: 'isOver', params: ({ event }) => ({ error: event.error }) },
                target: '#session.lost',
                actions: { type: 'noteReason', params: reasonOf },
              },
              { target: 'pausing', actions: { type: 'noteReason', params: reasonOf } },
            ],
          },
        },
        pausing: { after: { retryPause: 'renewing' } },
      },
    },
    /** The nodes and locks of the session are deleted or will be. Another session can be opened. */
    lost: { on: { 'session.wanted': 'opening' } },
    closing: {
      invoke: {
        src: 'closeSession',
        input: ({ context }) => context.lease,
        onDone: 'closed',
        onError: 'closed',
      },
      on: { 'close.requested': {} },
    },
    closed: { type: 'final' },
  },
});
