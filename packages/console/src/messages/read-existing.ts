/**
 * Reads the given offset ranges from a topic's partitions. If retention deletes records before they are read, they are
 * skipped without an error.
 */
import { BrokerError, readRanges } from '@odradek/client';
import type { Bus, ReadRangesOptions, ReadRecord } from '@odradek/client';

export async function* readExisting(
  { cluster, admin }: Bus,
  options: ReadRangesOptions,
): AsyncGenerator<readonly ReadRecord[], void, undefined> {
  const { topic } = options;
  let { ranges } = options;
  for (;;) {
    const next = new Map(ranges.map(({ partition, from }) => [partition, from]));
    try {
      for await (const records of readRanges(cluster, { ...options, ranges })) {
        const last = records.at(-1)!;
        next.set(last.partition, last.offset + 1);
        yield records;
      }
      return;
    } catch (error) {
      if (!(error instanceof BrokerError) || error.errorName !== 'OFFSET_OUT_OF_RANGE') throw error;
      const topicPartitions = ranges.map(({ partition }) => ({ topic, partition }));
      const starts = await admin.listPartitionOffsets(topicPartitions, 'earliest');
      const left = ranges
        .map((range, index) => ({
          ...range,
          from: Math.max(next.get(range.partition)!, starts[index]!.offset),
        }))
        .filter(({ from, until }) => from < until);
      // The start of the log has not changed, so another attempt would fail, too. The log was truncated.
      if (left.every(({ partition, from }) => next.get(partition) === from) && left.length > 0)
        throw error;
      ranges = left;
    }
  }
}
