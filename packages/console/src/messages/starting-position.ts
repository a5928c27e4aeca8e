/**
 * Finds the earliest and the latest offset of each partition of a topic. If the user wants to read from a given offset
 * or timestamp, this module also finds the matching offset in each partition.
 */
import type { Admin } from '@odradek/client';

export interface StartRequest {
  readonly topic: string;
  /** Undefined for all partitions. */
  readonly partition?: number | undefined;
  readonly timestampMs?: number | undefined;
  readonly offset?: number | undefined;
}

/** The offsets have the order of `partitions`. */
export interface Extent {
  readonly partitions: readonly number[];
  /** The number of partitions of the whole topic. */
  readonly partitionCount: number;
  readonly start: readonly number[];
  readonly end: readonly number[];
  /** The requested offsets. Undefined if no position was requested. */
  readonly requested: readonly number[] | undefined;
  /** In a compacted topic, many offsets may have no record. */
  readonly isCompacted: boolean;
}

export const findExtent = async (
  admin: Admin,
  { topic, partition, timestampMs, offset }: StartRequest,
): Promise<Extent> => {
  const known = (await admin.describeTopic(topic)).partitions
    .map(({ partitionIndex }) => partitionIndex)
    .sort((a, b) => a - b);
  const partitions = partition === undefined ? known : known.filter((each) => each === partition);
  if (partitions.length === 0)
    throw new RangeError(
      `${topic} has no partition ${partition}: its partitions are 0 to ${known.length - 1}`,
    );
  const topicPartitions = partitions.map((each) => ({ topic, partition: each }));
  const [starts, ends, config, atTime] = await Promise.all([
    admin.listPartitionOffsets(topicPartitions, 'earliest'),
    admin.listPartitionOffsets(topicPartitions, 'latest'),
    admin.describeConfig({ topic }, ['cleanup.policy']),
    timestampMs === undefined
      ? undefined
      : admin.listPartitionOffsets(topicPartitions, { timestampMs }),
  ]);
  const start = starts.map((each) => each.offset);
  const end = ends.map((each, index) => Math.max(each.offset, start[index]!));
  const within = (wanted: number, index: number): number =>
    Math.max(start[index]!, Math.min(end[index]!, wanted));
  return {
    partitions,
    partitionCount: known.length,
    isCompacted: config[0]?.value?.includes('compact') === true,
    start,
    end,
    requested:
      atTime !== undefined
        ? // -1: all records of this partition are older.
          atTime.map((found, index) =>
            found.offset < 0 ? end[index]! : within(found.offset, index),
          )
        : offset === undefined
          ? undefined
          : start.map((_, index) => within(offset, index)),
  };
};

/** The number of records before the requested position, in all partitions. */
export const rowsBefore = ({ start, requested }: Extent): number =>
  (requested ?? start).reduce((sum, offset, index) => sum + offset - start[index]!, 0);
