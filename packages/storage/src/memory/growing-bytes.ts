/** A byte array that can grow. It stores the content of a file on a simulated disk (memory-disk.ts). */
import type { BufferPool } from '@odradek/ports';

/** Size of a piece. Bytes are not copied any more when the first piece has this size. */
const PIECE_BYTES = 1024 * 1024;
const FIRST_BYTES_MIN = 256;

/**
 * A growing byte array, in pieces of equal size. So a large file is not copied when it grows, and needs hardly more
 * memory than it has bytes. Most files are small, so the first piece starts small and doubles.
 */
export class GrowingBytes {
  /** All pieces have PIECE_BYTES. If there is only one piece, it may be smaller. */
  #pieces: Uint8Array[] = [];
  #sizeBytes = 0;

  constructor(bytes?: Uint8Array) {
    if (bytes !== undefined) this.append(bytes);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  append(chunk: Uint8Array): void {
    for (let taken = 0; taken < chunk.length;) {
      const at = this.#sizeBytes % PIECE_BYTES;
      const piece = this.#pieceAtEnd(chunk.length - taken);
      const part = chunk.subarray(taken, taken + piece.length - at);
      piece.set(part, at);
      taken += part.length;
      this.#sizeBytes += part.length;
    }
  }

  /** Returns the last piece. It has room for at least one byte, and for `wantedBytes` if they fit in a piece. */
  #pieceAtEnd(wantedBytes: number): Uint8Array {
    const index = Math.floor(this.#sizeBytes / PIECE_BYTES);
    const piece = this.#pieces[index];
    if (index > 0) return piece ?? (this.#pieces[index] = new Uint8Array(PIECE_BYTES));
    const neededBytes = Math.min(PIECE_BYTES, this.#sizeBytes + wantedBytes);
    if (piece !== undefined && piece.length >= neededBytes) return piece;
    const doubledBytes = Math.max(FIRST_BYTES_MIN, 2 * (piece?.length ?? 0), neededBytes);
    const grown = new Uint8Array(Math.min(PIECE_BYTES, doubledBytes));
    if (piece !== undefined) grown.set(piece.subarray(0, this.#sizeBytes));
    return (this.#pieces[0] = grown);
  }

  /** Returns a copy of the bytes [from, to), fewer if there are fewer. `buffers` provides the memory for the copy. */
  slice(from: number, to: number = this.#sizeBytes, buffers?: BufferPool): Uint8Array {
    const end = Math.min(to, this.#sizeBytes);
    if (from >= end) return new Uint8Array(0);
    const first = Math.floor(from / PIECE_BYTES);
    const last = Math.floor((end - 1) / PIECE_BYTES);
    const bytes = buffers?.take(end - from) ?? new Uint8Array(end - from);
    for (let index = first; index <= last; index++) {
      const at = index * PIECE_BYTES;
      const part = this.#pieces[index]!.subarray(Math.max(0, from - at), end - at);
      bytes.set(part, Math.max(at, from) - from);
    }
    return bytes;
  }

  truncate(sizeBytes: number): void {
    if (sizeBytes >= this.#sizeBytes) return;
    this.#sizeBytes = sizeBytes;
    this.#pieces.length = Math.ceil(sizeBytes / PIECE_BYTES);
  }

  /** `position` must be less than `sizeBytes`. */
  flip(position: number, mask: number): void {
    const piece = this.#pieces[Math.floor(position / PIECE_BYTES)]!;
    piece[position % PIECE_BYTES]! ^= mask;
  }
}
