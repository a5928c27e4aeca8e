/**
 * Finds out whether a mirror of a compacted topic has the rows of its source: the same latest record for each key. It
 * has not if the source removed a tombstone before the mirror copied it. The audit reads the whole log of the source,
 * and needs no clock. The mirror goes on copying meanwhile.
 */
import { offset, type BatchView } from '@odradek/protocol';
import { compareBatches, overlap, readOwn, type ComparedLogs } from './compared-logs.ts';
import { RowDifferences, type Holder } from './row-differences.ts';
import type { SourcePage } from './source-reader.ts';

export type AuditResult = 'same' | 'historyChanged' | 'deletionsMissed';

const PAGE_BYTES = 1024 * 1024;
/** About 20 MB. */
const KEYS_MAX = 500_000;

export class RowAudit {
  readonly #rows = new RowDifferences(KEYS_MAX);
  /** The end of the mirror when the audit began. */
  readonly #endOffset: number;
  /** The records of both logs are compared up to here. */
  #next = 0;

  constructor(endOffset: number) {
    this.#endOffset = endOffset;
  }

  /** Compares one more response of the source. Undefined if more steps are needed. A failed step can be repeated. */
  async step(logs: ComparedLogs): Promise<AuditResult | undefined> {
    this.#next = Math.max(this.#next, logs.log.logStartOffset);
    if (this.#next >= this.#endOffset && this.#rows.count === 0) {
      if (!this.#rows.beginNextPass()) return 'same';
      this.#next = 0;
      return undefined;
    }
    const page = await logs.readSource(this.#next, PAGE_BYTES);
    if (page.isOutOfRange) {
      const sourceStart = await logs.sourceOffsetAt('earliest');
      if (sourceStart <= this.#next) return 'historyChanged';
      this.#next = sourceStart;
      return undefined;
    }
    if (page.batches.length > 0) return this.#compare(logs, page);
    // The source has no later record that could replace the rows that differ.
    return this.#next < this.#endOffset ? 'historyChanged' : 'deletionsMissed';
  }

  async #compare(logs: ComparedLogs, { batches }: SourcePage): Promise<AuditResult | undefined> {
    const { log } = logs;
    let own: BatchView[] = [];
    for (const theirs of batches) {
      let twin: BatchView | undefined;
      while (twin === undefined) {
        if (own.length === 0) own = (await readOwn(log, this.#next, PAGE_BYTES)).toReversed();
        const batch = own.at(-1);
        if (batch === undefined || batch.baseOffset >= theirs.nextOffset) break;
        own.pop();
        if (overlap(batch, theirs)) twin = batch;
        // The source has cleaned away a transaction that is still open here, so the marker was missed.
        else if (isUndecided(logs, batch)) return 'deletionsMissed';
        else await this.#add(logs, batch, undefined);
      }
      if (twin !== undefined && (await compareBatches(logs, twin, theirs)) === 'different')
        return 'historyChanged';
      await this.#add(logs, twin, theirs, own.length === 0 && twin === undefined);
    }
    return undefined;
  }

  /** Adds the records of a batch that one of the logs has, or both. */
  async #add(
    logs: ComparedLogs,
    own: BatchView | undefined,
    theirs: BatchView | undefined,
    isAhead = false,
  ): Promise<void> {
    const batch = (own ?? theirs)!;
    if (await hasRows(logs, batch)) {
      const ownRecords = own === undefined ? [] : await logs.recordsOf(own);
      const theirRecords = theirs === undefined ? [] : await logs.recordsOf(theirs);
      const ownOffsets = new Set(ownRecords.map((it) => it.offset));
      const theirOffsets = new Set(theirRecords.map((it) => it.offset));
      const holderOf = (at: (typeof ownRecords)[number]['offset']): Holder => {
        if (ownOffsets.has(at)) return theirOffsets.has(at) ? 'both' : 'mirror';
        return isAhead ? 'ahead' : 'source';
      };
      const records = [...ownRecords, ...theirRecords.filter((it) => !ownOffsets.has(it.offset))];
      for (const record of records.sort((a, b) => a.offset - b.offset))
        if (record.offset >= this.#next) this.#rows.add(record, holderOf(record.offset));
    }
    this.#next = batch.nextOffset;
  }
}

const isUndecided = ({ log }: ComparedLogs, batch: BatchView): boolean =>
  batch.isTransactional &&
  !batch.isControl &&
  batch.baseOffset >= log.lastStableOffset &&
  (batch.baseOffset >= log.highWatermark ||
    log
      .producerStates()
      .some(
        ({ producerId, currentTxnStartOffset: start }) =>
          producerId === batch.producerId && start >= 0 && start <= batch.baseOffset,
      ));

/** Markers and the records of transactions that are not committed change no row. */
const hasRows = async (logs: ComparedLogs, batch: BatchView): Promise<boolean> => {
  if (!batch.isTransactional) return true;
  if (batch.isControl || isUndecided(logs, batch)) return false;
  const aborted = await logs.log.abortedTransactions(batch.baseOffset, offset(batch.nextOffset));
  return !aborted.some(
    ({ producerId, firstOffset, lastOffset }) =>
      producerId === batch.producerId &&
      firstOffset <= batch.baseOffset &&
      batch.baseOffset <= lastOffset,
  );
};
