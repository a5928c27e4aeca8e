/**
 * The connection of a page, or of another client of rooms, to the room server. Of all tabs, only the elected one has it.
 * It never gives up by itself, unless trying again in the same way cannot help.
 */
import type { Machine } from '@odradek/client/lifecycle';

const never = {
  'user.welcomed': 'ignored',
  'user.doubted': 'ignored',
  'attempt.failed': 'ignored',
  'attempt.hopeless': 'ignored',
  'retry.due': 'ignored',
  'client.closed': 'closed',
} as const;
const trying = { ...never, 'attempt.failed': 'resting', 'attempt.hopeless': 'stalled' } as const;

export type ConnectionState =
  | 'connecting'
  | 'identifying'
  | 'online'
  | 'resting'
  | 'stalled'
  | 'closed';

export const connectionMachine: Machine<
  ConnectionState,
  keyof typeof never,
  'dial' | 'serve' | 'pause' | 'stall' | 'hangUp'
> = {
  id: 'roomConnection',
  initial: 'resting',
  states: {
    /**
     * The client gets a token, opens a WebSocket or falls back to HTTP, says whose outbox it has, and waits up to 30
     * seconds for the welcome. It starts again if the network has changed meanwhile.
     */
    connecting: {
      entry: 'dial',
      on: { ...trying, 'user.welcomed': 'online', 'retry.due': 'connecting' },
    },
    /** The server has found another user than the outbox's. One connection without the outbox asks who that is. */
    identifying: { entry: 'dial', on: { ...trying, 'retry.due': 'identifying' } },
    /** The server has welcomed the owner of the outbox. Rooms are joined, writes are sent, and silence is noticed. */
    online: { entry: 'serve', on: trying },
    /**
     * There is no connection. The next attempt follows after a random pause that grows with each failure, or at once when
     * the network is back or the user returns to the page.
     */
    resting: {
      entry: 'pause',
      on: { ...never, 'retry.due': 'connecting', 'user.doubted': 'identifying' },
    },
    /** Another user is signed in, or the server does not understand the client. Only `resume` tries again. */
    stalled: { entry: 'stall', on: { ...never, 'retry.due': 'connecting' } },
    /** The client is closed, or another tab has the connection now. */
    closed: { type: 'final', entry: 'hangUp' },
  },
};
