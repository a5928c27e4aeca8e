/** Reads and writes any number of records in steps of a limited size. */
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { readOnward } from '../log/read-onward.ts';

const ITEMS_PER_STEP = 32;

/** A step is small, because each item may hold a row of the largest size. */
export async function inSteps<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
  size: number = ITEMS_PER_STEP,
): Promise<void> {
  for (let at = 0; at < items.length; at += size)
    await Promise.all(items.slice(at, at + size).map(work));
}

export async function scan(
  partition: FollowedPartition,
  start: number,
  end: number,
  visit: (record: LogRecord) => void,
): Promise<void> {
  for (let from = Math.max(start, partition.logStart); from < end;) {
    const { records, next } = await readOnward(partition, from);
    for (const record of records) if (record.offset < end) visit(record);
    from = next;
  }
}
