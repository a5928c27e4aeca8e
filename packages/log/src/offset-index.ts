/**
 * The offset index of a segment (`.index`) maps offsets to byte positions in the segment file. It is sparse, with about
 * one entry for every index.interval.bytes. To find an offset, a reader looks up the nearest earlier entry and scans
 * the batches from that entry's position. The index is derived from the log and can be rebuilt.
 */
import { offset, position } from '@odradek/protocol';
import type { Offset, Position } from '@odradek/protocol';
import { Entries } from './entries.ts';

/**
 * An entry has two numbers (int32), which both increase from entry to entry:
 *
 * - the last offset of a batch, relative to the base offset of the segment
 * - the position of the batch
 */
export const OFFSET_ENTRY_BYTES = 8;

export interface OffsetPosition {
  /** Last offset of the batch at `position`. */
  readonly offset: Offset;
  readonly position: Position;
}

export class OffsetIndex {
  readonly baseOffset: Offset;
  readonly #entries = new Entries(OFFSET_ENTRY_BYTES);

  constructor(baseOffset: Offset) {
    this.baseOffset = baseOffset;
  }

  /**
   * Returns undefined if the bytes are not an index of this segment; then it must be rebuilt. Cuts zeros at the end,
   * because Kafka preallocates space.
   */
  static load(
    baseOffset: Offset,
    bytes: Uint8Array,
    segmentBytes: number,
  ): OffsetIndex | undefined {
    const index = new OffsetIndex(baseOffset);
    if (bytes.length % OFFSET_ENTRY_BYTES !== 0) return undefined;
    index.#entries.fill(bytes, bytes.length / OFFSET_ENTRY_BYTES);
    const { view } = index.#entries;
    let lastOffset = -1;
    let lastPosition = -1;
    for (let n = 0; n < index.count; n++) {
      const relative = view.getInt32(n * OFFSET_ENTRY_BYTES);
      const at = view.getInt32(n * OFFSET_ENTRY_BYTES + 4);
      if (
        relative === 0 &&
        at === 0 &&
        bytes.subarray(n * OFFSET_ENTRY_BYTES).every((byte) => byte === 0)
      ) {
        index.#entries.truncate(n);
        break;
      }
      if (relative <= lastOffset || at <= lastPosition || at >= segmentBytes) return undefined;
      lastOffset = relative;
      lastPosition = at;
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

  get last(): OffsetPosition | undefined {
    return this.count === 0 ? undefined : this.entry(this.count - 1);
  }

  entry(n: number): OffsetPosition {
    const { view } = this.#entries;
    return {
      offset: offset(this.baseOffset + view.getInt32(n * OFFSET_ENTRY_BYTES)),
      position: position(view.getInt32(n * OFFSET_ENTRY_BYTES + 4)),
    };
  }

  append(lastOffset: Offset, at: number): void {
    const entryAt = this.#entries.push();
    this.#entries.view.setInt32(entryAt, lastOffset - this.baseOffset);
    this.#entries.view.setInt32(entryAt + 4, at);
  }

  /**
   * Returns the last entry at or below `target`. All batches before its position end below `target`. Returns undefined
   * if the search must start at position 0.
   */
  entryBefore(target: Offset): OffsetPosition | undefined {
    const relative = target - this.baseOffset;
    const { view } = this.#entries;
    const n =
      this.#entries.firstBeyond((index) => view.getInt32(index * OFFSET_ENTRY_BYTES) > relative) -
      1;
    return n < 0 ? undefined : this.entry(n);
  }

  /** Position from which to search for the batch that contains `target`. */
  positionBefore(target: Offset): Position {
    return this.entryBefore(target)?.position ?? position(0);
  }

  /** The last indexed batch boundary at or below the position `limit`. */
  boundaryBefore(limit: number): Position {
    const n =
      this.#entries.firstBeyond(
        (index) => this.#entries.view.getInt32(index * OFFSET_ENTRY_BYTES + 4) > limit,
      ) - 1;
    return n < 0 ? position(0) : position(this.#entries.view.getInt32(n * OFFSET_ENTRY_BYTES + 4));
  }

  /** Drops the entries of batches that end at `end` or later. */
  truncateTo(end: Offset): void {
    const relative = end - this.baseOffset;
    this.#entries.truncate(
      this.#entries.firstBeyond(
        (index) => this.#entries.view.getInt32(index * OFFSET_ENTRY_BYTES) >= relative,
      ),
    );
  }
}
