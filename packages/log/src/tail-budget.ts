/**
 * Limits the total memory that logs use to cache their newest batches. Each log allocates this memory in chunks
 * (tail.ts). When the limit is reached, the oldest chunks are evicted, whichever log they belong to, so the busiest
 * logs end up with most of the memory.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { FREE_BYTES_MAX, LARGE_CHUNK_STEP_BYTES, TAIL_AGE_MS_MAX } from './limits.ts';
import type { TailChunk } from './tail-chunk.ts';

export class TailBudget {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  /** Oldest first. */
  readonly #chunks = new Set<TailChunk>();
  /**
   * Dropped chunks by size, for reuse. A chunk lives so long that only a major garbage collection could free it, and
   * steady traffic would cause such collections if it needed new chunks.
   */
  readonly #free = new Map<number, Uint8Array[]>();
  #freeBytes = 0;
  #sizeBytes = 0;
  #timer: TimerHandle | undefined;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  /** Returns a buffer of at least this length. */
  take(length: number): Uint8Array {
    const step = LARGE_CHUNK_STEP_BYTES;
    const size = length <= step ? length : Math.ceil(length / step) * step;
    // Chunks that are too old are dropped here, one by one, so that their memory is at hand for the new ones.
    this.#evictOld();
    const reused = this.#free.get(size)?.pop();
    if (reused === undefined) return new Uint8Array(size);
    this.#freeBytes -= size;
    return reused;
  }

  added(chunk: TailChunk): void {
    this.#chunks.add(chunk);
    this.#sizeBytes += chunk.bytes.length;
    if (this.#sizeBytes > this.#bytesMax) this.#evict(() => this.#sizeBytes > this.#bytesMax);
    this.#timer ??= this.#clock.setTimeout(this.#sweep, TAIL_AGE_MS_MAX);
  }

  /** The tail calls this after it dropped a chunk. */
  removed(chunk: TailChunk): void {
    this.#chunks.delete(chunk);
    this.#sizeBytes -= chunk.bytes.length;
    const { bytes } = chunk;
    const isReusable = !chunk.isShared && chunk.written === chunk.used;
    if (!isReusable || this.#freeBytes + bytes.length > FREE_BYTES_MAX) return;
    this.#freeBytes += bytes.length;
    const same = this.#free.get(bytes.length);
    if (same === undefined) this.#free.set(bytes.length, [bytes]);
    else same.push(bytes);
  }

  close(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#dropFree();
  }

  /**
   * Drops the oldest chunks. A chunk that is not yet on disk cannot be dropped. A separate limit applies to such chunks
   * (PENDING_BYTES_MAX).
   */
  #evict(wanted: (chunk: TailChunk) => boolean): void {
    for (const chunk of this.#chunks) {
      if (!wanted(chunk)) return;
      // A chunk stays if an older chunk of the same log still waits for the disk.
      if (chunk.tail.isFirst(chunk)) chunk.tail.evictFirst();
    }
  }

  #evictOld(): void {
    const oldestMs = this.#clock.monotonicMs() - TAIL_AGE_MS_MAX;
    this.#evict((chunk) => chunk.openedMs <= oldestMs);
  }

  #dropFree(): void {
    this.#free.clear();
    this.#freeBytes = 0;
  }

  /** Drops all chunks above a certain age, so that a thousand idle partitions use no memory. */
  #sweep = (): void => {
    this.#timer = undefined;
    this.#evictOld();
    this.#dropFree();
    if (this.#chunks.size > 0) this.#timer = this.#clock.setTimeout(this.#sweep, TAIL_AGE_MS_MAX);
  };
}
