/**
 * The state machine of a client's session in the coordination tree, Odradek's equivalent of ZooKeeper's tree of nodes.
 * As in ZooKeeper, a client's locks and ephemeral nodes belong to its session and end with it.
 *
 * The client renews the session regularly. A lease of one session timeout begins when the session opens, and again with
 * each successful renewal. The client may rely on its locks as long as the lease lasts and no renewal fails. After a
 * failed renewal, the client cannot tell whether the session still exists, so it should not rely on the locks until a
 * later renewal succeeds.
 */
import { assign, fromPromise } from 'xstate';
import { messageOf } from '@odradek/ports/errors';
import { setup } from '../machines/machine.ts';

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
  reason: messageOf(event.error),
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
    /**
     * The client has no session yet. It opens one when a lock or an ephemeral node needs it, or when the application
     * calls `connect`.
     */
    none: { on: { 'session.wanted': 'opening' } },
    /**
     * The client asks the cluster for a new session, and retries after retriable errors. Calls that need the session
     * wait for the result.
     */
    opening: {
      invoke: {
        src: 'openSession',
        onDone: { target: 'open', actions: { type: 'takeLease', params: leaseIn } },
        onError: { target: 'refused', actions: { type: 'noteReason', params: reasonOf } },
      },
    },
    /**
     * No session could be opened, because of a fatal error or because the time for retries ran out. The next call that
     * needs a session tries again.
     */
    refused: { on: { 'session.wanted': 'opening' } },
    /**
     * The client has a session whose lease has not ended, and renews the session regularly. If a renewal fails, the
     * client cannot tell whether the session still exists in the cluster. The application should then not rely on its
     * locks until a later renewal succeeds.
     *
     * `Session` reports the status `connected` while `reason` is undefined, and `suspended` otherwise.
     */
    open: {
      initial: 'resting',
      after: { leaseEnd: { target: 'lost', actions: 'noteSilence' } },
      on: { 'close.requested': 'closing' },
      states: {
        /**
         * A lease has just begun. The client waits for a third of the session timeout before it renews the session,
         * which leaves time for retries before the lease ends.
         */
        resting: { after: { renewalInterval: 'renewing' } },
        /** The client sends a renewal and waits for the response. A successful renewal begins a new lease. */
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
        /**
         * The last renewal has failed, and the client does not know whether the session still exists. The client backs
         * off briefly and then tries again, as long as the lease lasts.
         */
        pausing: { after: { retryPause: 'renewing' } },
      },
    },
    /**
     * The cluster has reported the end of the session, or the lease has ended without a successful renewal. The
     * session's ephemeral nodes and locks are deleted or will be. The next call that needs a session opens a new one.
     */
    lost: { on: { 'session.wanted': 'opening' } },
    /**
     * The client asks the cluster to end the session, which releases the session's locks and deletes its ephemeral
     * nodes. If the request does not succeed before the lease ends, the session ends by its timeout.
     */
    closing: {
      invoke: {
        src: 'closeSession',
        input: ({ context }) => context.lease,
        onDone: 'closed',
        onError: 'closed',
      },
      on: { 'close.requested': {} },
    },
    /**
     * The application has called `close`, either on the object that `bus.coordination()` returned or on the whole
     * client. The client renews no session and cannot open another one.
     */
    closed: { type: 'final' },
  },
});
