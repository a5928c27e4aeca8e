/**
 * Defines the states of a broker.
 *
 *   starting            reads meta.properties, opens the metadata log, joins the quorum
 *   recovering          opens the log of every partition on this broker, and repairs the logs after an unclean stop
 *   awaitingListeners   waits until the listeners are open and their addresses are known
 *   registering         standalone: records the broker and its addresses in the metadata log
 *                       in a cluster: waits to be unfenced (the broker has already registered during `recovering`)
 *   running
 *   controlledShutdown  sends outstanding responses, flushes and closes the logs, writes .kafka_cleanshutdown
 *   stopped
 *   givingUp            after a failure: acknowledges nothing more, closes the connections, releases files and timers
 *   failed
 *
 * If a stop is requested during startup, the broker first finishes the current step.
 */
import { assign, fromPromise, setup } from 'xstate';
import type { ListenerAddress } from './metadata/nodes.ts';

export interface BrokerContext {
  readonly nodeId: number;
  /** A stop was requested during the start. */
  readonly isStopWanted: boolean;
  /** The first failure. Later failures follow from it and are not reported. */
  readonly failure: string | null;
}

export type BrokerEvent =
  | { type: 'listeners.opened'; listeners: readonly ListenerAddress[] }
  | { type: 'stop.requested' }
  | { type: 'metadata.failed'; reason: string };

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by the broker`);
};

const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** Records the first failure and gives up. */
const failed = {
  target: 'givingUp',
  actions: {
    type: 'recordFailure',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => ({
      reason: reasonOf(event.error),
    }),
  },
} as const;

export const brokerMachine = setup({
  types: {
    context: {} as BrokerContext,
    events: {} as BrokerEvent,
    input: {} as { nodeId: number },
    tags: {} as 'takesConnections' | 'isReady' | 'isEnding' | 'isOver',
  },
  guards: {
    isStopWanted: ({ context }) => context.isStopWanted,
    hasFailed: ({ context }) => context.failure !== null,
  },
  actions: {
    rememberStop: assign({ isStopWanted: true }),
    recordFailure: assign(({ context }, { reason }: { reason: string }) => ({
      failure: context.failure ?? reason,
    })),
    /**
     * Effect: serves the connections that arrived during the start, and starts retention, compaction and checkpoints.
     */
    serve: unprovided('serve') as () => void,
    /** Effect: stops acknowledging requests and closes all connections. */
    giveUp: unprovided('giveUp') as (_: unknown, params: { reason: string }) => void,
  },
  actors: {
    joinQuorum: fromPromise<void>(unprovided('joinQuorum')),
    recoverLogs: fromPromise<void>(unprovided('recoverLogs')),
    register: fromPromise<void, { listeners: readonly ListenerAddress[] }>(unprovided('register')),
    shutDown: fromPromise<void>(unprovided('shutDown')),
    /** Releases files and timers without a clean shutdown: the next start recovers the logs. */
    abandon: fromPromise<void>(unprovided('abandon')),
  },
  // The broker reports its failure even if the disk does not respond.
  delays: { abandonTimeout: 10_000 },
}).createMachine({
  id: 'broker',
  context: ({ input }) => ({ nodeId: input.nodeId, isStopWanted: false, failure: null }),
  initial: 'starting',
  on: {
    'metadata.failed': {
      target: '.givingUp',
      actions: { type: 'recordFailure', params: ({ event }) => ({ reason: event.reason }) },
    },
  },
  states: {
    starting: {
      on: { 'stop.requested': { actions: 'rememberStop' } },
      invoke: {
        src: 'joinQuorum',
        onDone: [{ guard: 'isStopWanted', target: 'controlledShutdown' }, { target: 'recovering' }],
        onError: failed,
      },
    },
    recovering: {
      on: { 'stop.requested': { actions: 'rememberStop' } },
      invoke: {
        src: 'recoverLogs',
        onDone: [
          { guard: 'isStopWanted', target: 'controlledShutdown' },
          { target: 'awaitingListeners' },
        ],
        onError: failed,
      },
    },
    awaitingListeners: {
      on: { 'listeners.opened': 'registering', 'stop.requested': 'controlledShutdown' },
    },
    registering: {
      tags: 'takesConnections',
      on: { 'stop.requested': { actions: 'rememberStop' } },
      invoke: {
        src: 'register',
        input: ({ event }) => ({
          listeners: event.type === 'listeners.opened' ? event.listeners : [],
        }),
        onDone: [{ guard: 'isStopWanted', target: 'controlledShutdown' }, { target: 'running' }],
        onError: failed,
      },
    },
    running: {
      tags: ['takesConnections', 'isReady'],
      entry: 'serve',
      on: { 'stop.requested': 'controlledShutdown' },
    },
    controlledShutdown: {
      tags: 'isEnding',
      // The shutdown still runs to its end. Then the broker reports the failure.
      on: {
        'metadata.failed': {
          actions: { type: 'recordFailure', params: ({ event }) => ({ reason: event.reason }) },
        },
      },
      invoke: {
        src: 'shutDown',
        onDone: [{ guard: 'hasFailed', target: 'failed' }, { target: 'stopped' }],
        onError: failed,
      },
    },
    givingUp: {
      tags: 'isEnding',
      entry: {
        type: 'giveUp',
        params: ({ context }) => ({ reason: context.failure ?? 'unknown' }),
      },
      // Failures during this state follow from the first one.
      on: { 'metadata.failed': {} },
      invoke: { src: 'abandon', onDone: 'failed', onError: 'failed' },
      after: { abandonTimeout: 'failed' },
    },
    stopped: { type: 'final', tags: ['isEnding', 'isOver'] },
    failed: { type: 'final', tags: ['isEnding', 'isOver'] },
  },
});
