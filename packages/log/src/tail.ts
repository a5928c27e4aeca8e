/**
 * Keeps the newest batches of a log in memory. A new batch is copied into a chunk of memory, and the chunk is then
 * written to disk. Readers near the end of the log get views of the chunks, not copies.
 *
 * Invariants:
 *
 * - All bytes that are not on disk yet are in chunks.
 * - The chunks of a segment have no gaps between them, and reach to the end of the segment.
 * - The oldest chunk is dropped first, and only when it is completely on disk.
 * - The buffer of a dropped chunk may be reused, unless a reader got a view of that buffer.
 */
import { moveBatch, type BatchView } from '@odradek/protocol';
import {
  CHUNK_BUSY_MS,
  CHUNK_BYTES_MAX,
  CHUNK_BYTES_MIN,
  OWN_BUFFER_BYTES_MIN,
  TAIL_BYTES_PER_LOG_MAX,
} from './limits.ts';
import type { Segment } from './segment.ts';
import type { TailBudget } from './tail-budget.ts';
import type { TailChunk } from './tail-chunk.ts';

export class Tail {
  readonly #budget: TailBudget;
  #chunks: TailChunk[] = [];
  /** The last chunk, if it has room. */
  #open: TailChunk | undefined;
  #sizeBytes = 0;
  #nextChunkBytes = CHUNK_BYTES_MIN;

  constructor(budget: TailBudget) {
    this.#budget = budget;
  }

  /** Copies the batch to the end of the segment, and makes the view stand for the copy. */
  stage(segment: Segment, batch: BatchView): TailChunk {
    const open = this.#open;
    const fits = open?.segment === segment && open.used + batch.sizeBytes <= open.bytes.length;
    const chunk = fits ? open : this.#newChunk(segment, batch.sizeBytes);
    moveBatch(batch, chunk.bytes, chunk.used);
    chunk.used += batch.sizeBytes;
    return chunk;
  }

  /** Position from which the segment is in memory. Undefined if no part of it is. */
  startOf(segment: Segment): number | undefined {
    const first =
      this.#chunks[this.#countBefore((chunk) => chunk.segment.baseOffset >= segment.baseOffset)];
    return first !== undefined && first.segment === segment ? first.position : undefined;
  }

  /** Returns the chunk that contains the byte at `position`. */
  chunkAt(segment: Segment, position: number): TailChunk | undefined {
    const behind = this.#countBefore(({ segment: other, position: at }) =>
      other === segment ? at > position : other.baseOffset > segment.baseOffset,
    );
    const chunk = this.#chunks[behind - 1];
    return chunk !== undefined &&
      chunk.segment === segment &&
      position < chunk.position + chunk.used
      ? chunk
      : undefined;
  }

  /**
   * Returns the bytes [from, to) of the segment as views. All of them must be in memory. The chunks count as shared
   * afterwards.
   */
  views(segment: Segment, from: number, to: number): Uint8Array[] {
    const views: Uint8Array[] = [];
    for (let at = from; at < to;) {
      const chunk = this.chunkAt(segment, at)!;
      const end = Math.min(to, chunk.position + chunk.used);
      views.push(chunk.bytes.subarray(at - chunk.position, end - chunk.position));
      chunk.isShared = true;
      at = end;
    }
    return views;
  }

  /** Drops the oldest chunk if it is completely on disk. */
  evictFirst(): boolean {
    const chunk = this.#chunks[0];
    if (chunk === undefined || chunk.used === 0 || chunk.written < chunk.used) return false;
    this.#chunks.shift();
    this.#forget(chunk);
    return true;
  }

  isFirst(chunk: TailChunk): boolean {
    return this.#chunks[0] === chunk;
  }

  /** Drops the chunks of this segment and of earlier ones. All of them must be on disk. */
  dropUpTo(segment: Segment): void {
    while (
      this.#chunks[0] !== undefined &&
      this.#chunks[0].segment.baseOffset <= segment.baseOffset &&
      this.evictFirst()
    );
  }

  /** Drops everything. No writer may still need the bytes. */
  clear(): void {
    for (const chunk of this.#chunks) this.#forget(chunk);
    this.#chunks = [];
  }

  /** Drops chunks above the limit for one log, as far as they are on disk. */
  trim(): void {
    while (this.#sizeBytes > TAIL_BYTES_PER_LOG_MAX && this.evictFirst());
  }

  /** Number of chunks before the first one for which `isBehind` is true. */
  #countBefore(isBehind: (chunk: TailChunk) => boolean): number {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBehind(this.#chunks[middle]!)) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #forget(chunk: TailChunk): void {
    if (this.#open === chunk) this.#open = undefined;
    this.#sizeBytes -= chunk.bytes.length;
    this.#budget.removed(chunk);
  }

  #newChunk(segment: Segment, length: number): TailChunk {
    const open = this.#open;
    const nowMs = this.#budget.nowMs();
    if (length >= OWN_BUFFER_BYTES_MIN) {
      // The next batches must follow this one. So the room that is left in the previous chunk cannot be used.
      this.#open = undefined;
      return this.#add(segment, this.#budget.take(length), nowMs);
    }
    if (open !== undefined && nowMs - open.openedMs < CHUNK_BUSY_MS)
      this.#nextChunkBytes = Math.min(CHUNK_BYTES_MAX, this.#nextChunkBytes * 2);
    else this.#nextChunkBytes = CHUNK_BYTES_MIN;
    while (this.#nextChunkBytes < length) this.#nextChunkBytes *= 2;
    return (this.#open = this.#add(segment, this.#budget.take(this.#nextChunkBytes), nowMs));
  }

  #add(segment: Segment, bytes: Uint8Array, nowMs: number): TailChunk {
    const chunk: TailChunk = {
      tail: this,
      segment,
      position: segment.sizeBytes,
      bytes,
      openedMs: nowMs,
      used: 0,
      written: 0,
      isShared: false,
    };
    this.#chunks.push(chunk);
    this.#sizeBytes += bytes.length;
    this.trim();
    this.#budget.added(chunk);
    return chunk;
  }
}
