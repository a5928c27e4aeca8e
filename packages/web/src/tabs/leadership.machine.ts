/**
 * Elects the browser tab that runs the broker. Every tab has a worker, and every worker runs its own instance of this
 * state machine. Only one worker, the leader, runs the broker, which serves all tabs. This election is unrelated to the
 * leaders of partitions.
 *
 * The leader is the worker that holds an exclusive Web Lock, and it broadcasts heartbeats. The other workers queue for
 * the lock and listen for the heartbeats. If the leader goes silent, for example because the browser has frozen its
 * tab, another worker steals the lock. A worker also steals it from a leader that cannot mirror what the tabs want.
 */
import { assign, fromCallback, fromPromise, setup } from 'xstate';

export interface LeadershipContext {
  /** The epoch of this worker's leadership. Undefined while it does not lead. */
  readonly epoch: number | undefined;
  /** Why the worker stopped leading, or could not start. */
  readonly error: unknown;
  readonly isClosing: boolean;
}

export type LeadershipEvent =
  | { readonly type: 'lock.granted' }
  /** Another worker took the lock away, because this one did not answer. */
  | { readonly type: 'lock.stolen' }
  | { readonly type: 'leader.silent' }
  | { readonly type: 'leader.heard' }
  /** The tabs need something that this worker can do and the leader cannot. */
  | { readonly type: 'leader.outranked' }
  | { readonly type: 'host.failed'; readonly error: unknown }
  | { readonly type: 'close.requested' };

const notProvided = (): Promise<never> => Promise.reject(new Error('not provided'));

export const leadershipMachine = setup({
  types: {
    context: {} as LeadershipContext,
    events: {} as LeadershipEvent,
    tags: {} as 'leads' | 'listens',
  },
  delays: { rest: 1_000 },
  guards: {
    isClosing: ({ context }) => context.isClosing,
    mayDecide: (_, { mayDecide }: { mayDecide: boolean }) => mayDecide,
  },
  actions: {
    noteEpoch: assign({ epoch: (_, { epoch }: { epoch: number }) => epoch, error: undefined }),
    noteError: assign({ error: (_, { error }: { error: unknown }) => error }),
    forgetEpoch: assign({ epoch: undefined }),
    noteClosing: assign({ isClosing: true }),
    // `Leadership` provides the implementations of these actions.
    queueForLock() {},
    leaveQueue() {},
    releaseLock() {},
    announceResigned() {},
  },
  actors: {
    /** Sends `leader.silent`. */
    listen: fromCallback<LeadershipEvent>(() => {}),
    /** Resolves with true if this worker may take the lock away and the leader is still silent or outranked. */
    suspect: fromPromise<boolean>(notProvided),
    steal: fromPromise<void>(notProvided),
    /** Resolves with the epoch. */
    startHost: fromPromise<number>(notProvided),
    /** Sends heartbeats. */
    beat: fromCallback<LeadershipEvent>(() => {}),
    stopHost: fromPromise<void>(notProvided),
  },
}).createMachine({
  id: 'leadership',
  context: { epoch: undefined, error: undefined, isClosing: false },
  initial: 'waiting',
  states: {
    /**
     * The worker is queued for the lock, which the browser grants when no other worker holds it. Meanwhile the worker
     * listens for the leader's heartbeats.
     */
    waiting: {
      entry: 'queueForLock',
      tags: ['listens'],
      invoke: { src: 'listen' },
      on: {
        'lock.granted': 'starting',
        'leader.silent': 'suspecting',
        'leader.outranked': 'suspecting',
        'close.requested': { target: 'closed', actions: ['leaveQueue'] },
      },
    },
    /**
     * The leader has sent no heartbeats for some time, or it cannot mirror what the tabs want and this worker can.
     * Several workers may notice this at once, so each tries to take a second Web Lock, and those that do not get it
     * return to `waiting`. The worker that gets it asks the leader for a heartbeat. If no answer arrives within 500 ms,
     * or the leader still cannot mirror, this worker steals the leader's lock.
     */
    suspecting: {
      invoke: {
        src: 'suspect',
        onDone: [
          {
            guard: { type: 'mayDecide', params: ({ event }) => ({ mayDecide: event.output }) },
            target: 'stealing',
          },
          { target: 'waiting' },
        ],
        onError: 'waiting',
      },
      on: {
        'lock.granted': 'starting',
        'close.requested': { target: 'closed', actions: ['leaveQueue'] },
      },
    },
    /**
     * The leader has to be replaced. The worker leaves the queue and takes the lock by force, with the `steal` option of
     * the Web Locks API.
     */
    stealing: {
      entry: 'leaveQueue',
      invoke: {
        src: 'steal',
        onDone: [{ guard: 'isClosing', target: 'standingDown' }, { target: 'starting' }],
        onError: [{ guard: 'isClosing', target: 'closed' }, { target: 'waiting' }],
      },
      on: { 'close.requested': { actions: 'noteClosing' } },
    },
    /**
     * The worker holds the lock and is starting its broker. It sends heartbeats while it starts, so that the other
     * workers do not steal the lock during a slow start. If the start takes more than 60 seconds, the worker is assumed
     * to hang: its heartbeats stop, and another worker can steal the lock.
     */
    starting: {
      invoke: {
        src: 'startHost',
        onDone: {
          target: 'leading',
          actions: { type: 'noteEpoch', params: ({ event }) => ({ epoch: event.output }) },
        },
        onError: {
          target: 'standingDown',
          actions: { type: 'noteError', params: ({ event }) => ({ error: event.error }) },
        },
      },
      on: {
        'lock.stolen': 'standingDown',
        'close.requested': { target: 'standingDown', actions: 'noteClosing' },
      },
    },
    /**
     * The worker holds the lock, and its broker is running. The worker accepts connections from all tabs and sends
     * heartbeats.
     */
    leading: {
      tags: ['leads'],
      invoke: { src: 'beat' },
      on: {
        'lock.stolen': 'standingDown',
        'host.failed': {
          target: 'standingDown',
          actions: { type: 'noteError', params: ({ event }) => ({ error: event.error }) },
        },
        'close.requested': { target: 'standingDown', actions: 'noteClosing' },
      },
      exit: ['announceResigned', 'forgetEpoch'],
    },
    /**
     * The worker is stopping its broker, because the lock was stolen, the broker has failed or could not start, or the
     * worker is closing. Afterwards the worker releases the lock, if it still holds it.
     */
    standingDown: {
      invoke: {
        src: 'stopHost',
        onDone: [{ guard: 'isClosing', target: 'closed' }, { target: 'resting' }],
        onError: [{ guard: 'isClosing', target: 'closed' }, { target: 'resting' }],
      },
      on: { 'close.requested': { actions: 'noteClosing' } },
      exit: 'releaseLock',
    },
    /**
     * The worker has lost the lock, or its broker has failed. The worker pauses for one second before it queues again,
     * so that another worker can try to lead.
     */
    resting: {
      after: { rest: 'waiting' },
      on: { 'close.requested': 'closed' },
    },
    /** The worker has left the election for good. It neither holds the lock nor waits for it. */
    closed: { type: 'final' },
  },
});
