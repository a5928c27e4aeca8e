/**
 * The lifecycle of one client connection to a broker. The state machine decides whether the connection accepts new
 * requests, and records why it ends. Bytes and requests do not pass through the state machine.
 */
import { assign, setup } from 'xstate';

export interface ConnectionContext {
  readonly id: string;
  /** Whether the client has to authenticate first. */
  readonly isSasl: boolean;
  /** The reason of the first `drain.requested` or `rule.broken` event, for the log. Null without such an event. */
  readonly reason: string | null;
}

export type ConnectionEvent =
  | { type: 'request.understood' }
  | { type: 'client.authenticated' }
  /** The broker stops, the connection was idle for too long, or a failed request ends the connection. */
  | { type: 'drain.requested'; reason: string }
  /** All remaining responses are sent. */
  | { type: 'answers.sent' }
  /** The client violated the protocol, or the broker closes the connection immediately for another reason. */
  | { type: 'rule.broken'; reason: string }
  | { type: 'peer.closed' };

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by the connection`);
};

type Named = { id: string; reason: string | null };

export const clientConnectionMachine = setup({
  types: {
    context: {} as ConnectionContext,
    events: {} as ConnectionEvent,
    input: {} as { id: string; isSasl?: boolean },
    tags: {} as 'takesRequests',
  },
  actions: {
    recordReason: assign((_, { reason }: { reason: string }) => ({ reason })),
    /** Effect: stop reading requests and send the remaining responses. */
    stopReading: unprovided('stopReading') as (_: unknown, params: Named) => void,
    /** Effect: close the connection after the queued bytes are sent. */
    closeGently: unprovided('closeGently') as (_: unknown, params: Named) => void,
    /** Effect: log the reason and close the connection immediately. */
    cutOff: unprovided('cutOff') as (_: unknown, params: Named) => void,
    /** Effect: remove the connection and release its resources. */
    release: unprovided('release') as (_: unknown, params: Named) => void,
  },
  guards: { isSasl: ({ context }) => context.isSasl },
  delays: { drainTimeout: 10_000, authenticationTimeout: 30_000 },
}).createMachine({
  id: 'clientConnection',
  context: ({ input }) => ({ id: input.id, isSasl: input.isSasl ?? false, reason: null }),
  initial: 'open',
  states: {
    /**
     * The client has connected, but has not sent a valid request yet. If the client must authenticate with SASL, the
     * connection moves on to `authenticating` immediately.
     */
    open: {
      tags: 'takesRequests',
      always: { guard: 'isSasl', target: 'authenticating' },
      on: {
        'request.understood': 'ready',
        'drain.requested': {
          target: 'draining',
          actions: { type: 'recordReason', params: ({ event }) => ({ reason: event.reason }) },
        },
        'rule.broken': {
          target: 'closed',
          actions: [
            { type: 'recordReason', params: ({ event }) => ({ reason: event.reason }) },
            {
              type: 'cutOff',
              params: ({ context, event }) => ({ id: context.id, reason: event.reason }),
            },
          ],
        },
        'peer.closed': 'closed',
      },
    },
    /**
     * The listener requires SASL, and the client has not authenticated yet. Until it has, its requests must be small
     * and are handled one at a time. The broker closes the connection if the client does not authenticate within 30
     * seconds.
     */
    authenticating: {
      tags: 'takesRequests',
      on: {
        'client.authenticated': 'ready',
        'drain.requested': {
          target: 'draining',
          actions: { type: 'recordReason', params: ({ event }) => ({ reason: event.reason }) },
        },
        'rule.broken': {
          target: 'closed',
          actions: [
            { type: 'recordReason', params: ({ event }) => ({ reason: event.reason }) },
            {
              type: 'cutOff',
              params: ({ context, event }) => ({ id: context.id, reason: event.reason }),
            },
          ],
        },
        'peer.closed': 'closed',
      },
      after: {
        authenticationTimeout: {
          target: 'closed',
          actions: {
            type: 'cutOff',
            params: ({ context }) => ({
              id: context.id,
              reason: 'the client did not authenticate in time',
            }),
          },
        },
      },
    },
    /**
     * The broker reads the client's requests and answers them in order. A connection that requires SASL enters this
     * state when the client has authenticated. Any other connection enters it with the client's first valid request.
     */
    ready: {
      tags: 'takesRequests',
      on: {
        'drain.requested': {
          target: 'draining',
          actions: { type: 'recordReason', params: ({ event }) => ({ reason: event.reason }) },
        },
        'rule.broken': {
          target: 'closed',
          actions: [
            { type: 'recordReason', params: ({ event }) => ({ reason: event.reason }) },
            {
              type: 'cutOff',
              params: ({ context, event }) => ({ id: context.id, reason: event.reason }),
            },
          ],
        },
        'peer.closed': 'closed',
      },
    },
    /**
     * The broker reads no more requests, and closes the connection once the remaining responses are sent, or after 10
     * seconds at the latest. This happens, for example, when the broker stops, the connection has been idle for too
     * long, or authentication has failed.
     */
    draining: {
      entry: { type: 'stopReading', params: ({ context }) => ({ ...context }) },
      on: {
        'answers.sent': {
          target: 'closed',
          actions: { type: 'closeGently', params: ({ context }) => ({ ...context }) },
        },
        'rule.broken': {
          target: 'closed',
          actions: {
            type: 'cutOff',
            params: ({ context, event }) => ({ id: context.id, reason: event.reason }),
          },
        },
        'peer.closed': 'closed',
      },
      after: {
        drainTimeout: {
          target: 'closed',
          actions: { type: 'cutOff', params: ({ context }) => ({ ...context }) },
        },
      },
    },
    /**
     * The client or the broker has closed the connection. The broker ends the connection's long polls and releases its
     * resources.
     */
    closed: {
      type: 'final',
      entry: { type: 'release', params: ({ context }) => ({ ...context }) },
    },
  },
});
