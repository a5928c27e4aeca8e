/**
 * Tracks the idempotent and transactional producers of a partition (KIP-98). For each producer it keeps the producer
 * epoch, the coordinator epoch, the open transaction, and the last five batches. A new batch is checked against these
 * five to detect duplicates and gaps in the sequence numbers.
 */
import { offset, ErrorCode, SHARED_PRODUCER_ID } from '@odradek/protocol';
import type { BatchView, EndTxnMarker, Offset, ProducerId } from '@odradek/protocol';
import { emptiedIn } from '#fillers';
import { BATCHES_KEPT_PER_PRODUCER } from './limits.ts';
import type { AbortedTransaction } from './transaction-index.ts';
import type {
  AppendOrigin,
  ProducerEntry,
  CompletedTransaction,
  ProducerVerdict,
} from './producer-entry.ts';
import { NO_TRANSACTION, NO_EPOCH } from './producer-entry.ts';
import { duplicateOf, sequenceProblem, gapProblem, fenced, refused } from './sequence-check.ts';

const ACCEPTED: ProducerVerdict = { status: 'accepted' };

export interface CheckOptions {
  readonly origin: AppendOrigin;
  /** From version 2 on a marker has its own epoch, which is above the epoch of the transaction (KIP-890). */
  readonly transactionVersion?: number | undefined;
  /** Number of the client connection that sent the batch. Later connections have higher numbers. */
  readonly connection?: number | undefined;
}

/**
 * If a batch is refused as out of order, the producer concludes that the batches before it are not in the log either.
 * The producer sends all of these batches again, with new sequence numbers in a new epoch (KIP-360). But the first
 * copies of the missing batches may still arrive over a connection that the producer has closed. So after the refusal,
 * batches of the old epoch are also refused if they come over an earlier connection. Otherwise their records would be
 * in the log twice.
 */
export class ProducerStates {
  readonly #producers = new Map<ProducerId, ProducerEntry>();
  /**
   * Maps the first offset of each open transaction to its producer. After a load the entries are not in offset order,
   * so all are searched.
   */
  readonly #open = new Map<Offset, ProducerId>();
  /** Completed transactions whose markers may not yet be below the high watermark. */
  #unreplicated: CompletedTransaction[] = [];
  /** The state covers the log up to this offset. */
  endOffset: Offset;
  /**
   * The last stable offset stops here: at the first offset of the oldest open transaction. Undefined if there is none.
   *
   * A transaction counts as open until the high watermark is above its commit or abort marker. Otherwise a reader could
   * see the result of a transaction whose marker is lost later.
   */
  firstUnstableOffset: Offset | undefined;

  constructor(endOffset: Offset) {
    this.endOffset = endOffset;
  }

  get size(): number {
    return this.#producers.size;
  }

  entries(): IterableIterator<ProducerEntry> {
    return this.#producers.values();
  }

  get(id: ProducerId): ProducerEntry | undefined {
    return this.#producers.get(id);
  }

