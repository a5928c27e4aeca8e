/**
 * Decides whether this tab's worker is the leader. Every tab has a worker, but only the leader runs the broker for all
 * tabs. The leader holds a Web Lock. The other workers wait for the lock, and listen for the heartbeats of the leader.
 *
 * - `waiting`: the worker is queued for the lock.
 * - `suspecting`: the leader has sent no heartbeats for some time, so one of the waiting workers asks it for one. If
 *   there is no answer, that worker may steal the lock.
 * - `stealing`: the worker is taking the lock from the silent leader.
 * - `starting`: the worker holds the lock and is starting its broker.
 * - `leading`: the worker's broker is running.
 * - `standingDown`: the worker is stopping its broker, because the lock was stolen or the broker has failed.
 * - `resting`: the worker pauses after a failure before it queues again, so that another worker can try to lead.
 * - `closed`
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
    /** Resolves with true if this worker may take the lock away and the leader is still silent. */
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
    waiting: {
      entry: 'queueForLock',
      tags: ['listens'],
      invoke: { src: 'listen' },
      on: {
        'lock.granted': 'starting',
        'leader.silent': 'suspecting',
        'close.requested': { target: 'closed', actions: ['leaveQueue'] },
      },
    },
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
    stealing: {
      entry: 'leaveQueue',
      invoke: { src: 'steal', onDone: 'starting', onError: 'waiting' },
      on: { 'close.requested': { actions: 'noteClosing' } },
    },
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
    standingDown: {
      invoke: {
        src: 'stopHost',
        onDone: [{ guard: 'isClosing', target: 'closed' }, { target: 'resting' }],
        onError: [{ guard: 'isClosing', target: 'closed' }, { target: 'resting' }],
      },
      on: { 'close.requested': { actions: 'noteClosing' } },
      exit: 'releaseLock',
    },
    resting: {
      after: { rest: 'waiting' },
      on: { 'close.requested': 'closed' },
    },
    closed: { type: 'final' },
  },
});
