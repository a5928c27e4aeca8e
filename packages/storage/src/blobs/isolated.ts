import type { BlobStore } from '@odradek/ports';
import { copyOf } from './chunks.ts';

/**
 * Wraps an app's own store so that it shares no memory with the server. A server reuses the chunks that it has put, and frees
 * those that it has got, which would destroy the data of a store that keeps them.
 */
export const isolated = (store: BlobStore): BlobStore => ({
  put: (key, chunks) => store.put(key, [copyOf(chunks)]),
  async get(key, range) {
    const body = await store.get(key, range);
    return body && copiesOf(body);
  },
  list: (prefix) => store.list(prefix),
  delete: (keys) => store.delete(keys),
});

async function* copiesOf(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of chunks) yield new Uint8Array(chunk);
}
