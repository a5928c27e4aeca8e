/**
 * Defines the state of one partition replica. PartitionReplica creates the state, and changes it when the replica
 * becomes the leader or a follower. The functions in appending.ts, serving-reads.ts, following.ts, mirroring.ts and
 * committing.ts also read and change the state.
 */
import type { PartitionLog } from '@odradek/log';
import { ErrorCode, type LeaderEpoch, type NodeId, type Offset } from '@odradek/protocol';
import type { Acknowledgements } from './acknowledgements.ts';
import type { PartitionAssignment } from './assignment.ts';
import type { ReplicaCluster } from './cluster-view.ts';
import type { Leadership } from './leadership.ts';
import type { SourceEnd } from './source-end.ts';
import type { Watchers } from './watchers.ts';

export interface ReplicaSettings {
  /** The topic's `min.insync.replicas`. */
  readonly minInsyncReplicas: number;
  /** The topic's `odradek.paused`: clients may only finish what they have begun. */
  readonly isPaused?: boolean;
}

export type Role =
  | { readonly kind: 'loading' }
  | { readonly kind: 'leader'; readonly leadership: Leadership }
  | { readonly kind: 'follower'; readonly assignment: PartitionAssignment }
  | {
      readonly kind: 'offline';
      readonly reason: string;
      /** Set if clients may still read the committed records: the assignment in which the replica has led. */
      readonly servedAs?: PartitionAssignment | undefined;
    };

export interface UnstoredStart {
  /** The earlier log start offset, to which a crash may take the log back. */
  readonly storedOffset: Offset;
  /** Undefined once the first attempt to store the new offset has failed. */
  firstAttempt: Promise<void> | undefined;
}

export interface ReplicaState {
  readonly topic: string;
  readonly partition: number;
  readonly nodeId: NodeId;
  readonly cluster: ReplicaCluster;
  /** Present in the replica of a mirror until the mirror becomes an ordinary topic, see mirroring.ts. */
  mirror: MirrorState | undefined;
  settings: ReplicaSettings;
  role: Role;
  /** Undefined until the log is open. */
  log: PartitionLog | undefined;
  /** The high watermark of this log must not fall below this offset. Undefined during a truncation. */
  highWatermarkFloor: number | undefined;
  /** Present only until the truncation that it needs has ended. */
  firstBatch: FirstBatch | undefined;
  /** As in `PartitionReplicaOptions`. */
  readonly storeLogStart: ((onFailed: () => void) => Promise<void>) | undefined;
  /** Present while a follower stores the log start offset that it has taken over from the leader. */
  unstoredStart: UnstoredStart | undefined;
  /** Callbacks that wait for a flush of this log: of produce requests with acks=1, and of a follower's next fetch. */
  readonly flushed: Acknowledgements;
  /** Produce requests with acks=all. */
  readonly committed: Acknowledgements;
  readonly watchers: Watchers;
  readonly onReadFailed: (error: unknown) => void;
}

/**
 * The batch within which the leader's log starts. A follower stores whole batches, so its log starts again at the base
 * offset of this batch. It cannot fetch that offset, which the leader has deleted, so it keeps the batch meanwhile.
 */
export interface FirstBatch {
  readonly records: readonly Uint8Array[];
  readonly highWatermark: number;
  readonly logStartOffset: number;
  readonly epoch: LeaderEpoch;
  readonly baseOffset: Offset;
}

export interface MirrorState {
  readonly sourceEnd: SourceEnd;
  /** The log start offset of the source. The mirror takes it over when it has flushed the records before it. */
  sourceStart: number;
  /** The log must be truncated before clients may read it again. */
  areReadsHeld: boolean;
}

export const leadershipOf = ({ role }: ReplicaState): Leadership | undefined =>
  role.kind === 'leader' ? role.leadership : undefined;

export const assignmentOf = ({ role }: ReplicaState): PartitionAssignment | undefined => {
  if (role.kind === 'leader') return role.leadership.assignment;
  return role.kind === 'follower' ? role.assignment : undefined;
};

/**
 * NONE if clients may use this replica: it leads in the client's leader epoch, or it may be read as a follower or a
 * mirror.
 */
export const accessError = (
  replica: ReplicaState,
  currentLeaderEpoch: number,
  mayReadFollower: boolean,
): ErrorCode => {
  const { role, mirror } = replica;
  if (role.kind === 'loading') return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  if (role.kind === 'offline') return ErrorCode.KAFKA_STORAGE_ERROR;
  if (currentLeaderEpoch >= 0) {
    const known = assignmentOf(replica)!.leaderEpoch;
    if (currentLeaderEpoch < known) return ErrorCode.FENCED_LEADER_EPOCH;
    if (currentLeaderEpoch > known) return ErrorCode.UNKNOWN_LEADER_EPOCH;
  }
  return role.kind === 'leader' || mayReadFollower || mirror?.areReadsHeld === false
    ? ErrorCode.NONE
    : ErrorCode.NOT_LEADER_OR_FOLLOWER;
};

/**
 * As `accessError`, for a client that only reads. A leader whose log has run out of disk space takes no records, but
 * serves the committed ones if no other broker can.
 */
export const readError = (
  replica: ReplicaState,
  currentLeaderEpoch: number,
  mayReadFollower: boolean,
): ErrorCode => {
  const { role, log } = replica;
  // A log that was closed in order to be opened again has no failure.
  const isServed =
    role.kind === 'offline' &&
    role.servedAs !== undefined &&
    log?.failure !== undefined &&
    (currentLeaderEpoch < 0 || currentLeaderEpoch === role.servedAs.leaderEpoch);
  return isServed ? ErrorCode.NONE : accessError(replica, currentLeaderEpoch, mayReadFollower);
};
