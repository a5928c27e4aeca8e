/**
 * The state machine that tracks whether a client can reach the cluster. The client keeps a pool of broker connections,
 * which it opens when requests need them. The state machine follows the attempts to connect and their results. A lost
 * connection changes the state only if no other connection is open.
 */
import type { Machine } from '../machines/lifecycle.ts';

/** The data of the cluster's status. */
export interface ClusterContext {
  /** Why the last connection was lost, or why no broker could be reached; undefined after a connection was opened. */
  readonly lastError: string | undefined;
}

export type ClusterEvent =
  | 'connection.attempted'
  | 'connection.opened'
  /** The last open connection was lost. */
  | 'connections.lost'
  /** Every known address was tried without success. */
  | 'brokers.unreachable'
  | 'client.closed';

/**
 * Whether the client can reach a broker. `idle`: no connection was needed yet, or the last open one was lost. `closed`
 * is final.
 */
export type ClusterState = 'idle' | 'connecting' | 'connected' | 'unreachable' | 'closed';

/** The transitions of all states but `closed`. */
const open = {
  'connection.attempted': 'ignored',
  'connection.opened': 'connected',
  'connections.lost': 'idle',
  'brokers.unreachable': 'unreachable',
  'client.closed': 'closed',
} as const;

export const clusterMachine: Machine<ClusterState, ClusterEvent> = {
  id: 'cluster',
  initial: 'idle',
  states: {
    /**
     * No connection is open: the client has not needed one yet, or the last one was lost. The next request opens a
     * connection.
     */
    idle: { on: { ...open, 'connection.attempted': 'connecting' } },
    /**
     * The client is opening a connection to a broker, and no other connection is open. If an address has failed
     * recently, the client backs off before it tries that address again.
     */
    connecting: { on: open },
    /** At least one connection to a broker is open. Other brokers may still be unreachable. */
    connected: { on: open },
    /**
     * The client has tried every known broker address and could not connect to any. The next request tries again, after
     * a backoff that grows with each failed attempt.
     */
    unreachable: { on: open },
    /** The application has closed the client. The client has closed its connections and opens no new ones. */
    closed: { type: 'final' },
  },
};
