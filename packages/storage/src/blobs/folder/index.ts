/**
 * A `BlobStore` in a folder, which several processes may share. An object is written as a *draft*, flushed, and then renamed to
 * its key. There are no locks: anybody may remove a draft or an empty folder, and a writer who misses one makes it again.
 */
import { randomUUID } from 'node:crypto';
import * as nodeFs from 'node:fs';
import { access, mkdir, open, readdir, rename, unlink, type FileHandle } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { BlobInfo, BlobStore, ByteRange } from '@odradek/ports';
import { FOLDER_MODE, createFolderDurably, syncFolder } from '../../node/create-folder.ts';
import { createIo, isErrorOf } from '../../node/io.ts';
import { Semaphore } from '../../node/semaphore.ts';
import { FILE_MODE } from '../../node/small-files.ts';
import { copyOf, sizeOf, storeFull } from '../chunks.ts';
import { checkKey, checkPrefix, checkRange } from '../keys.ts';
import { FreeSpace } from './free-space.ts';
import { beforeDelete, beforePut, removeAbandonedHolds } from './holds.ts';
import { foldersOf, ignoreMissing, objectsIn, removeEmptyFolders } from './tree.ts';

export { objectsIn };

export interface FolderBlobStoreOptions {
  /** It is created if it does not exist. */
  readonly directory: string;
  /** The space that stays free on the disk. Default: a twentieth of the disk, at least 8 MiB and at most 1 GiB. */
  readonly reserveBytes?: number | undefined;
}

/** The store's place in a data folder. A volume sees no name that begins with a tilde. */
export const FILES_FOLDER = '~files';

const DRAFTS_FOLDER = '~drafts';
const READ_BYTES = 256 * 1024;
const ATTEMPTS_MAX = 20;
/** Node has four threads for files, and the log's flushes must find a free one. */
const WRITES_AT_ONCE = 2;

/** Removes the drafts that a killed process has left. */
export async function openFolderBlobStore(options: FolderBlobStoreOptions): Promise<BlobStore> {
  const root = resolve(options.directory);
  const drafts = join(root, DRAFTS_FOLDER);
  await createFolderDurably(createIo(nodeFs), drafts);
  for (const name of await readdir(drafts)) await unlink(join(drafts, name)).catch(ignoreMissing);
  await removeAbandonedHolds(root);
  return new FolderBlobStore(root, new FreeSpace(root, options.reserveBytes));
}

class FolderBlobStore implements BlobStore {
  readonly #root: string;
  readonly #space: FreeSpace;
  readonly #io = createIo(nodeFs);
  readonly #writes = new Semaphore(WRITES_AT_ONCE);

  constructor(root: string, space: FreeSpace) {
    this.#root = root;
    this.#space = space;
  }

  async put(key: string, chunks: readonly Uint8Array[]): Promise<void> {
    checkKey(key);
    await this.#checkPresent();
    await this.#writes.run(() => this.#space.spend(sizeOf(chunks), () => this.#put(key, chunks)));
  }

  async get(key: string, range?: ByteRange): Promise<AsyncIterable<Uint8Array> | undefined> {
    checkKey(key);
    checkRange(range);
    const file = await open(join(this.#root, key), 'r').catch(ignoreMissing);
    if (file === undefined) await this.#checkPresent();
    return file && chunksOf(file, range);
  }

  async *list(prefix: string): AsyncIterable<BlobInfo> {
    checkPrefix(prefix);
    await this.#checkPresent();
    await removeAbandonedHolds(this.#root);
    yield* objectsIn(this.#root, prefix, (folder) => removeEmptyFolders(this.#root, folder));
  }

  async delete(keys: readonly string[]): Promise<void> {
    keys.forEach(checkKey);
    await this.#checkPresent();
    await beforeDelete(this.#root, keys);
    for (const key of keys) await unlink(join(this.#root, key)).catch(ignoreMissing);
    const changed = new Set<string>();
    for (const folder of new Set(keys.map((key) => foldersOf(key)[0]!)))
      changed.add(await removeEmptyFolders(this.#root, folder));
    await this.#flush(changed);
  }

  async #put(key: string, chunks: readonly Uint8Array[]): Promise<void> {
    const path = join(this.#root, key);
    for (let attempt = 1; ; attempt++) {
      const draft = join(this.#root, DRAFTS_FOLDER, randomUUID());
      try {
        await writeDurably(draft, chunks);
        await beforePut(this.#root, key);
        await mkdir(dirname(path), { recursive: true, mode: FOLDER_MODE });
        await rename(draft, path);
        break;
      } catch (error) {
        await unlink(draft).catch(ignoreMissing);
        if (isErrorOf(error, 'ENOENT') && attempt < ATTEMPTS_MAX) continue;
        await removeEmptyFolders(this.#root, key);
        if (!isErrorOf(error, 'ENOSPC', 'EDQUOT')) throw error;
        throw storeFull(`the disk of ${this.#root} is full: free some space`, error);
      }
    }
    // Another writer may have created any of these folders, and not have flushed it yet.
    await this.#flush(foldersOf(key));
  }

  async #flush(folders: Iterable<string>): Promise<void> {
    for (const folder of folders)
      await syncFolder(this.#io, join(this.#root, folder)).catch(ignoreMissing);
  }

  /** A disk that is no longer mounted must not look like a store without objects. */
  async #checkPresent(): Promise<void> {
    await access(join(this.#root, DRAFTS_FOLDER)).catch((cause: unknown) => {
      throw new Error(`the folder of files ${this.#root} was removed or unmounted`, { cause });
    });
  }
}

async function writeDurably(path: string, chunks: readonly Uint8Array[]): Promise<void> {
  const file = await open(path, 'wx', FILE_MODE);
  try {
    const { bytesWritten } = await file.writev(chunks as Uint8Array[]);
    // On a full disk, `writev` stops without an error. The next write reports it.
    if (bytesWritten < sizeOf(chunks)) await file.writeFile(copyOf(chunks).subarray(bytesWritten));
    await file.sync();
  } finally {
    await file.close();
  }
}

async function* chunksOf(file: FileHandle, range?: ByteRange): AsyncIterable<Uint8Array> {
  try {
    const end = Math.min((await file.stat()).size, range?.end ?? Infinity);
    for (let at = range?.start ?? 0; at < end;) {
      const chunk = Buffer.allocUnsafeSlow(Math.min(READ_BYTES, end - at));
      const { bytesRead } = await file.read(chunk, 0, chunk.length, at);
      if (bytesRead === 0) throw new Error('an object was shortened while it was read');
      at += bytesRead;
      yield chunk.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}
