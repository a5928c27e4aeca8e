/**
 * Splits the bytes that were read from a log into batches, without decoding the records of data batches. Control
 * batches and batches of aborted transactions are marked as undeliverable, because no member of a share group may get
 * them.
 */
import type { BatchSpan } from '@odradek/coordinator/share-groups';
import { BatchView, parseEndTxnMarker, recordsIn } from '@odradek/protocol';
import type { PartitionRead } from '@odradek/replication';

/** A batch and its place in the bytes that were read. */
export interface LogBatch extends BatchSpan {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

type Read = Pick<PartitionRead, 'records' | 'abortedTransactions'>;

export interface BatchLimits {
  /** No more batches are returned after this many offsets, counted from the fetch offset. */
  readonly offsetsMax: number;
  readonly bytesMax: number;
  /** The first batch is returned even if it is larger than `bytesMax`. */
  readonly atLeastOneBatch: boolean;
}

/** Returns the batches of the read, beginning with the one that contains the fetch offset. */
export const batchesOf = (read: Read, fetchOffset: number, limits: BatchLimits): LogBatch[] => {
  const batches: LogBatch[] = [];
  const isAborted = abortedBatches(read.abortedTransactions);
  const enough = fetchOffset + limits.offsetsMax;
  let bytesLeft = limits.bytesMax;
  for (const bytes of read.records) {
    for (let start = 0; start < bytes.length;) {
      const batch = new BatchView(bytes, start);
      const { baseOffset: firstOffset, lastOffset } = batch;
      const end = start + batch.sizeBytes;
      // `isAborted` must see control batches, too, because they end transactions.
      const isDeliverable = isAborted?.(batch) !== true && !batch.isControl;
      if (lastOffset >= fetchOffset) {
        bytesLeft -= end - start;
        const isFirst = limits.atLeastOneBatch && batches.length === 0;
        if (bytesLeft < 0 && !isFirst) return batches;
        batches.push({ firstOffset, lastOffset, isDeliverable, bytes, start, end });
        if (lastOffset + 1 >= enough) return batches;
      }
      start = end;
    }
  }
  return batches;
};

/** The offset after the last batch. Undefined if there is none. */
export const endOf = ({ records }: Read): number | undefined => {
  const bytes = records.at(-1);
  let end: number | undefined;
  for (let start = 0; bytes !== undefined && start < bytes.length;) {
    const batch = new BatchView(bytes, start);
    end = batch.nextOffset;
    start += batch.sizeBytes;
  }
  return end;
};

interface OffsetRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

/** The bytes of the batches that contain acquired records. Both lists are in the order of their offsets. */
export const bytesWith = (
  acquired: readonly OffsetRange[],
  batches: readonly LogBatch[],
): Uint8Array[] => {
  const chunks: Uint8Array[] = [];
  let open: { readonly bytes: Uint8Array; readonly start: number; end: number } | undefined;
  const close = (): void => {
    if (open !== undefined) chunks.push(open.bytes.subarray(open.start, open.end));
  };
  let next = 0;
  for (const { firstOffset, lastOffset, bytes, start, end } of batches) {
    while (next < acquired.length && acquired[next]!.lastOffset < firstOffset) next += 1;
    if (next === acquired.length) break;
    if (acquired[next]!.firstOffset > lastOffset) continue;
    if (open?.bytes === bytes && open.end === start) open.end = end;
    else {
      close();
      open = { bytes, start, end };
    }
  }
  close();
  return chunks;
};

/**
 * Tells for each batch, in order, whether it belongs to an aborted transaction. Undefined if no transaction was
 * aborted.
 */
const abortedBatches = (
  transactions: Read['abortedTransactions'],
): ((batch: BatchView) => boolean) | undefined => {
  if (transactions === null || transactions.length === 0) return undefined;
  const coming = transactions.toSorted((a, b) => b.firstOffset - a.firstOffset);
  const aborted = new Set<number>();
  return (batch) => {
    if (!batch.isTransactional) return false;
    while (coming.length > 0 && coming.at(-1)!.firstOffset <= batch.lastOffset)
      aborted.add(coming.pop()!.producerId);
    if (!batch.isControl) return aborted.has(batch.producerId);
    for (const record of recordsIn(batch))
      if (parseEndTxnMarker(record)?.kind === 'abort') aborted.delete(batch.producerId);
    return false;
  };
};
