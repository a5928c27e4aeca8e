/**
 * The connection that a broker opens to a peer, which is another member of its cluster. The state machine decides when
 * to connect, and when to try again after a failure. Requests do not pass through the state machine.
 *
 * On a new connection, each side first sends a hello: a message that identifies the sender and its cluster (hello.ts).
 */
import { assign, fromPromise, setup } from 'xstate';
import { messageOf } from '@odradek/ports/errors';

export interface PeerLinkContext {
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

const failed = {
  target: 'backingOff',
  actions: {
    type: 'recordFailure',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => ({
      reason: messageOf(event.error),
    }),
  },
} as const;

export const peerLinkMachine = setup({
  types: {
    context: {} as PeerLinkContext,
    events: {} as PeerLinkEvent,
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
    dial: fromPromise<void>(unprovided('dial')),
    greet: fromPromise<void>(unprovided('greet')),
  },
}).createMachine({
  id: 'peerLink',
  // With a function here, XState warns whenever a link is created by an action of another machine.
  context: { failures: 0, reason: null },
  initial: 'idle',
  on: { 'close.requested': '.closed' },
  states: {
    /**
     * There is no connection to the peer. The broker connects on demand, for example when it has a request for the
     * peer.
     */
    idle: { on: { 'peer.wanted': 'connecting' } },
    /**
     * The broker is opening a network connection to the peer. Requests for the peer wait until the connection is up.
     */
    connecting: {
      tags: 'isTrying',
      invoke: {
        src: 'dial',
        onDone: 'authenticating',
        onError: failed,
      },
    },
    /**
     * The network connection is open, and both sides exchange hellos to identify themselves. Either side can refuse the
     * other, for example because their cluster ids differ.
     */
    authenticating: {
      tags: 'isTrying',
      invoke: {
        src: 'greet',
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
    /** Both sides have accepted each other's hello, and the broker can send requests to the peer. */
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
    /**
     * An attempt to connect has failed, and the broker waits before it allows another one. The wait grows with each
     * consecutive failure, up to 2 seconds. During the wait, a request for the peer fails immediately instead of
     * triggering a new attempt to connect.
     */
    backingOff: {
      entry: { type: 'tellDown', params: ({ context }) => ({ reason: context.reason }) },
      after: { backoff: 'idle' },
    },
    /** The broker has closed the connection and will not open it again. Waiting and new requests for the peer fail. */
    closed: {
      type: 'final',
      entry: ['hangUp', { type: 'tellDown', params: () => ({ reason: 'the broker stops' }) }],
    },
  },
});
