/**
 * Copies small byte arrays into shared buffers, because a buffer of its own costs more than the rest of a request. A copy
 * keeps its whole buffer in memory, so it must not be stored for long.
 */
const BUFFER_BYTES = 8 * 1024;
const COPY_BYTES_MAX = 1024;

export class ShortLivedCopies {
  #buffer = new Uint8Array(0);
  #used = 0;

  of(bytes: Uint8Array): Uint8Array {
    if (bytes.length > COPY_BYTES_MAX) return bytes.slice();
    if (this.#used + bytes.length > this.#buffer.length) {
      this.#buffer = new Uint8Array(BUFFER_BYTES);
      this.#used = 0;
    }
    this.#buffer.set(bytes, this.#used);
    return this.#buffer.subarray(this.#used, (this.#used += bytes.length));
  }
}
