/**
 * Makes cheap copies of small byte arrays by placing many copies in one shared buffer. Allocating a separate buffer for
 * each copy would take longer than the rest of handling a ZooKeeper request. Do not keep a copy for long, because it
 * keeps the whole shared buffer in memory.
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
