/** The input, context and events of a partition replica's state machine (partition-replica.machine.ts). */
import type { LeaderEpoch, NodeId } from '@odradek/protocol';
import type { PartitionAssignment } from './assignment.ts';
import type { Truncation } from './following.ts';

/** Identifies a replica of a broker. A topic that was deleted and created again has another topic id. */
export interface ReplicaKey {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface ReplicaContext {
  readonly key: ReplicaKey;
  readonly nodeId: NodeId;
  readonly assignment: PartitionAssignment | null;
  readonly isMirror?: boolean;
  /** The log was open before the state machine started. */
  readonly startsOpen?: boolean;
  /** For people: why the replica is offline, or why its log could not be closed or deleted. */
  readonly failure: string | null;
  /** The replica is offline because flushed bytes have changed on the disk. */
  readonly isDamaged: boolean;
  /**
   * The leader epoch in which the disk became full, or the limit of open files was reached. Null if the replica is not
   * offline, or is offline for another reason.
   */
  readonly shortSince: LeaderEpoch | null;
  /** The truncation in progress. */
  readonly truncation: Truncation | null;
  /** The requested close is a clean one: the next start may skip recovery. */
  readonly closeCleanly: boolean;
}

export interface Failure {
  readonly reason: string;
  readonly isDamaged?: boolean;
  /** The disk was full, or the limit of open files was reached: the log can be opened again later. */
  readonly isShortage?: boolean;
}

export type ReplicaEvent =
  | {
      type: 'leadership.assigned';
      assignment: PartitionAssignment;
      /** The topic was a mirror, and is an ordinary topic from this leader epoch on. */
      isPromoted?: boolean;
    }
  /** The log diverges from the log of the leader of this epoch. */
  | { type: 'divergence.found'; leaderEpoch: LeaderEpoch; truncation: Truncation }
  | ({ type: 'log.failed' } & Failure)
  /** The disk has room again, and files can be opened. */
  | { type: 'space.freed' }
  /** A read found damaged records. */
  | { type: 'damage.found'; reason: string }
  | { type: 'deletion.requested' }
  | { type: 'close.requested'; clean: boolean };

export interface ReplicaInput {
  readonly key: ReplicaKey;
  readonly nodeId: NodeId;
  readonly assignment: PartitionAssignment | null;
  /** The replica copies a partition of another cluster, which has all records. */
  readonly isMirror?: boolean;
  /** The log is open already, so the replica takes its role at once. */
  readonly isLogOpen?: boolean;
}
