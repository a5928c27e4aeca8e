/** What the replicas and the Fetch handler of a cluster's member need for replication. */
import type { NodeId } from '@odradek/protocol';
import type {
  PartitionAssignment,
  PartitionReplica,
  ReplicaCluster,
  ReplicaKey,
  ReplicationQuota,
} from '@odradek/replication';
import type { FetchSession, FetchTarget, SessionPartition } from '../fetch/fetch-session.ts';
import type { GatherHost, GatheredRead } from '../fetch/gather.ts';
import type { ActivePartitions, ReplicaFinder, SessionFollower } from '../fetch/idle-partitions.ts';

export interface Replication {
  readonly cluster: ReplicaCluster;
  readonly followerFetches: FollowerFetches;
  startFetching(key: ReplicaKey, replica: PartitionReplica, assignment: PartitionAssignment): void;
  stopFetching(key: ReplicaKey): void;
  keepInReach(assignment: PartitionAssignment): void;
  reportLogState(key: ReplicaKey, replica: PartitionReplica, hasStartedEmpty: () => boolean): void;
}

export interface FollowerFetches {
  /** The partitions that a request of this follower must read. Call this once for each request. */
  activePartitions(
    replicaOf: ReplicaFinder,
    session: FetchSession,
    follower: SessionFollower,
  ): ActivePartitions;
  options(
    readsFromFollowers: boolean,
    follower: NodeId,
    partitions: readonly SessionPartition[] | undefined,
  ): Pick<GatherHost, 'isThrottled' | 'isNewHighWatermark'>;
  /** Charges the bytes that throttled replicas received to the quota for replication. */
  charge(
    replicaOf: ReplicaFinder,
    follower: NodeId,
    targets: readonly FetchTarget[],
    reads: readonly GatheredRead[],
  ): void;
}

export interface LeaderThrottle {
  readonly leader: {
    readonly quota: ReplicationQuota;
    isThrottled(topic: string, partition: number): boolean;
  };
}
