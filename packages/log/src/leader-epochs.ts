/**
 * Stores the start offset of each leader epoch in the log of one partition. Followers use the epochs to find where
 * their log differs from the leader's log (KIP-101, KIP-279). Consumers use the epochs to notice that the log was
 * truncated (KIP-320).
 */
import { leaderEpoch, offset } from '@odradek/protocol';
import type { LeaderEpoch, Offset } from '@odradek/protocol';

export interface EpochStart {
  readonly epoch: LeaderEpoch;
  readonly startOffset: Offset;
}

/** The end of an epoch. Both values are -1 if nothing is known. */
export interface EpochEnd {
  readonly epoch: LeaderEpoch;
  readonly endOffset: Offset;
}

export const UNDEFINED_EPOCH_END: EpochEnd = { epoch: leaderEpoch(-1), endOffset: offset(-1) };

export class LeaderEpochs {
  /**
   * Epochs and start offsets increase together. The list has one entry for each leader change, so a plain array is fast
   * enough.
   */
  #entries: EpochStart[];
  /**
   * Counts the changes, so that a caller can see whether the checkpoint file is up to date. The recovery point does not
   * move until a new entry is in the file. So recovery finds a missing epoch in the batches after the recovery point.
   */
  revision = 0;

  constructor(entries: readonly EpochStart[] = []) {
    this.#entries = [];
    for (const { epoch, startOffset } of entries) this.assign(epoch, startOffset);
    this.revision = 0;
  }

  get entries(): readonly EpochStart[] {
    return this.#entries;
  }

  get latestEpoch(): LeaderEpoch | undefined {
    return this.#entries.at(-1)?.epoch;
  }

  get earliest(): EpochStart | undefined {
    return this.#entries[0];
  }

  /**
   * Batches of `epoch` begin at `startOffset`. Removes entries that contradict this, which come from replaced parts of
   * the log.
   */
  assign(epoch: LeaderEpoch, startOffset: Offset): void {
    const latest = this.#entries.at(-1);
    if (latest !== undefined && epoch === latest.epoch && startOffset >= latest.startOffset) return;
    while (this.#entries.length > 0) {
      const last = this.#entries.at(-1)!;
      if (last.epoch < epoch && last.startOffset < startOffset) break;
      this.#entries.pop();
    }
    this.#entries.push({ epoch, startOffset });
    this.revision++;
  }

  /**
   * Returns the largest known epoch that is not above `requested` (or `requested` itself if all known epochs are
   * above it), and where it ends: at the start of the next epoch, or at the end of the log if it is the latest epoch.
   * Returns UNDEFINED_EPOCH_END if `requested` is above the latest epoch.
   */
  endOf(requested: LeaderEpoch, logEndOffset: Offset): EpochEnd {
    if (requested < 0) return UNDEFINED_EPOCH_END;
    if (requested === this.latestEpoch) return { epoch: requested, endOffset: logEndOffset };
    const next = this.#entries.findIndex((entry) => entry.epoch > requested);
    if (next < 0) return UNDEFINED_EPOCH_END;
    const floor = this.#entries[next - 1];
    return { epoch: floor?.epoch ?? requested, endOffset: this.#entries[next]!.startOffset };
  }

  epochAt(at: Offset): LeaderEpoch | undefined {
    return this.#entries.findLast((entry) => entry.startOffset <= at)?.epoch;
  }

  /** The log now ends at `endOffset`. */
  truncateFromEnd(endOffset: Offset): void {
    const kept = this.#entries.filter((entry) => entry.startOffset < endOffset);
    if (kept.length === this.#entries.length) return;
    this.#entries = kept;
    this.revision++;
  }

  /** The log now starts at `startOffset`, and so does the epoch that covers this offset. */
  truncateFromStart(startOffset: Offset): void {
    const first = this.#entries.findLastIndex((entry) => entry.startOffset <= startOffset);
    if (first < 0 || (first === 0 && this.#entries[0]!.startOffset === startOffset)) return;
    this.#entries = [
      { epoch: this.#entries[first]!.epoch, startOffset },
      ...this.#entries.slice(first + 1),
    ];
    this.revision++;
  }

  /** `earlier` are the epochs of the batches in front of the first entry. */
  prepend(earlier: readonly EpochStart[]): void {
    const last = earlier.at(-1);
    if (last === undefined) return;
    this.#entries = [...earlier, ...this.#entries.filter((entry) => entry.epoch > last.epoch)];
    this.revision++;
  }

  clear(): void {
    if (this.#entries.length === 0) return;
    this.#entries = [];
    this.revision++;
  }
}
