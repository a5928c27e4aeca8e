/**
 * How a room server follows one partition of its app's topics. It loads the partition's store, checks that the store
 * fits the log, and then applies each committed record to it. After a failure of the store it goes back to what the store
 * has last written. A store that is damaged, or does not fit the log, is cleared and built again from the log.
 *
 * Each partition has an actor of its own, so none waits for another. Records do not pass through the state machine:
 * the task `follow` applies them in plain code (log-follower.ts).
 */
import { assign, fromPromise, not, setup, stateIn } from 'xstate';

export type FollowEvent =
  /** A task begins to load or to clear the store. Earlier failures no longer count. */
  | { readonly type: 'store.renewed' }
  /** What the store has written is sound, but what it has in memory is not. */
  | { readonly type: 'store.failed' }
  | { readonly type: 'store.rejected'; readonly cause: string }
  | { readonly type: 'end.reached' }
  | { readonly type: 'end.lost' }
  | { readonly type: 'fetch.succeeded' }
  | { readonly type: 'writes.held' | 'writes.released'; readonly reason: string }
  | { readonly type: 'expiry.due' };

export interface FollowContext {
  /** How many tasks have failed since the last fetch that succeeded. */
  readonly failures: number;
  /** Why the store was last rejected. */
  readonly cause: string;
  /** The reasons for which the server's writes wait. */
  readonly holds: readonly string[];
}

const notProvided = (): Promise<never> => Promise.reject(new Error('not provided'));

const follower = setup({
  types: {
    context: {} as FollowContext,
    events: {} as FollowEvent,
    tags: {} as 'sound' | 'servesReads' | 'holdsWrites' | 'expiring',
  },
  guards: {
    isClosed: () => false,
    isUnloaded: stateIn({ running: { store: 'unloaded' } }),
    isUnusable: stateIn({ running: { store: 'unusable' } }),
    isUnsound: not(stateIn({ running: { store: 'sound' } })),
    hasHolds: ({ context }) => context.holds.length > 0,
    hasNoHolds: ({ context }) => context.holds.length === 0,
  },
  actions: {
    reportFailure: (_, _failure: { error: unknown }) => {},
    countFailure: assign({ failures: ({ context }) => context.failures + 1 }),
    clearFailures: assign({ failures: 0 }),
    noteCause: assign({ cause: (_, { cause }: { cause: string }) => cause }),
    addHold: assign({
      holds: ({ context }, { reason }: { reason: string }) => [...context.holds, reason],
    }),
    removeHold: assign({
      holds: ({ context }, { reason }: { reason: string }) =>
        context.holds.filter((hold) => hold !== reason),
    }),
  },
  actors: {
    load: fromPromise<void>(notProvided),
    clear: fromPromise<void, { cause: string }>(notProvided),
    check: fromPromise<void>(notProvided),
    follow: fromPromise<void>(notProvided),
    pause: fromPromise<void, { failures: number }>(notProvided),
    expire: fromPromise<void>(notProvided),
  },
});

const afterFailure = {
  target: 'pausing',
  actions: [
    'countFailure',
    { type: 'reportFailure', params: ({ event }: { event: { error: unknown } }) => event },
  ],
} as const;

