/**
 * Compaction removes a tombstone after some time, so a handler with `previous` that was far behind may miss a removal. This
 * notices the offsets without a record during one claim, and has such removals written again. A log that has lost its
 * end counts as one with gaps, and its rows may also have gone back to earlier versions.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { HandlerParts } from './open-writes.ts';
import { PreviousRows } from './previous-rows.ts';
import type { Progress } from './progress.ts';
import { repairRows } from './repairs.ts';

const RETRY_MS = 5000;

export class Gaps {
  readonly #parts: HandlerParts;
  readonly #partition: FollowedPartition;
  readonly #claimed: Progress;
  #noticed: number;
  #mended = 0;
  #mending: Promise<void> | undefined;
  /** The timestamp of the last record that was read. */
  #lastMs = -Infinity;

  constructor(parts: HandlerParts, partition: FollowedPartition, claimed: Progress) {
    this.#parts = parts;
    this.#partition = partition;
    this.#claimed = claimed;
    this.#noticed = claimed.hasGaps ? 1 : 0;
  }

  get isDue(): boolean {
    return this.#noticed > this.#mended;
  }

  get mayMend(): boolean {
    return this.isDue && this.#mending === undefined;
  }

  /** Takes what the log still has of the claim's unfinished writes. */
  noteResumed(records: readonly LogRecord[]): void {
    if (this.#claimed.shelf && records.length < this.#claimed.open.length) this.#noticed++;
  }

  noteRead(
    from: number,
    read: { readonly records: readonly LogRecord[]; readonly next: number },
  ): void {
    if (this.#claimed.shelf === undefined) return;
    // Transactions leave gaps, too. Behind a recent record, no tombstone is old enough to be gone.
    const recentMs = this.#parts.services.clock.wallTimeMs() - this.#partition.tombstonesMs;
    let expected = from;
    for (const { offset, timestampMs } of read.records) {
      if (offset > expected && this.#lastMs <= recentMs) this.#noticed++;
      expected = offset + 1;
      this.#lastMs = timestampMs;
    }
    if (read.next > expected && this.#lastMs <= recentMs) this.#noticed++;
  }

  /** It runs beside the handler's calls, because it reads all that the handler has, and the claim must be renewed meanwhile. */
  mend(waiting: readonly LogRecord[]): void {
    this.#mending = this.#compare(waiting).then(() => void (this.#mending = undefined));
  }

  /** Never rejects. */
  async #compare(waiting: readonly LogRecord[]): Promise<void> {
    const { services, calls } = this.#parts;
    const { name: handler } = calls.handler;
    const noticed = this.#noticed;
    const end = this.#partition.nextOffset;
    try {
      const rows = await PreviousRows.of(services, handler, this.#partition);
      await rows.repeatRemovals(waiting);
      await repairRows(this.#parts, this.#partition, rows, waiting, end);
      this.#mended = noticed;
    } catch (error) {
      if (!this.#partition.changes.isClosed)
        services.warnings.warn('a handler cannot go on now', { handler, error });
      await this.#partition.changes.pause(RETRY_MS).catch(() => {});
    }
  }
}
