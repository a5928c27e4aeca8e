/** Reads a partition in the order of its log, with the marks, the replaced rows and the records of all rooms. */
import { Fetched } from '@odradek/client/internals';
import { ErrorCode, batchesIn } from '@odradek/protocol';
import type { Changes } from '../waiting.ts';
import { despiteLeaderChange } from './leader-change.ts';
import { LogRecord, type TopicFormat } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';

const READ_BYTES = 256 * 1024;

export interface ReadablePartition extends TopicFormat {
  readonly client: PartitionClient;
  readonly changes: Changes;
  readonly nextOffset: number;
}

interface Onward {
  readonly records: readonly LogRecord[];
  readonly next: number;
  /** Whether retention has removed the offsets up to `next`. */
  readonly isExpired: boolean;
  /** Whether the log has lost records below `next` in another way. The offsets of transactions' markers do not count. */
  readonly isThinned: boolean;
}

/** Returns some records from `from` on, which is below `partition.nextOffset`. The store has them all. */
export function readOnward(partition: ReadablePartition, from: number): Promise<Onward> {
  return despiteLeaderChange(partition, () => readOnce(partition, from));
}

async function readOnce(partition: ReadablePartition, from: number): Promise<Onward> {
  const { client, nextOffset: end } = partition;
  const data = await client.read(from, READ_BYTES);
  const records: LogRecord[] = [];
  let next = data === undefined ? await client.offsetAt('start') : from;
  const fetched = new Fetched(data?.records ?? new Uint8Array(0), data?.abortedTransactions ?? []);
  for (let bytes = 0; !fetched.isRead && bytes < READ_BYTES && next < end;) {
    const read = fetched.read(client.cluster.host, client.topic, client.partition, next);
    next = read.nextOffset;
    for (const each of read.records) {
      const record = new LogRecord(each, partition);
      if (record.offset < end) records.push(record);
      bytes += record.sizeBytes;
    }
  }
  // A new leader may not serve these records yet.
  if (next <= from) throw client.error(ErrorCode.OFFSET_NOT_AVAILABLE);
  next = Math.min(next, end);
  const isThinned = records.length < next - from && lacksRecords(data?.records, from, next);
  return { records, next, isExpired: data === undefined, isThinned };
}

function lacksRecords(batches: Uint8Array | null | undefined, from: number, end: number): boolean {
  let expected = from;
  for (const batch of batchesIn(batches ?? new Uint8Array(0))) {
    if (expected >= end) break;
    if (batch.baseOffset > expected || batch.recordCount <= batch.lastOffsetDelta) return true;
    expected = batch.nextOffset;
  }
  return false;
}
