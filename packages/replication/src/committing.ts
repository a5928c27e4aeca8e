/**
 * Advances the high watermark on the leader of a partition, and acknowledges the produce requests whose records are now
 * committed.
 */
import type { PartitionLog } from '@odradek/log';
import { ErrorCode, type LeaderEpoch, type NodeId } from '@odradek/protocol';
import type { PartitionAssignment } from './assignment.ts';
import { moveHighWatermark } from './invariants.ts';
import { assignmentOf, leadershipOf, type ReplicaState } from './replica-state.ts';

export const advanceHighWatermark = (replica: ReplicaState): void => {
  const { role, log, committed, watchers } = replica;
  if (role.kind !== 'leader' || log === undefined) return;
  const { leadership } = role;
  const next = leadership.nextHighWatermark();
  if (next <= log.highWatermark || !moveHighWatermark(replica, log, next)) return;
  if (replica.cluster.observer !== undefined) reportHighWatermark(replica, log);
  const isEnough = leadership.isr.committed.length >= leadership.minIsr;
  committed.reached(next, isEnough ? ErrorCode.NONE : ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND);
  watchers.notify();
};

export const isrChanged = (replica: ReplicaState): void => {
  advanceHighWatermark(replica);
  // The high watermark does not advance while the ISR is too small. Waiting producers get an error now, and not after a
  // timeout.
  if (leadershipOf(replica)?.isUnderMinIsr)
    replica.committed.failAll(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND);
};

/** When the broker runs in the test simulator, reports the new high watermark so that the simulator can check it. */
export const reportHighWatermark = (
  replica: ReplicaState,
  { highWatermark }: PartitionLog,
): void => {
  const { observer } = replica.cluster;
  const assignment = assignmentOf(replica);
  if (observer === undefined || assignment === undefined) return;
  const isLeader = replica.role.kind === 'leader';
  observer.highWatermarkMoved?.({ ...roleFacts(replica, assignment), highWatermark, isLeader });
};

interface RoleFacts {
  readonly nodeId: NodeId;
  readonly topic: string;
  readonly partition: number;
  readonly leaderEpoch: LeaderEpoch;
}

export const roleFacts = (
  { nodeId, topic, partition }: ReplicaState,
  { leaderEpoch }: PartitionAssignment,
): RoleFacts => ({ nodeId, topic, partition, leaderEpoch });
