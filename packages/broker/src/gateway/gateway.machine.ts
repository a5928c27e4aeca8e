/**
 * Defines the states of a gateway. A gateway forwards the requests of its clients to a Kafka cluster.
 *
 *   connecting  The first attempt to reach the cluster is in progress. New client connections are put on hold.
 *   waiting     The first attempt has failed, and the gateway keeps retrying. Client connections are refused.
 *   running     The gateway forwards the requests of clients.
 *   cutOff      The gateway was running, but has lost the cluster. Clients stay connected, and get retriable errors.
 *   draining    The gateway is stopping, and sends the outstanding responses.
 *   stopped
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
    draining: {
      invoke: { src: 'drain', onDone: 'stopped', onError: 'stopped' },
      on: { 'stop.requested': {} },
    },
    stopped: { type: 'final', tags: 'isOver' },
  },
});
