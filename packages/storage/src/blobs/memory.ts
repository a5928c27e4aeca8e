/** A `BlobStore` in memory, for brokers without a data folder and for the simulator. */
import type { BlobStore } from '@odradek/ports';
import { copyOf, streamOf } from './chunks.ts';
import { checkKey, checkPrefix, checkRange } from './keys.ts';

export interface MemoryBlob {
  readonly bytes: Uint8Array;
  readonly modifiedMs: number;
}

export interface MemoryBlobStore extends BlobStore {
  /** By key. A test may inspect them, or lose some. */
  readonly objects: Map<string, MemoryBlob>;
}

/** `nowMs` reads the wall clock. */
export function createMemoryBlobStore(nowMs: () => number): MemoryBlobStore {
  const objects = new Map<string, MemoryBlob>();
  return {
    objects,
    async put(key, chunks) {
      checkKey(key);
      objects.set(key, { bytes: copyOf(chunks), modifiedMs: nowMs() });
    },
    async get(key, range) {
      checkKey(key);
      checkRange(range);
      const object = objects.get(key);
      return object && streamOf(object.bytes.slice(range?.start, range?.end));
    },
    async *list(prefix) {
      checkPrefix(prefix);
      for (const key of [...objects.keys()].filter((it) => it.startsWith(prefix)).sort()) {
        const object = objects.get(key);
        if (object) yield { key, size: object.bytes.length, modifiedMs: object.modifiedMs };
      }
    },
    async delete(keys) {
      keys.forEach(checkKey);
      for (const key of keys) objects.delete(key);
    },
  };
}
