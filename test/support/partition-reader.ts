/**
 * Reads a partition from its log start offset to its high watermark. Checks that every batch has the right checksum and
 * that the offsets increase.
 */
import type { Crc32c } from '@odradek/ports';
import { ErrorCode, batchesIn, isCrcValid, type BatchView } from '@odradek/protocol';
import { fetchOnce, nameOf, offsetOf } from './steps.ts';
import type { WireClient } from './wire-client.ts';

export interface PartitionBounds {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  /** The offset after the last batch. It equals the high watermark, unless compaction has removed the last records. */
  readonly nextOffset: number;
  readonly sizeBytes: number;
}

/**
 * The broker served something that it must never serve: a batch with a wrong checksum, or an offset that goes back.
 */
export class WrongData extends Error {
  override readonly name = 'WrongData';
}

/** The broker reports an error for the partition. */
export class Unreadable extends Error {
  override readonly name = 'Unreadable';
  readonly errorCode: number;
  constructor(where: string, errorCode: number) {
    super(`${where}: ${nameOf(errorCode)}`);
    this.errorCode = errorCode;
  }
}

export const readPartition = async (
  client: WireClient,
  topic: string,
  partition: number,
  crc32c: Crc32c,
  visit: (batch: BatchView) => void,
): Promise<PartitionBounds> => {
  const where = `${topic}-${partition}`;
  const start = await offsetOf(client, topic, partition, -2);
  if (start.errorCode !== ErrorCode.NONE) throw new Unreadable(where, start.errorCode);
  let next: number = start.offset;
  let sizeBytes = 0;
  for (;;) {
    const answer = await fetchOnce(client, topic, partition, next);
    if (answer.errorCode !== ErrorCode.NONE) throw new Unreadable(where, answer.errorCode);
    const before = next;
    for (const batch of batchesIn(answer.records ?? new Uint8Array(0))) {
      if (!isCrcValid(batch, crc32c))
        throw new WrongData(
          `${where}: the batch at ${batch.baseOffset} does not match its checksum`,
        );
      if (batch.lastOffset < next && batch.baseOffset < before) continue;
      if (batch.baseOffset < next && next !== before) {
        throw new WrongData(`${where}: a batch at ${batch.baseOffset} instead of ${next}`);
      }
      visit(batch);
      sizeBytes += batch.sizeBytes;
      next = batch.nextOffset;
    }
    // If compaction has removed the last records, a fetch below the high watermark returns nothing.
    if (next >= answer.highWatermark || next === before) {
      return {
        logStartOffset: start.offset,
        highWatermark: answer.highWatermark,
        nextOffset: next,
        sizeBytes,
      };
    }
  }
};
