/** Where the bytes of files lie: a folder, a bucket of S3, or one of R2. */

export interface BlobInfo {
  readonly key: string;
  readonly size: number;
  /** When it was written, by the store's clock. */
  readonly modifiedMs: number;
}

/** From the byte `start` to in front of the byte `end`. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/**
 * Objects that are written whole and never changed in place. A key has parts of `[a-z0-9_-]` between slashes, and no key is the
 * folder of another. Each call sees all calls that have resolved before it, also those of other servers. A call rejects if the
 * store cannot tell the answer, and with an error whose `code` is `ENOSPC` if the store is full.
 */
export interface BlobStore {
  /** Creates or replaces an object, atomically. When it resolves, the object is durable and the store has let go of `chunks`. */
  put(key: string, chunks: readonly Uint8Array[]): Promise<void>;
  /** Undefined if there is no such object. A range ends with the object. The caller owns the chunks, and must read them to the end or leave the loop. */
  get(key: string, range?: ByteRange): Promise<AsyncIterable<Uint8Array> | undefined>;
  /** All objects below a prefix that is empty or ends with a slash, in the order of their keys. */
  list(prefix: string): AsyncIterable<BlobInfo>;
  /** Missing objects are no error. */
  delete(keys: readonly string[]): Promise<void>;
}
