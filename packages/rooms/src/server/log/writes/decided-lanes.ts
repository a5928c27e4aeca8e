/** The lanes that may have something to append. Puts batches together from them, in rotation. */
import { Queue } from '../../queue.ts';
import { RECORDS_PER_TURN } from '../../work-budget.ts';
import type { OwnRecord } from '../log-record.ts';
import type { Lane } from './lane.ts';
import type { Pending } from './pending.ts';
import type { Writer } from './write.ts';
import type { TopicSeals } from '@odradek/protocol/seal';

const BATCH_BYTES_MAX = 512 * 1024;
const RECORD_OVERHEAD_BYTES = 32;

export interface Batch {
  readonly writes: readonly Pending[];
  readonly records: readonly OwnRecord[];
}

export class DecidedLanes {
  /** Lowered if the topic takes only smaller batches. */
  batchBytesMax = BATCH_BYTES_MAX;
  /** A lane stays until its writes have ended, because a batch may have to be sent again. */
  readonly #lanes = new Queue<Lane>();

  add(lane: Lane): void {
    if (!lane.isListed) this.#lanes.push(lane);
    lane.isListed = true;
  }

  /** Whether no lane begins with a decided write. */
  isEmpty(): boolean {
    const lanes = this.#lanes;
    while (lanes.first !== undefined) {
      const lane = lanes.first.item;
      if (lane.first?.content !== undefined) return false;
      lanes.remove(lanes.first);
      lane.isListed = false;
    }
    return true;
  }

  hasWriteOf(writers: ReadonlySet<Writer>): boolean {
    return this.#lanes
      .values()
      .some(({ first }) => first?.content !== undefined && writers.has(first.write.writer));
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
    const lanes = this.#lanes;
    let batch: { readonly writes: Pending[]; readonly records: OwnRecord[] } | undefined;
    let bytes: number | undefined;
    for (let left = lanes.size; left > 0; left--) {
      const lane = lanes.shift()!;
      lane.isListed = lane.first?.content !== undefined;
      if (lane.isListed) lanes.push(lane);
      for (let pending = lane.first; pending?.content !== undefined; pending = pending.next) {
        if (pipeline !== undefined && pending.pipeline === pipeline) continue;
        const records = pending.recordsAt(timestampMs, seals);
        if (batch === undefined) batch = { writes: [pending], records };
        else {
          // A lone write is never measured.
          bytes = (bytes ?? sizeOf(batch.records)) + sizeOf(records);
          const count = batch.records.length + records.length;
          if (bytes > this.batchBytesMax || count * recordWeight > RECORDS_PER_TURN) return batch;
          batch.writes.push(pending);
          for (const record of records) batch.records.push(record);
        }
        // The writes behind a deletion must see the empty room.
        if (pending.write.key === '') return batch;
      }
    }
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
