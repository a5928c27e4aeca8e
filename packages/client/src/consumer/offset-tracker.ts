/**
 * Decides which offset of a partition may be committed when several records are processed at once. The highest safe
 * offset is that of the first unprocessed record. If the consumer committed a later offset and then crashed, the group
 * would skip this record.
 */
export class OffsetTracker {
  /** Offsets that were returned, rising. Those before index `#head` are processed. */
  #pending: number[] = [];
  #head = 0;
  /**
   * Processed records after the first unprocessed record. Most records are processed in order and are never added here.
   */
  readonly #finished = new Set<number>();
  /** The offset after the last one that was returned or skipped (markers, aborted records). */
  #end: number;

  constructor(start: number) {
    this.#end = start;
  }

  /** The offset that may be committed: that of the first unprocessed record. */
  get committable(): number {
    return this.#pending[this.#head] ?? this.#end;
  }

  get hasUnprocessed(): boolean {
    return this.#head < this.#pending.length;
  }

  /** A record was returned. Call this in the order of offsets. */
  started(offset: number): void {
    this.#pending.push(offset);
    if (offset >= this.#end) this.#end = offset + 1;
  }

  /** All records before `offset` were returned or skipped. */
  passed(offset: number): void {
    if (offset > this.#end) this.#end = offset;
  }

  finished(offset: number): void {
    if (offset === this.#pending[this.#head]) this.#head += 1;
    else this.#finished.add(offset);
    if (this.#finished.size > 0)
      while (this.hasUnprocessed && this.#finished.delete(this.#pending[this.#head]!))
        this.#head += 1;
    if (!this.hasUnprocessed) {
      this.#pending.length = 0;
      this.#head = 0;
      if (this.#finished.size > 0) this.#finished.clear();
    } else if (this.#head > 1024 && this.#head * 2 > this.#pending.length) {
      this.#pending = this.#pending.slice(this.#head);
      this.#head = 0;
    }
  }
}
