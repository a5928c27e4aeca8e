/**
 * A pool of reusable buffers for large reads. The caller takes a buffer, reads into it, and returns it to the pool once
 * the bytes have been sent. Returning a buffer too early corrupts data, because a later read overwrites it. Never
 * returning it is safe, only slower: the garbage collector frees it.
 */
export interface BufferPool {
  /** Returns `length` bytes with undefined content. The bytes belong to the caller until `giveBack`. */
  take(length: number): Uint8Array;
  /**
   * Takes back the whole buffer under `bytes`, which may be any view of the buffer. Ignores memory that this pool did
   * not hand out, and memory that was given back before.
   */
  giveBack(bytes: Uint8Array): void;
}
