/** How far a server has read a partition, and whether the cluster still has the same log. */
import { ErrorCode, batchesIn } from '@odradek/protocol';
import type { BatchHeader } from './log-port.ts';
import type { PartitionClient } from './partition-client.ts';

export interface Checkpoint {
  readonly topicId: string | undefined;
  readonly nextOffset: number;
  /** No record from here on had been removed when it was read. Earlier versions have not stored this. */
  readonly wholeFrom?: number;
  /** Of the shared producer. Undefined if none of its batches was seen. */
  readonly nextSequence: number | undefined;
  readonly lastBatch: BatchMark | undefined;
  readonly wallTimeMs: number;
  /** The latest time in the batches of room servers that were read. Earlier versions have not stored this. */
  readonly highMs?: number | undefined;
}

interface BatchMark {
  readonly baseOffset: number;
  /** The fields that compaction leaves as they are. */
  readonly identity: string;
  readonly recordCount: number;
  readonly maxTimestampMs: number;
}

export const NOTHING_READ: Checkpoint = {
  topicId: undefined,
  nextOffset: 0,
  wholeFrom: 0,
  nextSequence: undefined,
  lastBatch: undefined,
  wallTimeMs: 0,
};

/** A server makes one for each batch, and stores or compares few of them. So it puts `identity` together when asked. */
export class MarkOfBatch implements BatchMark {
  readonly baseOffset: number;
  readonly recordCount: number;
  readonly maxTimestampMs: number;
  readonly #lastOffsetDelta: number;
  readonly #producerId: number;
  readonly #baseSequence: number;

  constructor(batch: BatchHeader) {
    this.baseOffset = batch.baseOffset;
    this.recordCount = batch.recordCount;
    this.maxTimestampMs = batch.maxTimestampMs;
    this.#lastOffsetDelta = batch.lastOffsetDelta;
    this.#producerId = batch.producerId;
    this.#baseSequence = batch.baseSequence;
  }

  get identity(): string {
    return `${this.baseOffset} ${this.#lastOffsetDelta} ${this.#producerId} ${this.#baseSequence}`;
  }

  toJSON(): BatchMark {
    const { baseOffset, identity, recordCount, maxTimestampMs } = this;
    return { baseOffset, identity, recordCount, maxTimestampMs };
  }
}

/** False after a restore from a backup or an unclean election has removed the last batch that was read. */
export async function isInLog(
  client: PartitionClient,
  { lastBatch, nextOffset }: Checkpoint,
): Promise<boolean> {
  if (lastBatch === undefined) return (await client.offsetAt('end')) >= nextOffset;
  const data = await client.follow(lastBatch.baseOffset, 1, 0);
  const [batch] = batchesIn(data?.records ?? new Uint8Array(0));
  if (batch === undefined) {
    if ((await client.offsetAt('end')) <= lastBatch.baseOffset) return false;
    if ((await client.offsetAt('start')) > lastBatch.baseOffset) return true;
    throw client.error(ErrorCode.OFFSET_NOT_AVAILABLE);
  }
  // Compaction has removed the batch.
  if (batch.baseOffset > lastBatch.baseOffset) return true;
  const found = new MarkOfBatch(batch);
  return (
    found.identity === lastBatch.identity &&
    (found.recordCount < lastBatch.recordCount || found.maxTimestampMs === lastBatch.maxTimestampMs)
  );
}
