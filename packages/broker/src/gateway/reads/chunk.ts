/**
 * A gateway is a proxy between Kafka clients and a cluster. This file defines a chunk: the record batches that the
 * gateway has received from the cluster in one fetch response. The gateway keeps chunks in memory, so that several
 * clients can read the same batches.
 */
import { batchesIn, offset, producerId, type Body, type fetchResponse } from '@odradek/protocol';
import type { PartitionRead } from '@odradek/replication';

type Answered = Body<typeof fetchResponse>['responses'][number]['partitions'][number];

export interface Chunk {
  /** The offset that was requested. It may lie inside the first batch. */
  readonly fetchOffset: number;
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly bytes: Uint8Array;
  /** Null for read_uncommitted. */
  readonly abortedTransactions: PartitionRead['abortedTransactions'];
}

/** Returns undefined if the response has no whole batch. */
export function chunkOf(
  { records, abortedTransactions }: Pick<Answered, 'abortedTransactions' | 'records'>,
  fetchOffset: number,
): Chunk | undefined {
  let baseOffset = -1;
  let nextOffset = -1;
  let end = 0;
  for (const batch of batchesIn(records ?? NO_BYTES)) {
    if (baseOffset < 0) ({ baseOffset } = batch);
    ({ nextOffset } = batch);
    end = batch.start + batch.sizeBytes;
  }
  if (end === 0) return undefined;
  const part = records!.subarray(0, end);
  // The whole response stays in memory as long as a part of it is used. So a small part is copied.
  const bytes = part.length * 2 < part.buffer.byteLength ? part.slice() : part;
  return {
    fetchOffset,
    baseOffset,
    nextOffset,
    bytes,
    abortedTransactions:
      abortedTransactions?.map((it) => ({
        producerId: producerId(it.producerId),
        firstOffset: offset(it.firstOffset),
      })) ?? null,
  };
}

const NO_BYTES = new Uint8Array(0);

export interface Part {
  readonly bytes: Uint8Array;
  readonly nextOffset: number;
}

/**
 * Returns the batches from an offset on, up to a size. If `atLeastOneBatch` is set, the first batch is returned even if
 * it is larger.
 */
export function partOf(
  chunk: Chunk,
  fetchOffset: number,
  maxBytes: number,
  atLeastOneBatch: boolean,
): Part {
  if (fetchOffset <= chunk.baseOffset && chunk.bytes.length <= maxBytes) return chunk;
  let start = -1;
  let end = 0;
  let nextOffset = fetchOffset;
  for (const batch of batchesIn(chunk.bytes)) {
    if (batch.nextOffset <= fetchOffset) continue;
    const batchEnd = batch.start + batch.sizeBytes;
    if (start < 0) {
      if (batch.sizeBytes > maxBytes && !atLeastOneBatch) break;
      ({ start } = batch);
    } else if (batchEnd - start > maxBytes) break;
    end = batchEnd;
    ({ nextOffset } = batch);
  }
  return { bytes: start < 0 ? NO_BYTES : chunk.bytes.subarray(start, end), nextOffset };
}

/** The leader epoch of the batch that ends at an offset. Undefined if the chunk has no such batch. */
export function epochBefore(chunk: Chunk, offset: number): number | undefined {
  for (const batch of batchesIn(chunk.bytes))
    if (batch.nextOffset === offset) return batch.leaderEpoch;
  return undefined;
}
