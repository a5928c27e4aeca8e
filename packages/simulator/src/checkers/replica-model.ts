/**
 * Models the log of one replica, so that the simulator knows the log even while the broker is down. The model is
 * built from the appends and truncations that the broker reports, and holds the base offset, epoch and digest of each
 * batch.
 */
export class ReplicaModel {
  /** The offset of the next record. */
  endOffset = 0;
  /** Records before this offset survive a power cut. */
  flushedOffset = 0;
  /** The high watermark since the log was last opened. */
  highWatermark = 0;
  readonly #bases: number[] = [];
  readonly #digests: number[] = [];
  readonly #epochs: number[] = [];

  opened(logStartOffset: number, logEndOffset: number): void {
    this.highWatermark = 0;
    if (logStartOffset > this.endOffset) this.#clear();
    this.truncate(logEndOffset);
    // A crash may have undone a truncation. Of the restored records only the end offset is known.
    this.endOffset = logEndOffset;
    this.flushedOffset = logEndOffset;
  }

  appended(baseOffset: number, nextOffset: number, epoch: number, digest: number): void {
    this.#bases.push(baseOffset);
    this.#epochs.push(epoch);
    this.#digests.push(digest);
    this.endOffset = nextOffset;
  }

  truncate(toOffset: number): void {
    while (this.#bases.length > 0 && this.#bases.at(-1)! >= toOffset) {
      this.#bases.pop();
      this.#epochs.pop();
      this.#digests.pop();
    }
    if (toOffset < this.endOffset) this.endOffset = toOffset;
    if (toOffset < this.flushedOffset) this.flushedOffset = toOffset;
  }

  reset(atOffset: number): void {
    this.#clear();
    this.endOffset = atOffset;
    this.flushedOffset = atOffset;
    this.highWatermark = atOffset;
  }

  /** The batches with base offsets in [from, to), in order. */
  *between(from: number, to: number): Iterable<{ readonly base: number; readonly digest: number }> {
    for (let at = this.#firstFrom(from); at < this.#bases.length; at += 1) {
      const base = this.#bases[at]!;
      if (base >= to) return;
      yield { base, digest: this.#digests[at]! };
    }
  }

  /** The epoch of the last batch before this offset. Undefined if there is none, or if the epoch is unknown. */
  epochBefore(offset: number): number | undefined {
    return this.#epochs[this.#firstFrom(offset) - 1];
  }

  #firstFrom(offset: number): number {
    let low = 0;
    let high = this.#bases.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#bases[middle]! < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #clear(): void {
    this.#bases.length = 0;
    this.#epochs.length = 0;
    this.#digests.length = 0;
    this.endOffset = 0;
    this.flushedOffset = 0;
  }
}
