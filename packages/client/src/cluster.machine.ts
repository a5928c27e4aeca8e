/**
 * The state machine that tracks whether this client can reach the cluster. It is driven by events from the connection
 * pool. A lost connection changes the state only if no other connection is open.
 */
import type { Machine } from './lifecycle.ts';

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
    idle: { on: { ...open, 'connection.attempted': 'connecting' } },
    connecting: { on: open },
    connected: { on: open },
    /** The next request tries again, after growing pauses. */
    unreachable: { on: open },
    closed: { type: 'final' },
  },
};
