/** Looks up the offsets of partitions by timestamp, without creating a consumer. */
import type { Cluster } from './cluster.ts';
import { lookUpOffsets } from '../consumer/offset-lookup.ts';
import { partitionKey } from '../consumer/topic-partition.ts';
import { withRetries } from '../errors/retry.ts';

/**
 * Looks up the offset of the first record at or after a time, in each of the partitions. Failed requests are tried
 * again, for `retry.timeoutMs`. `Admin.listOffsets` does the same for a whole topic.
 *
 * @param timestamp - milliseconds since 1970; -1 for the end of the log, -2 for its start
 * @returns the offsets by partition; -1 where no record is that recent
 */
export async function listOffsets(
  cluster: Cluster,
  topic: string,
  partitions: readonly number[],
  timestamp: number,
): Promise<ReadonlyMap<number, number>> {
  const wanted = partitions.map((partition) => ({ topic, partition, timestamp }));
  const found = await withRetries(cluster.host, cluster.retry, () =>
    lookUpOffsets(cluster, wanted, false),
  );
  const offsets = new Map<number, number>();
  for (const partition of partitions) {
    const offset = found.get(partitionKey(topic, partition))?.offset;
    if (offset !== undefined) offsets.set(partition, offset);
  }
  return offsets;
}