export const followedPartitionMachine = follower.createMachine({
  id: 'followedPartition',
  context: { failures: 0, cause: '', holds: [] },
  initial: 'running',
  states: {
    /** The server follows the partition. The four parts of this state are active at the same time. */
    running: {
      type: 'parallel',
      states: {
        /** What the store is good for. Readers can find damage at any time, so this changes while a task runs. */
        store: {
          initial: 'unloaded',
          on: { 'store.renewed': '.sound' },
          states: {
            /**
             * The store has not been opened yet, or an error such as a lack of file descriptors has left a change half
             * made. Its files are kept, because they remember writes whose records have left the log.
             */
            unloaded: {
              on: {
                'store.rejected': {
                  target: 'unusable',
                  actions: { type: 'noteCause', params: ({ event }) => event },
                },
              },
            },
            /** Nothing is known against the store. */
            sound: {
              tags: 'sound',
              initial: 'behind',
              on: {
                'store.failed': 'unloaded',
                'store.rejected': {
                  target: 'unusable',
                  actions: { type: 'noteCause', params: ({ event }) => event },
                },
              },
              states: {
                /** The store has not reached the end of the log. Reads and writes of the partition's rooms wait. */
                behind: { on: { 'end.reached': 'caughtUp' } },
                /** The store has reached the end of the log, and answers reads. */
                caughtUp: { tags: 'servesReads', on: { 'end.lost': 'behind' } },
              },
            },
            /** The store is damaged, its files were removed, or it belongs to another log. It has to be built again. */
            unusable: {},
          },
        },
        /** What the server is doing. A task always runs to its end before the next one begins. */
        work: {
          initial: 'choosing',
          on: { 'fetch.succeeded': { actions: 'clearFailures' } },
          states: {
            /** The server picks the task that the store needs, and leaves this state at once. */
            choosing: {
              always: [
                { guard: 'isClosed', target: '#followedPartition.stopped' },
                { guard: 'isUnloaded', target: 'loading' },
                { guard: 'isUnusable', target: 'clearing' },
                { target: 'checking' },
              ],
            },
            /** The store goes back to its last checkpoint. The first time, this opens its file, and may convert it. */
            loading: { invoke: { src: 'load', onDone: 'choosing', onError: afterFailure } },
            /** The store is emptied, so that the log is read from its start. */
            clearing: {
              invoke: {
                src: 'clear',
                input: ({ context }) => ({ cause: context.cause }),
                onDone: 'choosing',
                onError: afterFailure,
              },
            },
            /**
             * The server asks the cluster whether the log is still the one from which the store was built, and rejects
             * the store otherwise. An empty store imports the index of an earlier version, if there is one.
             */
            checking: {
              invoke: {
                src: 'check',
                onDone: [{ guard: 'isUnsound', target: 'choosing' }, { target: 'following' }],
                onError: afterFailure,
              },
            },
            /**
             * The server fetches records and applies them. The task ends when the store is no longer sound, when the
             * connection to the leader has changed, or when the last check is 30 seconds old.
             */
            following: {
              invoke: {
                src: 'follow',
                onDone: [{ guard: 'isUnsound', target: 'pausing' }, { target: 'choosing' }],
                onError: afterFailure,
              },
            },
            /** A task or the store has failed. The pause grows with each failure, up to two seconds. */
            pausing: {
              invoke: {
                src: 'pause',
                input: ({ context }) => ({ failures: context.failures }),
                onDone: 'choosing',
                onError: 'choosing',
              },
            },
          },
        },
        /** Whether the server appends to the partition once the store has caught up. */
        writes: {
          initial: 'allowed',
          on: {
            'writes.held': { actions: { type: 'addHold', params: ({ event }) => event } },
            'writes.released': { actions: { type: 'removeHold', params: ({ event }) => event } },
          },
          states: {
            /** Nothing holds writes back. */
            allowed: { always: { guard: 'hasHolds', target: 'held' } },
            /**
             * Writes wait, while reads go on. Either the store cannot be written and its memory is used up, or a handler
             * has yet to note where it begins in the log.
             */
            held: { tags: 'holdsWrites', always: { guard: 'hasNoHolds', target: 'allowed' } },
          },
        },
        /** The removal of the store's old entries, which runs at most once a day. */
        expiry: {
          initial: 'resting',
          states: {
            /** No expiry runs. */
            resting: { on: { 'expiry.due': 'expiring' } },
            /** The store drops its old entries. A host that stops an idle server waits for this. */
            expiring: { tags: 'expiring', invoke: { src: 'expire', onDone: 'resting' } },
          },
        },
      },
    },
    /** The server has closed, or has left the partition to another server. Nothing is added to the store any more. */
    stopped: { type: 'final' },
  },
});
