/** Shows the end of one replica's log as it is stored. Unlike a fetch, it works on a follower, and reads beyond the high watermark. */
import type { PartitionLog } from '@odradek/log';
import { batchesIn, offset, recordsIn } from '@odradek/protocol';

const OFFSETS_READ = 8;
const BYTES_READ_MAX = 256 * 1024;

export interface TailRecord {
  readonly offset: number;
  /** The epoch of the leader that has appended it. */
  readonly leaderEpoch: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

/** The end of one replica's log. */
export interface LogTail {
  /** The offset that the next record will get. */
  readonly endOffset: number;
  /** As far as this replica knows, all in-sync replicas have the records below this offset. */
  readonly highWatermark: number;
  /** Those of the last eight offsets, oldest first. Compressed records, and those beyond 256 KiB, are left out. */
  readonly records: readonly TailRecord[];
}

export async function readLogTail(log: PartitionLog): Promise<LogTail> {
  const { logStartOffset, logEndOffset, highWatermark } = log;
  const from = offset(Math.max(logStartOffset, logEndOffset - OFFSETS_READ));
  const limits = { below: logEndOffset, maxBytes: BYTES_READ_MAX, atLeastOneBatch: false };
  const read = await log.read(from, limits);
  const pieces = read.status === 'ok' ? read.records : [];
  const records: TailRecord[] = [];
  for (const batch of pieces.flatMap((piece) => [...batchesIn(piece)])) {
    if (batch.isControl || batch.compression !== undefined) continue;
    for (const record of recordsIn(batch))
      if (record.offset >= from)
        records.push({
          offset: record.offset,
          leaderEpoch: batch.leaderEpoch,
          key: record.key && new Uint8Array(record.key),
          value: record.value && new Uint8Array(record.value),
        });
  }
  return { endOffset: logEndOffset, highWatermark, records };
}
