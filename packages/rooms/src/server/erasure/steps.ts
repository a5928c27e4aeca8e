/** Reads and writes any number of records in steps of a limited size. */
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { RecordReader } from '../log/record-reader.ts';

const ITEMS_PER_STEP = 32;
const OFFSETS_PER_STEP = 1000;

/** A step is small, because each item may hold a row of the largest size. */
export async function inSteps<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
  size: number = ITEMS_PER_STEP,
): Promise<void> {
  for (let at = 0; at < items.length; at += size)
    await Promise.all(items.slice(at, at + size).map(work));
}

/** Visits, in their order, those of the records that the log still has. */
export async function visitAt(
  partition: FollowedPartition,
  offsets: ReadonlySet<number>,
  visit: (record: LogRecord) => void | Promise<void>,
): Promise<void> {
  // The partition's own reader remembers records that the brokers have erased since.
  const reader = new RecordReader(partition.client, partition, { recentBytes: 0 });
  const sorted = [...offsets].filter((it) => it >= partition.logStart).sort((a, b) => a - b);
  for (let at = 0; at < sorted.length;) {
    const { records, count } = await reader.read(sorted.slice(at, at + OFFSETS_PER_STEP));
    for (const record of records) await visit(record);
    at += count;
  }
}
