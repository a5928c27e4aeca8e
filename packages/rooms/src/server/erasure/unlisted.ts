/**
 * Each replica compacts by itself. So the present leader may have replaced rows for which the store has no pointers,
 * because they were missing from the replica that it has read. Only a search of the log finds those.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import { despiteLeaderChange } from '../log/leader-change.ts';
import type { LogRecord } from '../log/log-record.ts';
import { readOnward } from '../log/read-onward.ts';

/** Visits all records of the part of the log that may have such rows. */
export async function visitUnlisted(
  partition: FollowedPartition,
  end: number,
  visit: (record: LogRecord) => void,
): Promise<void> {
  const prunedTo = await partition.ask(({ history }) => history.prunedTo);
  const to = Math.min(end, Math.max(partition.wholeFrom, prunedTo));
  if (!partition.hasRows || to <= partition.logStart) return;
  const { partitions } = await despiteLeaderChange(partition, () => partition.client.describe());
  if (partitions.every(({ replicaNodes }) => replicaNodes.length === 1)) return;
  for (let from = partition.logStart; from < to;) {
    const { records, next } = await readOnward(partition, from);
    for (const record of records) if (record.offset < to) visit(record);
    from = next;
  }
}
