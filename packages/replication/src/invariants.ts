/**
 * Checks the rules of a replica on which its records depend. A broken rule fails the log, which takes the replica
 * offline. So the checks throw nothing that a caller could catch.
 */
import type { PartitionLog } from '@odradek/log';
import type { Offset } from '@odradek/protocol';
import type { PartitionAssignment } from './assignment.ts';
import { assignmentOf, type ReplicaState } from './replica-state.ts';

/** The only way for a replica to set its high watermark. Returns false if the log has failed instead. */
export const moveHighWatermark = (
  replica: ReplicaState,
  log: PartitionLog,
  next: Offset,
): boolean => {
  const fault = highWatermarkFault(replica, log, next);
  if (fault !== undefined) {
    log.violate(fault);
    return false;
  }
  log.setHighWatermark(next);
  if (replica.highWatermarkFloor !== undefined) replica.highWatermarkFloor = next;
  return true;
};

const highWatermarkFault = (
  { role, mirror, highWatermarkFloor }: ReplicaState,
  { highWatermark, logEndOffset, flushedOffset }: PartitionLog,
  next: Offset,
): string | undefined => {
  const lowest = Math.min(highWatermark, next);
  const highest = Math.max(highWatermark, highWatermarkFloor ?? 0);
  if (lowest < highest)
    return `the high watermark moves back from ${highest} to ${lowest} without a truncation`;
  if (next > logEndOffset)
    return `the high watermark moves to ${next}, beyond the log's end at ${logEndOffset}`;
  // A follower takes over the high watermark of its leader, which does not always wait for the follower's disk.
  if (next > flushedOffset && (role.kind === 'leader' || mirror !== undefined))
    return `the high watermark moves to ${next}, but the log is flushed only to ${flushedOffset}`;
  return undefined;
};

/** In an earlier epoch, the replica would copy a deposed leader, or be one. Returns false if the log has failed instead. */
export const mayEnterEpoch = (
  replica: ReplicaState,
  { leaderEpoch }: PartitionAssignment,
): boolean => {
  const known = assignmentOf(replica)?.leaderEpoch ?? -1;
  if (leaderEpoch >= known) return true;
  replica.log?.violate(`the leader epoch moves back from ${known} to ${leaderEpoch}`);
  return false;
};

/** Runs a truncation, the only thing that may lower the high watermark. Rejects on a leader, whose log then has failed. */
export const whileTruncating = async (
  replica: ReplicaState,
  log: PartitionLog,
  truncate: () => Promise<unknown>,
): Promise<void> => {
  if (replica.role.kind === 'leader') {
    log.violate('the leader truncates its log');
    throw log.failure;
  }
  replica.highWatermarkFloor = undefined;
  try {
    await truncate();
  } finally {
    replica.highWatermarkFloor = 0;
  }
};
