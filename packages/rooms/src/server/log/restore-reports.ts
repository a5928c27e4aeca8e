/** Tells the operator of restores after which the server cannot check all that pages send. No function here rejects. */
import { lookUpOffsets } from '@odradek/client/internals';
import type { RareWarnings } from '../rare-warnings.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { RECENT_RESTORE_MS, restoredMsOf } from './restore-time.ts';

const UNNOTED =
  'a page has seen records that the log has lost, and no recent `odradek restore` is noted: its pending writes and those of others cannot all be checked (docs/operating/backup.md#snapshots-of-a-disk)';
const COMPACTED =
  "compaction has removed the records that would tell whether a restore has lost a page's write: the page does not resend it";

export interface Lane {
  readonly partition: FollowedPartition;
  readonly room: string;
}

async function report(
  warnings: RareWarnings,
  message: string,
  { partition, room }: Lane,
  isTrue: () => Promise<boolean>,
): Promise<void> {
  const fields = { topic: partition.client.topic, room };
  try {
    if (await isTrue()) warnings.warn(message, fields);
  } catch (error) {
    const failure = 'the server cannot find out whether its log was restored';
    if (!partition.changes.isClosed) warnings.warn(failure, { ...fields, error });
  }
}

/** For a page that has named a record which the log has lost. */
export const reportIfUnnoted = (warnings: RareWarnings, lane: Lane): Promise<void> =>
  report(warnings, UNNOTED, lane, async () => {
    const restoredMs = await restoredMsOf(lane.partition);
    const nowMs = lane.partition.client.cluster.host.clock.wallTimeMs();
    return restoredMs === 0 || nowMs - restoredMs > RECENT_RESTORE_MS;
  });

/** For a write at whose offset the log has a gap. Any later record from before the restore shows that the backup has had it. */
export const reportIfDoubtful = (
  warnings: RareWarnings,
  lane: Lane,
  acceptedMs: number,
): Promise<void> =>
  report(warnings, COMPACTED, lane, async () => {
    const restoredMs = await restoredMsOf(lane.partition);
    if (restoredMs <= acceptedMs) return false;
    const { cluster, topic, partition } = lane.partition.client;
    const wanted = { topic, partition, timestamp: Math.max(0, Math.floor(acceptedMs)) };
    const [next] = (await lookUpOffsets(cluster, [wanted], false)).values();
    return next === undefined || next.offset < 0 || next.timestamp >= restoredMs;
  });
