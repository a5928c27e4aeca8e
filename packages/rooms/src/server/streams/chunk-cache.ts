/** The chunks that were read last. Many readers of a stream ask for the same one, and most of them at the same moment. */
import type { StreamPosition } from './position.ts';

const BYTES_MAX = 16 * 1024 * 1024;
const ENTRY_BYTES = 1024;

export interface Chunk {
  /** The messages one after the other, or as an array of JSON. */
  readonly body: Uint8Array;
  readonly count: number;
  /** As in `StreamChunk`. */
  readonly leftOut: number;
  readonly next: StreamPosition;
}

interface Entry {
  readonly chunk: Promise<Chunk>;
  bytes: number;
}

export class ChunkCache {
  readonly #bytesMax: number;
  /** The one that was used last comes last. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  constructor(bytesMax = BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** `key` names all that the chunk depends on. */
  get(key: string, read: () => Promise<Chunk>): Promise<Chunk> {
    const known = this.#entries.get(key);
    const entry = known ?? { chunk: read(), bytes: 0 };
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    if (known === undefined)
      entry.chunk.then(
        ({ body }) => this.#count(key, entry, body.length),
        () => this.#remove(key, entry),
      );
    return entry.chunk;
  }

  #count(key: string, entry: Entry, bytes: number): void {
    if (this.#entries.get(key) !== entry) return;
    entry.bytes = ENTRY_BYTES + bytes;
    this.#bytes += entry.bytes;
    for (const oldest of this.#entries) {
      if (this.#bytes <= this.#bytesMax) return;
      this.#remove(...oldest);
    }
  }

  #remove(key: string, entry: Entry): void {
    if (this.#entries.get(key) !== entry) return;
    this.#entries.delete(key);
    this.#bytes -= entry.bytes;
  }
}
