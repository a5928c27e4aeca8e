/**
 * Decides whether a mirror's partition may go on copying, and how it is repaired if not. The functions ask the source
 * and change nothing.
 */
import type { PartitionLog } from '@odradek/log';
import { ErrorCode } from '@odradek/protocol';
import type { PartitionReplica, Truncation } from '@odradek/replication';
import type { ComparedLogs } from './compared-logs.ts';
import type { MirrorSource } from './mirror-source.ts';
import { PartitionUnavailable, type SourceLog } from './source-reader.ts';
import type { SourceTime } from './source-time.ts';

/**
 * How to repair a mirror whose end is not in the log of the source. Undefined if it must start again.
 *
 * A truncation is enough after an unclean election, because the records that replace the lost ones have a higher leader
 * epoch. A reader that returns with an old position then notices the loss (KIP-320). After a restore the epochs repeat,
 * and only a new topic id tells such a reader.
 */
export const truncationFor = async (
  source: MirrorSource,
  { leader, leaderEpoch, topic, partition }: SourceLog,
  replica: PartitionReplica,
  isBehind: boolean,
): Promise<Truncation | undefined> => {
  const { latestEpoch, logEndOffset } = replica.log!;
  const asked = latestEpoch < 0 ? leaderEpoch : latestEpoch;
  const { topics } = await source.offsetsForLeaderEpoch(leader, {
    replicaId: -1,
    topics: [
      { topic, partitions: [{ partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: asked }] },
    ],
  });
  const answer = topics[0]?.partitions[0];
  if (answer?.errorCode !== ErrorCode.NONE)
    throw new PartitionUnavailable(answer?.errorCode ?? ErrorCode.OFFSET_NOT_AVAILABLE);
  const { leaderEpoch: epoch, endOffset } = answer;
  if (endOffset >= logEndOffset) {
    // A new leader has the records, but does not know yet that they are committed (KIP-207).
    if (isBehind && epoch === asked) throw new PartitionUnavailable(ErrorCode.OFFSET_NOT_AVAILABLE);
    return undefined;
  }
  if (epoch < 0 || latestEpoch < 0 || leaderEpoch <= latestEpoch) return undefined;
  const cut = replica.divergenceFrom({ epoch, endOffset });
  return cut.kind === 'cut' && cut.endOffset === endOffset ? cut : undefined;
};

/** The age at which the mirror's own settings delete a record. Without the policy `delete`, old rows are still valid. */
export const ageLimitOf = ({ config }: PartitionLog): number | undefined =>
  config.cleanupPolicy.includes('delete') && config.retentionMs >= 0
    ? config.retentionMs
    : undefined;

/** The estimates of the source's time differ a little, so the oldest part of a window is not demanded. */
const DEMANDED_PART = 0.9;

/**
 * Whether the source has records before the start of the mirror that the mirror should have. This happens when a
 * restore brings back deleted records, and when the window of the mirror is widened.
 */
export const lacksOlderRecords = async (
  { log, sourceOffsetAt }: ComparedLogs,
  sourceStart: number,
  time: SourceTime,
): Promise<boolean> => {
  const { logStartOffset, config } = log;
  if (logStartOffset <= sourceStart) return false;
  if (config.cleanupPolicy.includes('delete') && config.retentionBytes >= 0) return false;
  const ageLimitMs = ageLimitOf(log);
  if (ageLimitMs === undefined) return true;
  const sinceMs = (await time.ask()) - ageLimitMs * DEMANDED_PART;
  return (await sourceOffsetAt(Math.max(0, Math.ceil(sinceMs)))) < logStartOffset;
};
