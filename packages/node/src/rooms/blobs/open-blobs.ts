/** Opens the store for the bytes of an app's files. */
import { join } from 'node:path';
import type { BlobStore } from '@odradek/ports';
import { FILES_FOLDER, openFolderBlobStore } from '@odradek/storage/blobs/folder';
import { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
import type { StorePlace } from '../store-folder.ts';

export async function openBlobs(place: StorePlace): Promise<BlobStore> {
  if (typeof place === 'string') return createMemoryBlobStore(Date.now);
  return openFolderBlobStore({ directory: join(place.dataDir, FILES_FOLDER) });
}
