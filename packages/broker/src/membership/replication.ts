/** What the replicas and the Fetch handler of a cluster's member need for replication. */
import type {
  PartitionAssignment,
  PartitionReplica,
  ReplicaCluster,
  ReplicaKey,
  ReplicationQuota,
} from '@odradek/replication';

export interface Replication {
  readonly cluster: ReplicaCluster;
  readonly throttle: LeaderThrottle;
  startFetching(key: ReplicaKey, replica: PartitionReplica, assignment: PartitionAssignment): void;
  stopFetching(key: ReplicaKey): void;
  keepInReach(assignment: PartitionAssignment): void;
  reportLogState(key: ReplicaKey, replica: PartitionReplica, hasStartedEmpty: () => boolean): void;
}

export interface LeaderThrottle {
  readonly leader: {
    readonly quota: ReplicationQuota;
    isThrottled(topic: string, partition: number): boolean;
  };
}
