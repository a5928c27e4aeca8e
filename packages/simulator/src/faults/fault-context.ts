/**
 * Defines `FaultContext`. Fault injectors use this interface to inspect and change the parts of a simulation, such as
 * its brokers, network and machines.
 */
import type { SeededRandom } from '../seeded-random.ts';
import type { Network } from '../network/network.ts';
import type { BrokerNode } from '../nodes/broker-node.ts';
import type { Trace } from '../trace.ts';
import type { SimulatedClient } from '../workload/client-host.ts';

export interface FaultContext {
  readonly randomness: SeededRandom;
  readonly trace: Trace;
  readonly network: Network;
  readonly nodes: readonly BrokerNode[];
  readonly clients: readonly SimulatedClient[];
  /** The machines of all brokers and clients. */
  readonly machines: readonly string[];
  /** No partition needs this node's disk: other replicas have all committed records. */
  readonly canLoseDisk: (nodeId: number) => boolean;
  /** Every partition has enough other members of its ISR, or eligible replicas, whose disks have never lost data. */
  readonly othersHaveAll: (nodeId: number) => boolean;
  /** Returns a function that resumes the client. */
  readonly pauseClient: (client: SimulatedClient) => () => void;
  readonly after: (delayMs: number, run: () => void) => void;
  /** Undefined if the brokers do not form one cluster. */
  readonly cluster: ObservedCluster | undefined;
}

/** The internal state of a cluster, from the events that its brokers report. Targeted faults use it. */
export interface ObservedCluster {
  /** The node id of the active controller, which is the leader of the metadata quorum. */
  controller(): number | undefined;
  partitions(): readonly ObservedPartition[];
  /** Makes this replica the preferred leader and elects it, as an operator can do. */
  electLeader(partition: ObservedPartition, nodeId: number): void;
  /** Called when a leader proposes a follower for the ISR, before the controller receives the proposal. */
  onJoin: ((leader: number, follower: number) => void) | undefined;
}

export interface ObservedPartition {
  readonly topic: string;
  readonly partition: number;
  /** -1 without a leader. */
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

/** Ends a fault. Undefined if the fault could not be injected. */
export type Undo = (() => void) | undefined;

export const once = (undo: () => void): (() => void) => {
  let isDone = false;
  return () => {
    if (isDone) return;
    isDone = true;
    undo();
  };
};