  /**
   * The entry of an aborted transaction in the transaction index. It contains the last stable offset after the marker.
   */
  abortedEntry({
    producerId: id,
    firstOffset,
    lastOffset,
  }: CompletedTransaction): AbortedTransaction {
    let stable = lastOffset + 1;
    for (const [start, other] of this.#open) if (other !== id && start < stable) stable = start;
    return { producerId: id, firstOffset, lastOffset, lastStableOffset: offset(stable) };
  }

  /** Decides whether a batch can be appended. `marker` is the content of a control batch. */
  check(
    batch: BatchView,
    marker: EndTxnMarker | undefined,
    { origin, transactionVersion = 0, connection }: CheckOptions,
  ): ProducerVerdict {
    if (origin === 'replica') return ACCEPTED;
    const id = batch.producerId;
    const entry = this.#producers.get(id);
    const epoch = batch.producerEpoch;
    const known = entry?.epoch ?? NO_EPOCH;
    if (marker !== undefined) {
      if (epoch < known || (transactionVersion >= 2 && epoch === known))
        return fenced(id, epoch, known);
      if (entry !== undefined && entry.coordinatorEpoch > marker.coordinatorEpoch) {
        return refused(
          ErrorCode.TRANSACTION_COORDINATOR_FENCED,
          `producer ${id}: a marker has coordinator epoch ${marker.coordinatorEpoch}, but an earlier one had ${entry.coordinatorEpoch}`,
        );
      }
      return ACCEPTED;
    }
    if (origin === 'client' && entry !== undefined && entry.epoch === epoch) {
      const batchMetadata = duplicateOf(entry, batch.baseSequence, batch.lastSequence);
      if (batchMetadata !== undefined) return { status: 'duplicate', batchMetadata };
    }
    if (epoch < known) return fenced(id, epoch, known);
    if (origin === 'client') {
      // With KIP-890 each transaction has its own epoch and starts at sequence 0. The state of a producer cannot expire
      // during a transaction. So a producer without state must start at 0, too.
      const mustBeKnown = transactionVersion >= 2 && batch.isTransactional;
      const problem =
        sequenceProblem(entry, epoch, batch.baseSequence, mustBeKnown) ??
        gapProblem(entry, epoch, connection);
      if (problem !== undefined)
        return refused(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, `producer ${id}: ${problem}`);
    }
    if (entry !== undefined && entry.txnFirstOffset >= 0 && !batch.isTransactional) {
      return refused(
        ErrorCode.INVALID_TXN_STATE,
        `producer ${id} has an open transaction since offset ${entry.txnFirstOffset}, but sent a batch that is not part of it`,
      );
    }
    return ACCEPTED;
  }

  /** Whether the batch repeats a batch of this log, or belongs to a transaction that is open in this log. */
  hasBegun({ producerId, producerEpoch, baseSequence, lastSequence }: BatchView): boolean {
    const entry = this.#producers.get(producerId);
    if (entry === undefined || entry.epoch !== producerEpoch) return false;
    return (
      entry.txnFirstOffset >= 0 || duplicateOf(entry, baseSequence, lastSequence) !== undefined
    );
  }

  /** Remembers that a batch was refused as out of order. */
  noteGap({ producerId, producerEpoch: epoch }: BatchView, connection: number | undefined): void {
    const entry = this.#producers.get(producerId);
    // The connections of the shared producer belong to different servers, so none replaces another.
    if (entry === undefined || connection === undefined || producerId === SHARED_PRODUCER_ID)
      return;
    const { gap } = entry;
    if (gap?.epoch !== epoch || gap.connection < connection) entry.gap = { epoch, connection };
  }

  /**
   * Records a batch that is in the log with its final offsets. This happens after an append and during recovery.
   * Returns the transaction that the marker ends.
   */
  apply(stored: BatchView, marker: EndTxnMarker | undefined): CompletedTransaction | undefined {
    const batch = stored.isControl ? (emptiedIn(stored) ?? stored) : stored;
    this.endOffset = batch.nextOffset;
    const id = batch.producerId;
    if (id < 0 || (batch.isControl && marker === undefined)) return undefined;
    let entry = this.#producers.get(id);
    if (entry === undefined) {
      entry = {
        producerId: id,
        epoch: NO_EPOCH,
        coordinatorEpoch: -1,
        lastTimestampMs: -1,
        txnFirstOffset: NO_TRANSACTION,
        batches: [],
      };
      this.#producers.set(id, entry);
    }
    const epoch = batch.producerEpoch;
    if (entry.epoch !== epoch) {
      entry.epoch = epoch;
      entry.batches = [];
    }
    entry.lastTimestampMs = batch.maxTimestampMs;
    if (marker !== undefined) return this.#complete(entry, batch.lastOffset, marker);
    if (entry.batches.length === BATCHES_KEPT_PER_PRODUCER) entry.batches.shift();
    entry.batches.push({
      lastSequence: batch.lastSequence,
      lastOffset: batch.lastOffset,
      offsetDelta: batch.lastOffsetDelta,
      timestampMs: batch.maxTimestampMs,
    });
    if (batch.isTransactional && entry.txnFirstOffset < 0) {
      entry.txnFirstOffset = batch.baseOffset;
      this.#open.set(batch.baseOffset, id);
      this.#holdBack(batch.baseOffset);
    }
    return undefined;
  }

  /** Loads a snapshot that covers the log up to `endOffset`. */
  load(entries: readonly ProducerEntry[], endOffset: Offset): void {
    this.clear(endOffset);
    for (const entry of entries) {
      this.#producers.set(entry.producerId, entry);
      if (entry.txnFirstOffset >= 0) this.#open.set(entry.txnFirstOffset, entry.producerId);
    }
    this.#findFirstUnstable();
  }

  clear(endOffset: Offset): void {
    this.#producers.clear();
    this.#open.clear();
    this.#unreplicated = [];
    this.firstUnstableOffset = undefined;
    this.endOffset = endOffset;
  }

  /** Markers below the high watermark cannot be lost any more. */
  highWatermarkMoved(highWatermark: Offset): void {
    if (this.#unreplicated.length === 0) return;
    this.#unreplicated = this.#unreplicated.filter(({ lastOffset }) => lastOffset >= highWatermark);
    this.#findFirstUnstable();
  }

  /** Removes producers without an open transaction whose last timestamp is too old (producer.id.expiration.ms). */
  expire(nowMs: number, expirationMs: number): void {
    for (const entry of this.#producers.values()) {
      if (entry.txnFirstOffset < 0 && nowMs - entry.lastTimestampMs >= expirationMs)
        this.#producers.delete(entry.producerId);
    }
  }

  #holdBack(firstOffset: Offset): void {
    if (firstOffset < (this.firstUnstableOffset ?? Infinity))
      this.firstUnstableOffset = firstOffset;
  }

  #findFirstUnstable(): void {
    this.firstUnstableOffset = undefined;
    for (const firstOffset of this.#open.keys()) this.#holdBack(firstOffset);
    for (const { firstOffset } of this.#unreplicated) this.#holdBack(firstOffset);
  }

  #complete(
    entry: ProducerEntry,
    markerOffset: Offset,
    marker: EndTxnMarker,
  ): CompletedTransaction | undefined {
    entry.coordinatorEpoch = marker.coordinatorEpoch;
    entry.ended = (entry.ended ?? 0) + 1;
    const firstOffset = entry.txnFirstOffset;
    if (firstOffset < 0) return undefined;
    entry.txnFirstOffset = NO_TRANSACTION;
    this.#open.delete(firstOffset);
    const completed = {
      producerId: entry.producerId,
      firstOffset,
      lastOffset: markerOffset,
      isAborted: marker.kind === 'abort',
    };
    this.#unreplicated.push(completed);
    return completed;
  }
}
