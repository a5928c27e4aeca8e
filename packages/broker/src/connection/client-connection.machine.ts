/**
 * Defines the states of one client connection. The state machine decides whether the connection accepts new requests,
 * and records why it ends. Bytes and requests do not pass through the machine.
 *
 *   open             the client has connected, but has not sent a valid request yet
 *   authenticating   the listener requires SASL, and the client has not authenticated yet
 *   ready            normal operation, after the first valid request or a successful authentication
 *   draining         reads no more requests; closes after the remaining responses are sent
 *   closed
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
    closed: {
      type: 'final',
      entry: { type: 'release', params: ({ context }) => ({ ...context }) },
    },
  },
});
