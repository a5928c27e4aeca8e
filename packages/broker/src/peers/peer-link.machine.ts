/**
 * Defines the states of the connection that this broker opens to another member of the cluster. The state machine
 * decides when to connect, and when to try again after a failure. Requests do not pass through the state machine.
 *
 *   idle            nothing needs the connection
 *   connecting      the transport is opening the connection
 *   authenticating  both sides send a hello, the message that identifies them (hello.ts)
 *   up              requests can be sent
 *   backingOff      the broker waits before it tries again, longer after each failure;
 *                   a new request does not shorten the wait
 *   closed          the connection is closed and will not be opened again
 */
import { assign, fromPromise, setup } from 'xstate';

export interface PeerLinkContext {
  readonly nodeId: number;
  readonly failures: number;
  /** Why there is no channel, for logs. */
  readonly reason: string | null;
}

export type PeerLinkEvent =
  | { type: 'peer.wanted' }
  | { type: 'channel.closed'; reason: string }
  | { type: 'close.requested' };

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by PeerLink`);
};

const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

const failed = {
  target: 'backingOff',
  actions: {
    type: 'recordFailure',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => ({
      reason: reasonOf(event.error),
    }),
  },
} as const;

export const peerLinkMachine = setup({
  types: {
    context: {} as PeerLinkContext,
    events: {} as PeerLinkEvent,
    input: {} as { nodeId: number },
    tags: {} as 'isUp' | 'isTrying',
  },
  actions: {
    recordFailure: assign(({ context }, { reason }: { reason: string }) => ({
      failures: context.failures + 1,
      reason,
    })),
    recordLoss: assign((_, { reason }: { reason: string }) => ({ reason })),
    forgetFailures: assign({ failures: 0, reason: null }),
    /** Effect: passes the channel to the requests that wait for it. */
    tellUp: unprovided('tellUp') as () => void,
    /** Effect: fails the requests that wait for the channel. */
    tellDown: unprovided('tellDown') as (_: unknown, params: { reason: string | null }) => void,
    /** Effect: reports that a channel that was up has ended. */
    tellLost: unprovided('tellLost') as () => void,
    /** Effect: closes the channel. */
    hangUp: unprovided('hangUp') as () => void,
  },
  delays: {
    backoff: () => {
      throw new Error('backoff is provided by PeerLink');
    },
  },
  actors: {
    dial: fromPromise<void, { nodeId: number }>(unprovided('dial')),
    greet: fromPromise<void, { nodeId: number }>(unprovided('greet')),
  },
}).createMachine({
  id: 'peerLink',
  context: ({ input }) => ({ nodeId: input.nodeId, failures: 0, reason: null }),
  initial: 'idle',
  on: { 'close.requested': '.closed' },
  states: {
    idle: { on: { 'peer.wanted': 'connecting' } },
    connecting: {
      tags: 'isTrying',
      invoke: {
        src: 'dial',
        input: ({ context }) => ({ nodeId: context.nodeId }),
        onDone: 'authenticating',
        onError: failed,
      },
    },
    authenticating: {
      tags: 'isTrying',
      invoke: {
        src: 'greet',
        input: ({ context }) => ({ nodeId: context.nodeId }),
        onDone: 'up',
        onError: failed,
      },
      // The peer closed the channel right after its hello: this event arrives before `greet` has resolved.
      on: {
        'channel.closed': {
          target: 'backingOff',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => ({ reason: event.reason }),
          },
        },
      },
    },
    up: {
      tags: 'isUp',
      entry: ['forgetFailures', 'tellUp'],
      on: {
        'channel.closed': {
          target: 'idle',
          actions: [
            { type: 'recordLoss', params: ({ event }) => ({ reason: event.reason }) },
            { type: 'tellDown', params: ({ event }) => ({ reason: event.reason }) },
            'tellLost',
          ],
        },
      },
    },
    backingOff: {
      entry: { type: 'tellDown', params: ({ context }) => ({ reason: context.reason }) },
      after: { backoff: 'idle' },
    },
    closed: {
      type: 'final',
      entry: ['hangUp', { type: 'tellDown', params: () => ({ reason: 'the broker stops' }) }],
    },
  },
});
