/**
 * Limits how many bytes the broker decompresses for one request. The log has a limit for the decompressed size of a
 * single batch, but a request can contain a thousand batches. The broker validates all of them in one turn of the event
 * loop. Without a limit for the whole request, a request with many large batches would block all other clients.
 */
import { CompressionError, type Compression, type CompressionName } from '@odradek/ports';

export class DecompressionLimit implements Compression {
  readonly #compression: Compression;
  #bytesLeft = Number.POSITIVE_INFINITY;

  constructor(compression: Compression) {
    this.#compression = compression;
  }

  compress(codec: CompressionName, bytes: Uint8Array): Uint8Array {
    return this.#compression.compress(codec, bytes);
  }

  decompress(codec: CompressionName, bytes: Uint8Array, limitBytes: number): Uint8Array {
    if (this.#bytesLeft <= 0)
      throw new CompressionError(
        'tooLarge',
        'the request decompresses to more bytes than one request may',
      );
    try {
      const decompressed = this.#compression.decompress(
        codec,
        bytes,
        Math.min(limitBytes, this.#bytesLeft),
      );
      this.#bytesLeft -= decompressed.byteLength;
      return decompressed;
    } catch (error) {
      // The batch was decompressed up to the limit.
      if (error instanceof CompressionError && error.kind === 'tooLarge') this.#bytesLeft = 0;
      throw error;
    }
  }

  /**
   * Limits the total number of bytes that `work` decompresses before it returns. Asynchronous work that it starts is
   * not limited.
   */
  within<T>(bytesMax: number, work: () => T): T {
    this.#bytesLeft = bytesMax;
    try {
      return work();
    } finally {
      this.#bytesLeft = Number.POSITIVE_INFINITY;
    }
  }
}
