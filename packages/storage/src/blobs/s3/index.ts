/** A `BlobStore` in a bucket of S3, or of a server with the same API. */
import type { BlobInfo, BlobStore, ByteRange } from '@odradek/ports';
import { streamOf } from '../chunks.ts';
import { checkKey, checkPrefix, checkRange, isKey } from '../keys.ts';
import { S3Client, S3Refusal, type S3Options } from './client.ts';
import { pageIn } from './xml.ts';

export { parseS3Address } from './address.ts';

export interface S3BlobStoreOptions extends S3Options {
  /** Default: 1,000, which is the most that S3 gives. */
  readonly keysPerPage?: number | undefined;
}

/** Not every server has the call that deletes several objects. */
const DELETES_AT_ONCE = 16;
const EMPTY_PAGES_MAX = 1000;

/** It sends no request yet. */
export const createS3BlobStore = (options: S3BlobStoreOptions): BlobStore =>
  new S3BlobStore(options);

class S3BlobStore implements BlobStore {
  readonly #client: S3Client;
  readonly #prefix: string;
  readonly #keysPerPage: number;

  constructor(options: S3BlobStoreOptions) {
    this.#client = new S3Client(options);
    this.#prefix = options.address.prefix;
    this.#keysPerPage = options.keysPerPage ?? 1000;
  }

  async put(key: string, chunks: readonly Uint8Array[]): Promise<void> {
    checkKey(key);
    const headers = { 'content-type': 'application/octet-stream' };
    const request = { method: 'PUT', path: this.#prefix + key, headers, chunks } as const;
    await this.#client.send(request, (answer) => answer.discard());
  }

  async get(key: string, range?: ByteRange): Promise<AsyncIterable<Uint8Array> | undefined> {
    checkKey(key);
    checkRange(range);
    // HTTP has no empty range, so that one asks for a byte.
    const headers = range && {
      range: `bytes=${range.start}-${Math.max(range.start, range.end - 1)}`,
    };
    const request = { method: 'GET', path: this.#prefix + key, headers: headers ?? {} } as const;
    try {
      const { status, body } = await this.#client.send(request, (answer) => answer);
      return range ? within(range, status === 206 ? range.start : 0, body) : body;
    } catch (error) {
      if (error instanceof S3Refusal && error.status === 416) return streamOf();
      return ignoreMissingKey(error);
    }
  }

  async *list(prefix: string): AsyncIterable<BlobInfo> {
    checkPrefix(prefix);
    const query = new URLSearchParams({
      'list-type': '2',
      'max-keys': String(this.#keysPerPage),
      prefix: this.#prefix + prefix,
    });
    for (let emptyPages = 0; ;) {
      const request = { method: 'GET', path: `?${query}` } as const;
      const { objects, next } = await this.#client.send(request, ({ body }) => pageIn(body));
      for (const object of objects) {
        const key = object.key.slice(this.#prefix.length);
        if (isKey(key)) yield { ...object, key };
      }
      if (next === undefined) return;
      emptyPages = objects.length === 0 ? emptyPages + 1 : 0;
      if (next === query.get('continuation-token') || emptyPages > EMPTY_PAGES_MAX)
        throw new Error('the server of S3 does not get on with a list');
      query.set('continuation-token', next);
    }
  }

  async delete(keys: readonly string[]): Promise<void> {
    keys.forEach(checkKey);
    for (let at = 0; at < keys.length; at += DELETES_AT_ONCE)
      await Promise.all(keys.slice(at, at + DELETES_AT_ONCE).map((key) => this.#delete(key)));
  }

  async #delete(key: string): Promise<void> {
    const request = { method: 'DELETE', path: this.#prefix + key } as const;
    await this.#client.send(request, (answer) => answer.discard()).catch(ignoreMissingKey);
  }
}

/** A missing bucket and a proxy's page have the status 404, too. */
function ignoreMissingKey(error: unknown): undefined {
  if (!(error instanceof S3Refusal && error.reason === 'NoSuchKey')) throw error;
}

/** A server may send more than the range. `body` begins at the object's byte `bodyStart`. */
async function* within(
  { start, end }: ByteRange,
  bodyStart: number,
  body: AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  let at = bodyStart;
  for await (const chunk of body) {
    if (at >= end) return;
    const part = chunk.subarray(Math.max(0, start - at), end - at);
    at += chunk.length;
    if (part.length > 0) yield part;
  }
}
