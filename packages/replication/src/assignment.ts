/**
 * Defines `PartitionAssignment`, a partition's registration in the metadata log: its replicas, ISR, leader and epochs.
 */
import type { LeaderEpoch, NodeId } from '@odradek/protocol';

/** The value of `leader` if the partition has no leader. */
export const NO_LEADER = -1 as NodeId;

/**
 * The registration of one partition in the metadata log, as the controller decided it. It is JSON, because state
 * machines keep it in their contexts. Lists that are mostly empty are optional, because a cluster holds many of these
 * objects.
 */
export interface PartitionAssignment {
  readonly replicas: readonly NodeId[];
  readonly isr: readonly NodeId[];
  /** -1 while no replica can be elected. */
  readonly leader: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  /** Incremented by every change of the registration, including changes of the ISR (KIP-497). */
  readonly partitionEpoch: number;
  /** The replicas that a reassignment adds (KIP-455). */
  readonly addingReplicas?: readonly NodeId[];
  /** The replicas that a reassignment removes as soon as the added ones are in sync (KIP-455). */
  readonly removingReplicas?: readonly NodeId[];
  /**
   * Eligible leader replicas (KIP-966): they left the ISR when it was too small for the high watermark to advance. So
   * they have all committed records.
   */
  readonly elr?: readonly NodeId[];
  /** The last leader, kept while the partition has no leader. Absent if this replica has lost its records. */
  readonly lastKnownLeader?: NodeId;
  /**
   * Replicas that would be eligible if they had not lost the end of their log, or their whole log (KIP-966). They may
   * have records that no other replica has.
   */
  readonly lastKnownElr?: readonly NodeId[];
  /**
   * Replicas whose log has failed or is damaged since the last registration of their broker (a lost directory in
   * KIP-858).
   */
  readonly offline?: readonly NodeId[];
  /** The leader was elected uncleanly, and has not yet reported that it has recovered (KIP-704). */
  readonly isRecovering?: true;
}

const NO_NODES: readonly NodeId[] = [];

export const addingOf = (assignment: PartitionAssignment): readonly NodeId[] =>
  assignment.addingReplicas ?? NO_NODES;
export const removingOf = (assignment: PartitionAssignment): readonly NodeId[] =>
  assignment.removingReplicas ?? NO_NODES;
export const elrOf = (assignment: PartitionAssignment): readonly NodeId[] =>
  assignment.elr ?? NO_NODES;

export const lastKnownElrOf = (assignment: PartitionAssignment): readonly NodeId[] =>
  assignment.lastKnownElr ?? NO_NODES;
export const offlineOf = (assignment: PartitionAssignment): readonly NodeId[] =>
  assignment.offline ?? NO_NODES;

/** Whether `next` replaces `known`. Assignments may arrive out of order. */
export const isNewerAssignment = (
  known: PartitionAssignment | null,
  next: PartitionAssignment,
): boolean =>
  known === null ||
  next.leaderEpoch > known.leaderEpoch ||
  (next.leaderEpoch === known.leaderEpoch && next.partitionEpoch > known.partitionEpoch);

/**
 * The high watermark advances only while the ISR has at least this size: `min.insync.replicas`, or the number of
 * replicas if that is smaller. So a replica that leaves a smaller ISR still has all committed records.
 */
export const effectiveMinIsr = (minInsyncReplicas: number, replicaCount: number): number =>
  Math.max(1, Math.min(minInsyncReplicas, replicaCount));
