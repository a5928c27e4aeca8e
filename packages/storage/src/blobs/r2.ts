/** A `BlobStore` in a bucket of Cloudflare's R2, through a worker's binding. */
import type { BlobStore } from '@odradek/ports';
import { copyOf, streamOf } from './chunks.ts';
import { checkKey, checkPrefix, checkRange, isKey } from './keys.ts';

/** What is used of a binding to R2, such as `env.FILES`. */
export interface R2BucketLike {
  put(key: string, value: Uint8Array): Promise<unknown>;
  head(key: string): Promise<{ readonly size: number } | null>;
  get(
    key: string,
    options?: { range?: { offset: number; length: number } },
  ): Promise<{ readonly body: unknown } | null>;
  list(options: { prefix: string; limit: number; cursor?: string }): Promise<{
    readonly objects: readonly { key: string; size: number; uploaded: { getTime(): number } }[];
    readonly truncated: boolean;
    readonly cursor?: string;
  }>;
  delete(keys: string[]): Promise<void>;
}

/** R2 lists and deletes at most 1,000 keys in one call. */
export function createR2BlobStore(bucket: R2BucketLike, keysPerCall = 1000): BlobStore {
  return {
    async put(key, chunks) {
      checkKey(key);
      await bucket.put(key, chunks.length === 1 ? chunks[0]! : copyOf(chunks));
    },
    async get(key, range) {
      checkKey(key);
      checkRange(range);
      if (range !== undefined && range.start === range.end)
        return (await bucket.head(key)) ? streamOf() : undefined;
      const options = range && { range: { offset: range.start, length: range.end - range.start } };
      try {
        const object = await bucket.get(key, options);
        return object?.body as AsyncIterable<Uint8Array> | undefined;
      } catch (error) {
        // R2 refuses a range that begins behind the last byte.
        const object = range && (await bucket.head(key));
        if (object && range.start >= object.size) return streamOf();
        throw error;
      }
    },
    async *list(prefix) {
      checkPrefix(prefix);
      const options = { prefix, limit: keysPerCall };
      let page = await bucket.list(options);
      for (;;) {
        for (const { key, size, uploaded } of page.objects)
          if (isKey(key)) yield { key, size, modifiedMs: uploaded.getTime() };
        if (!page.truncated) return;
        page = await bucket.list({ ...options, cursor: page.cursor! });
      }
    },
    async delete(keys) {
      keys.forEach(checkKey);
      for (let at = 0; at < keys.length; at += keysPerCall)
        await bucket.delete(keys.slice(at, at + keysPerCall));
    },
  };
}
