/**
 * The time index of a segment (`.timeindex`) maps timestamps to offsets. Each entry pairs an offset with the largest
 * timestamp that occurs in the segment up to that offset. A missing or damaged index is rebuilt from the log.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { Entries } from './entries.ts';
import { readInt64, writeInt64 } from './int64.ts';

/**
 * An entry has a timestamp (int64), and an offset relative to the base offset of the segment (int32). Both increase
 * from entry to entry.
 */
export const TIME_ENTRY_BYTES = 12;

export interface TimestampOffset {
  /** -1 if no record has a timestamp. */
  readonly timestampMs: number;
  readonly offset: Offset;
}

export class TimeIndex {
  readonly baseOffset: Offset;
  readonly #entries = new Entries(TIME_ENTRY_BYTES);

  constructor(baseOffset: Offset) {
    this.baseOffset = baseOffset;
  }

  /**
   * Returns undefined if the bytes are not an index of this segment. The index must then be rebuilt. Zeros at the end
   * are ignored.
   */
  static load(baseOffset: Offset, bytes: Uint8Array, endOffset: Offset): TimeIndex | undefined {
    const index = new TimeIndex(baseOffset);
    if (bytes.length % TIME_ENTRY_BYTES !== 0) return undefined;
    index.#entries.fill(bytes, bytes.length / TIME_ENTRY_BYTES);
    let lastTimestampMs = -1;
    let lastOffset = -1;
    for (let n = 0; n < index.count; n++) {
      const { timestampMs, offset: at } = index.entry(n);
      const isZero = timestampMs === 0 && at === baseOffset && (n > 0 || index.count > 1);
      if (isZero && bytes.subarray(n * TIME_ENTRY_BYTES).every((byte) => byte === 0)) {
        index.#entries.truncate(n);
        break;
      }
      if (timestampMs <= lastTimestampMs || at <= lastOffset || at >= endOffset) return undefined;
      lastTimestampMs = timestampMs;
      lastOffset = at;
    }
    return index;
  }

  get count(): number {
    return this.#entries.count;
  }

  /** Size in memory. */
  get sizeBytes(): number {
    return this.#entries.bytes.length;
  }

  /** The content of the file. */
  get bytes(): Uint8Array {
    return this.#entries.used;
  }

  /** Once the segment is complete, the last entry has the largest timestamp of the whole segment. */
  get last(): TimestampOffset | undefined {
    return this.count === 0 ? undefined : this.entry(this.count - 1);
  }

  entry(n: number): TimestampOffset {
    const { view } = this.#entries;
    return {
      timestampMs: readInt64(view, n * TIME_ENTRY_BYTES),
      offset: offset(this.baseOffset + view.getInt32(n * TIME_ENTRY_BYTES + 8)),
    };
  }

  /**
   * Adds an entry if the maximum has grown since the last one. This is called for each entry of the offset index, and
   * at the end of the segment.
   */
  append(timestampMs: number, at: Offset): void {
    if (timestampMs < 0) return;
    const last =
      this.count === 0 ? -1 : readInt64(this.#entries.view, (this.count - 1) * TIME_ENTRY_BYTES);
    if (timestampMs <= last) return;
    const entryAt = this.#entries.push();
    writeInt64(this.#entries.view, entryAt, timestampMs);
    this.#entries.view.setInt32(entryAt + 8, at - this.baseOffset);
  }

  /**
   * Returns the last entry whose timestamp is not later than `timestampMs`, or undefined if there is none. No record up
   * to the offset of the entry is later.
   */
  entryBefore(timestampMs: number): TimestampOffset | undefined {
    const { view } = this.#entries;
    const n =
      this.#entries.firstBeyond(
        (index) => readInt64(view, index * TIME_ENTRY_BYTES) > timestampMs,
      ) - 1;
    return n < 0 ? undefined : this.entry(n);
  }

  /** Drops the entries with an offset of `end` or higher. */
  truncateTo(end: Offset): void {
    const relative = end - this.baseOffset;
    this.#entries.truncate(
      this.#entries.firstBeyond(
        (index) => this.#entries.view.getInt32(index * TIME_ENTRY_BYTES + 8) >= relative,
      ),
    );
  }
}
