/** Chooses where an object keeps the bytes of its files. */
import type { BlobStore } from '@odradek/ports';
import { isolated } from '@odradek/storage/blobs/isolated';
import { checkBlobStore } from '@odradek/storage/blobs/keys';
import { createR2BlobStore } from '@odradek/storage/blobs/r2';
import type { ObjectOptions } from './api.ts';
import type { ObjectState } from './runtime.ts';

/** Undefined for an app without files. Throws RangeError. */
export function blobsOf(
  { id }: ObjectState,
  { app, bucket, blobs }: ObjectOptions,
): BlobStore | undefined {
  if (!app.hasFiles) return undefined;
  // Objects of two classes can have the same name, but not the same id. An object that saw another's files would collect them.
  const root = `${id.toString()}/`;
  if (blobs !== undefined) {
    if (bucket !== undefined) throw new RangeError('pass either `bucket` or `blobs`');
    checkBlobStore(blobs);
    return below(root, isolated(blobs));
  }
  if (typeof bucket?.head !== 'function')
    throw new RangeError(
      'the app has files, so the object needs a bucket: bind one of R2, and return it as in `{ app, bucket: env.FILES }` (docs/operating/files.md)',
    );
  return below(root, createR2BlobStore(bucket));
}

const below = (root: string, store: BlobStore): BlobStore => ({
  put: (key, chunks) => store.put(root + key, chunks),
  get: (key, range) => store.get(root + key, range),
  async *list(prefix) {
    for await (const object of store.list(root + prefix))
      yield { ...object, key: object.key.slice(root.length) };
  },
  delete: (keys) => store.delete(keys.map((key) => root + key)),
});
