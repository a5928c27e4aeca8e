/**
 * The lifecycle of a gateway: a proxy that forwards the requests of its clients to a Kafka cluster, and looks to those
 * clients like a cluster with one broker. The states show whether the gateway can use the Kafka cluster, and so whether
 * it accepts client connections.
 */
import { assign, fromPromise, setup } from 'xstate';

export interface GatewayContext {
  /** Why the gateway cannot use the cluster. */
  readonly problem: string | null;
}

export type GatewayEvent =
  | { type: 'cluster.reached' }
  | { type: 'cluster.failed'; reason: string }
  | { type: 'stop.requested' };

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by the gateway`);
};

export const gatewayMachine = setup({
  types: {
    context: {} as GatewayContext,
    events: {} as GatewayEvent,
    tags: {} as 'isConnecting' | 'takesConnections' | 'isReady' | 'isOver',
  },
  guards: {
    isNews: ({ context }, { reason }: { reason: string }) => context.problem !== reason,
  },
  actions: {
    recordProblem: assign((_, { reason }: { reason: string }) => ({ problem: reason })),
    forgetProblem: assign({ problem: null }),
    /** Effect: writes the problem to the log. */
    reportProblem: unprovided('reportProblem') as (_: unknown, params: { reason: string }) => void,
    /** Effect: writes to the log that the cluster can be used. */
    reportContact: unprovided('reportContact') as () => void,
  },
  actors: {
    /** Sends the outstanding responses, and closes all connections. */
    drain: fromPromise<void>(unprovided('drain')),
  },
}).createMachine({
  id: 'gateway',
  initial: 'connecting',
  context: { problem: null },
  on: { 'stop.requested': { target: '.draining' } },
  states: {
    /**
     * The gateway is making its first attempt to reach the cluster. New client connections are put on hold until the
     * attempt succeeds or fails.
     */
    connecting: {
      tags: 'isConnecting',
      on: {
        'cluster.reached': 'running',
        'cluster.failed': {
          target: 'waiting',
          actions: [
            { type: 'recordProblem', params: ({ event }) => event },
            { type: 'reportProblem', params: ({ event }) => event },
          ],
        },
      },
    },
    /**
     * The first attempt to reach the cluster has failed, and the gateway keeps retrying. It refuses client connections
     * until an attempt succeeds.
     */
    waiting: {
      on: {
        'cluster.reached': 'running',
        'cluster.failed': {
          guard: { type: 'isNews', params: ({ event }) => event },
          actions: [
            { type: 'recordProblem', params: ({ event }) => event },
            { type: 'reportProblem', params: ({ event }) => event },
          ],
        },
      },
    },
    /** The gateway has reached the cluster. It accepts client connections and forwards their requests. */
    running: {
      tags: ['takesConnections', 'isReady'],
      entry: ['forgetProblem', 'reportContact'],
      on: {
        'cluster.failed': {
          target: 'cutOff',
          actions: [
            { type: 'recordProblem', params: ({ event }) => event },
            { type: 'reportProblem', params: ({ event }) => event },
          ],
        },
      },
    },
    /**
     * The gateway was running, but can no longer use the cluster and keeps retrying. Clients stay connected and new
     * clients can connect, but requests that need the cluster get retriable errors.
     */
    cutOff: {
      tags: 'takesConnections',
      on: {
        'cluster.reached': 'running',
        'cluster.failed': {
          guard: { type: 'isNews', params: ({ event }) => event },
          actions: [
            { type: 'recordProblem', params: ({ event }) => event },
            { type: 'reportProblem', params: ({ event }) => event },
          ],
        },
      },
    },
    /**
     * The gateway is stopping and refuses new connections. It sends the outstanding responses, and then closes its
     * connections to the clients and to the cluster.
     */
    draining: {
      invoke: { src: 'drain', onDone: 'stopped', onError: 'stopped' },
      on: { 'stop.requested': {} },
    },
    /** The gateway has shut down and forwards no more requests. */
    stopped: { type: 'final', tags: 'isOver' },
  },
});
