/**
 * Decides which transactional batches are removed during compaction. Batches of aborted transactions are removed at
 * once. The commit or abort marker of a transaction stays as long as the log contains batches of the transaction.
 */
import type { BatchView, EndTxnMarker, Offset, ProducerId } from '@odradek/protocol';
import type { AbortedTransaction } from '../transaction-index.ts';

interface OngoingAbort {
  readonly transaction: AbortedTransaction;
  hasBatches: boolean;
}

/**
 * The caller first passes the aborted transactions of a range. Then the caller passes every batch of the range in
 * offset order.
 */
export class TransactionFilter {
  readonly #committed = new Set<ProducerId>();
  readonly #aborts = new Map<ProducerId, OngoingAbort>();
  /** Aborted transactions that start after the current position, ordered by first offset. */
  #upcoming: AbortedTransaction[] = [];
  /** Aborted transactions that still have batches in the segment that is being written, ordered by marker. */
  retained: AbortedTransaction[] = [];

  addAborted(aborted: readonly AbortedTransaction[]): void {
    this.#upcoming = [...this.#upcoming, ...aborted].sort((a, b) => a.firstOffset - b.firstOffset);
  }

  /** Returns true if this data batch belongs to an aborted transaction and can be removed. */
  isAborted(batch: BatchView): boolean {
    this.#advanceTo(batch.lastOffset);
    if (!batch.isTransactional) return false;
    const abort = this.#aborts.get(batch.producerId);
    if (abort === undefined) {
      this.#committed.add(batch.producerId);
      return false;
    }
    abort.hasBatches = true;
    return true;
  }

  /**
   * Returns true if this control batch can be removed because its transaction has no batches left. `marker` is
   * undefined if the batch holds no marker.
   *
   * The first cleaning with this result sets a time for the removal of the marker (the delete horizon). The first
   * cleaning after this time removes the marker.
   */
  isMarkerObsolete(batch: BatchView, marker: EndTxnMarker | undefined): boolean {
    this.#advanceTo(batch.lastOffset);
    // Either an earlier cleaning emptied the batch, or it holds another kind of control record, which stays.
    if (marker === undefined) return batch.recordCount === 0;
    if (marker.kind === 'commit') return !this.#committed.delete(batch.producerId);
    const abort = this.#aborts.get(batch.producerId);
    this.#aborts.delete(batch.producerId);
    if (abort?.hasBatches !== true) return true;
    this.retained.push(abort.transaction);
    return false;
  }

  #advanceTo(upTo: Offset): void {
    while (this.#upcoming[0] !== undefined && this.#upcoming[0].firstOffset <= upTo) {
      const transaction = this.#upcoming.shift()!;
      if (!this.#aborts.has(transaction.producerId))
        this.#aborts.set(transaction.producerId, { transaction, hasBatches: false });
    }
  }
}
