/** The lanes that may have something to append. Puts batches together from them, in rotation. */
import { Queue } from '../../queue.ts';
import { RECORDS_PER_TURN } from '../../work-budget.ts';
import type { OwnRecord } from '../log-record.ts';
import type { Lane } from './lane.ts';
import { recordsOf } from './write-records.ts';
import type { Write, Writer } from './write.ts';
import type { TopicSeals } from '@odradek/protocol/seal';

const BATCH_BYTES_MAX = 512 * 1024;
const RECORD_OVERHEAD_BYTES = 32;

export interface Batch {
  readonly writes: readonly Write[];
  readonly records: readonly OwnRecord[];
}

/** A lane stays until its writes have ended, because a batch may have to be sent again. */
export class DecidedLanes extends Queue<Lane> {
  /** Lowered if the topic takes only smaller batches. */
  batchBytesMax = BATCH_BYTES_MAX;

  /** Whether no lane begins with a decided write. */
  isEmpty(): boolean {
    while (this.oldest !== undefined && this.oldest.first?.content === undefined) this.shift();
    return this.oldest === undefined;
  }

  hasWriteOf(writers: ReadonlySet<Writer>): boolean {
    return this.values().some(
      ({ first }) => first?.content !== undefined && writers.has(first.writer),
    );
  }

  /**
   * Leaves out the writes that are in `pipeline`. Undefined if there are no others. The records of a batch are applied
   * without a pause, so their number is limited too. Only a single write may exceed the limits.
   */
  nextBatch(
    timestampMs: number,
    seals: TopicSeals,
    recordWeight: number,
    pipeline?: object,
  ): Batch | undefined {
    let batch: { readonly writes: Write[]; readonly records: OwnRecord[] } | undefined;
    let bytes: number | undefined;
    for (let lane = this.oldest; lane !== undefined; lane = lane.newer)
      for (let write = lane.first; write?.content !== undefined; write = write.next) {
        if (pipeline !== undefined && write.pipeline === pipeline) continue;
        const records = recordsOf(write, timestampMs, seals);
        if (batch === undefined) batch = { writes: [write], records };
        else {
          // A lone write is never measured.
          bytes = (bytes ?? sizeOf(batch.records)) + sizeOf(records);
          const count = batch.records.length + records.length;
          if (bytes > this.batchBytesMax || count * recordWeight > RECORDS_PER_TURN)
            return this.#endWith(lane, batch);
          batch.writes.push(write);
          for (const record of records) batch.records.push(record);
        }
        // The writes behind a deletion must see the empty room.
        if (write.key === '') return this.#endWith(lane, batch);
      }
    return batch;
  }

  /** The next batch begins with the lanes that this one has not reached. */
  #endWith(last: Lane, batch: Batch): Batch {
    while (this.newest !== last) this.push(this.shift()!);
    return batch;
  }
}

/** At most. */
const bytesOf = (field: Uint8Array | string | null | undefined): number =>
  (field?.length ?? 0) * (typeof field === 'string' ? 3 : 1);

function sizeOf(records: readonly OwnRecord[]): number {
  let bytes = 0;
  for (const { key, value, headers } of records) {
    bytes += RECORD_OVERHEAD_BYTES + bytesOf(key) + bytesOf(value);
    for (const header of headers!) bytes += bytesOf(header.key) + bytesOf(header.value);
  }
  return bytes;
}
