/** The lanes that may have something to append. Puts batches together from them, in rotation. */
import type { OwnRecord } from '../log-record.ts';
import type { Lane } from './lane.ts';
import type { Pending } from './pending.ts';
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
  readonly #lanes: Lane[] = [];

  add(lane: Lane): void {
    if (!lane.isListed) this.#lanes.push(lane);
    lane.isListed = true;
  }

  /** Only those whose first write is decided. */
  current(): readonly Lane[] {
    const lanes = this.#lanes;
    let count = 0;
    for (const lane of lanes) {
      lane.isListed = lane.writes[0]?.content !== undefined;
      if (lane.isListed) lanes[count++] = lane;
    }
    // To set the length to 0 would give up the array's memory.
    while (lanes.length > count) lanes.pop();
    return lanes;
  }

  /** Leaves out the writes that are in `pipeline`. Undefined if there are no others. */
  nextBatch(timestampMs: number, seals: TopicSeals, pipeline?: object): Batch | undefined {
    const lanes = this.current();
    let batch: { readonly writes: Pending[]; readonly records: OwnRecord[] } | undefined;
    let bytes = 0;
    for (let at = 0; at < lanes.length; at++)
      for (const pending of lanes[at]!.writes) {
        if (pending.content === undefined) break;
        if (pipeline !== undefined && pending.pipeline === pipeline) continue;
        const records = pending.recordsAt(timestampMs, seals);
        for (const record of records) bytes += sizeOf(record);
        const isTooMuch = bytes > this.batchBytesMax && batch !== undefined;
        if (batch === undefined) batch = { writes: [pending], records };
        else if (!isTooMuch) {
          batch.writes.push(pending);
          for (const record of records) batch.records.push(record);
        }
        // The writes behind a deletion must see the empty room.
        if (!isTooMuch && pending.write.key !== '') continue;
        for (const served of this.#lanes.splice(0, at + 1)) this.#lanes.push(served);
        return batch;
      }
    return batch;
  }
}

/** At most. */
const bytesOf = (field: Uint8Array | string | null | undefined): number =>
  (field?.length ?? 0) * (typeof field === 'string' ? 3 : 1);

function sizeOf({ key, value, headers }: OwnRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + bytesOf(key) + bytesOf(value);
  for (const header of headers!) bytes += bytesOf(header.key) + bytesOf(header.value);
  return bytes;
}
