/** Declares what a simulated cluster provides to its brokers, such as the clock and the network. */
import type { Random } from '@odradek/ports';
import type {
  AlterPartitionResponse,
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
  ErrorCode,
  FetchResponse,
  Input,
  NodeId,
  alterPartitionRequest,
} from '@odradek/protocol';
import type { LeaderFetcher } from '@odradek/replication';
import type { HeartbeatRequest } from '../../parts/cluster/controller/cluster-controller.ts';
import type { MetadataLog } from './metadata-log.ts';
import type { Network } from './network.ts';
import type { SimClock } from './sim-clock.ts';

export type FetchInput = Parameters<
  ConstructorParameters<typeof LeaderFetcher>[0]['link']['fetch']
>[0];

/** Answers the requests that followers send to a leader. The methods return undefined while the broker is down. */
export interface SimLeader {
  serveFetch(request: FetchInput): Promise<FetchResponse> | undefined;
  endOfEpoch(
    currentLeaderEpoch: number,
    epoch: number,
  ): Promise<{ errorCode: ErrorCode; endOffset: number }> | undefined;
}

export interface SimCluster {
  readonly clock: SimClock;
  readonly random: Random;
  readonly network: Network;
  readonly metadata: MetadataLog;
  readonly brokers: readonly SimLeader[];
  readonly minInsyncReplicas: number;
  trace(line: string | (() => string)): void;
  register(id: NodeId, run: number, cleanEpoch: number): Promise<number>;
  heartbeat(request: HeartbeatRequest): Promise<ErrorCode>;
  alterPartition(request: Input<typeof alterPartitionRequest>): Promise<AlterPartitionResponse>;
  assignReplicas(request: AssignReplicasToDirsRequest): Promise<AssignReplicasToDirsResponse>;
}
