/** The interface to the compression codecs of the host (Node or a browser). */

/** Kafka's codec names, in the order of their numbers (1 to 4) in a record batch's attributes. */
export type CompressionName = 'gzip' | 'snappy' | 'lz4' | 'zstd';

/**
 * Kafka's four compression codecs, in Kafka's framings: snappy in xerial blocks, lz4 as a frame with independent
 * blocks. `compress` and `decompress` are synchronous. They block the event loop only briefly, because a record batch
 * is small.
 */
export interface Compression {
  /**
   * Loads a codec. Callers await it before they first use the codec. A browser, for example, downloads a codec when the
   * first batch needs it. Rejects with CompressionError 'unsupported' if the codec cannot be loaded. Hosts whose codecs
   * are always ready do not have this method.
   */
  prepare?(codec: CompressionName): Promise<void>;
  compress(codec: CompressionName, bytes: Uint8Array): Uint8Array;
  /**
   * Returns the decompressed bytes, `limitBytes` at most. Throws CompressionError 'tooLarge' as soon as the output
   * would exceed `limitBytes`, without producing the rest. Throws CompressionError 'corrupt' if `bytes` are not valid
   * for the codec.
   */
  decompress(codec: CompressionName, bytes: Uint8Array, limitBytes: number): Uint8Array;
}

export class CompressionError extends Error {
  override readonly name = 'CompressionError';
  readonly kind: 'corrupt' | 'tooLarge' | 'unsupported';
  constructor(
    kind: 'corrupt' | 'tooLarge' | 'unsupported',
    message: string,
    options: { cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.kind = kind;
  }
}
