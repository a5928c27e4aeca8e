/**
 * Several browser tabs can share one cluster of brokers, which runs in a worker. This file defines the messages that
 * the tabs and the worker exchange over a BroadcastChannel.
 */
import type { StoredTail } from '../worker/control.ts';

/** The state of one broker of a `SharedCluster`. */
export type BrokerState =
  | 'running'
  | 'starting'
  | 'down'
  /** The broker runs, but is disconnected from clients and members. */
  | 'cutOff';

export interface SharedBrokerState {
  readonly nodeId: number;
  readonly state: BrokerState;
}

/** A command for a broker. `terminate` ends it like a crash. */
export type ClusterOrder = 'start' | 'terminate' | 'leaveNetwork' | 'joinNetwork';

/** The end of one broker's log of a partition. */
export interface ReplicaTail extends StoredTail {
  readonly nodeId: number;
  readonly topic: string;
  readonly partition: number;
}

export type ClusterMessage =
  | { readonly type: 'askTails'; readonly topic: string; readonly partition: number }
  | { readonly type: 'tail'; readonly tail: ReplicaTail }
  | { readonly type: 'ask' }
  | { readonly type: 'tell'; readonly brokers: readonly SharedBrokerState[] }
  | { readonly type: 'order'; readonly order: ClusterOrder; readonly nodeId: number };

export const clusterChannel = (name: string): BroadcastChannel =>
  new BroadcastChannel(`odradek/${name}/cluster`);
