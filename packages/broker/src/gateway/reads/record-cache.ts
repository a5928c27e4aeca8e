/**
 * Limits the size of a gateway's record cache. A gateway is a proxy between Kafka clients and a cluster. It keeps
 * fetched records in memory, in units called chunks (chunk.ts). When the cache grows too large, the least recently used
 * chunks are evicted.
 */
import type { Chunk } from './chunk.ts';

export class RecordCache {
  readonly #bytesMax: number;
  /** Ordered by last use. The value removes the chunk from its partition. */
  readonly #chunks = new Map<Chunk, () => void>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(chunk: Chunk, remove: () => void): void {
    this.#chunks.set(chunk, remove);
    this.#bytes += chunk.bytes.length;
    // The new chunk stays, even if it alone exceeds the limit, because clients are waiting for it.
    for (const [oldest, removeOldest] of this.#chunks) {
      if (this.#bytes <= this.#bytesMax || oldest === chunk) return;
      this.remove(oldest);
      removeOldest();
    }
  }

  used(chunk: Chunk): void {
    const remove = this.#chunks.get(chunk);
    if (remove === undefined) return;
    this.#chunks.delete(chunk);
    this.#chunks.set(chunk, remove);
  }

  remove(chunk: Chunk): void {
    if (this.#chunks.delete(chunk)) this.#bytes -= chunk.bytes.length;
  }
}
