/**
 * The lifecycle of a broker, from its start to a clean stop or a failure. A broker is either standalone or a member of
 * a cluster. It runs inside another program, the host, which opens the listeners and passes client connections to the
 * broker. Connections that arrive during startup wait until the broker is running.
 *
 * If a stop is requested during startup, the broker first finishes the current step. The exception is a broker that
 * still waits for its cluster's metadata quorum: it stops waiting and fails.
 */
import { assign, fromPromise, setup } from 'xstate';
import { messageOf } from '@odradek/ports/errors';
import type { ListenerAddress } from '../metadata/nodes.ts';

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

/** Records the first failure and gives up. */
const failed = {
  target: 'givingUp',
  actions: {
    type: 'recordFailure',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => ({
      reason: messageOf(event.error),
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
    /**
     * The broker reads `meta.properties`, opens the metadata log and joins the metadata quorum. A member of a cluster
     * waits until the quorum has a leader and the broker has caught up with the metadata log.
     */
    starting: {
      on: { 'stop.requested': { actions: 'rememberStop' } },
      invoke: {
        src: 'joinQuorum',
        onDone: [{ guard: 'isStopWanted', target: 'controlledShutdown' }, { target: 'recovering' }],
        onError: failed,
      },
    },
    /**
     * The broker opens the log of each of its partitions, and repairs the logs after an unclean stop. A broker in a
     * cluster first registers with the controller, and stays fenced during the recovery.
     */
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
    /**
     * The logs are open. The broker waits for the host to report that the listeners are open, and which addresses
     * clients should use.
     */
    awaitingListeners: {
      on: { 'listeners.opened': 'registering', 'stop.requested': 'controlledShutdown' },
    },
    /**
     * A standalone broker records itself and its addresses in the metadata log. A broker in a cluster has already
     * registered during `recovering`, and waits for the controller to unfence it.
     */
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
    /** The broker serves clients. It also runs retention and compaction, and writes checkpoints. */
    running: {
      tags: ['takesConnections', 'isReady'],
      entry: 'serve',
      on: { 'stop.requested': 'controlledShutdown' },
    },
    /**
     * If the broker is in a cluster and `controlled.shutdown.enable` is on, it first lets other brokers take over the
     * partitions that it leads. In all cases, the broker then sends the outstanding responses, and flushes and closes
     * its logs. If all logs close cleanly, it writes `.kafka_cleanshutdown`, so that the next start can skip log
     * recovery.
     */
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
    /**
     * The broker could not start or shut down, or its own copy of the metadata log has failed, for example because of a
     * disk error. The broker acknowledges nothing more, closes its connections, and releases its files and timers
     * without a clean shutdown. It waits at most 10 seconds for this cleanup, because the disk may not respond.
     */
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
    /** The broker has completed a requested shutdown. Its connections and logs are closed. */
    stopped: { type: 'final', tags: ['isEnding', 'isOver'] },
    /** The broker has stopped because of an error, and reports the first error to the host. */
    failed: { type: 'final', tags: ['isEnding', 'isOver'] },
  },
});
