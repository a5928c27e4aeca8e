/**
 * Copies small byte arrays into a larger shared buffer, because allocating a buffer for each copy would cost more than
 * all the other work for a request. Do not keep a copy for long: as long as it is referenced, the whole shared buffer
 * stays in memory.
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
