/**
 * Syncs folders, so that the creation and the removal of files are durable. `fdatasync` makes the bytes of a file
 * durable, but not the file's entry in its folder. Without a sync of the folder, a new file could be missing after a
 * power failure, or a removed file could be back.
 */
import { join } from 'node:path';
import type { VolumeError } from '@odradek/ports';
import { FOLDER_MODE, syncFolder } from './create-folder.ts';
import { volumeError } from './errors.ts';
import { isErrorOf, type Io } from './io.ts';
import type { Semaphore } from './semaphore.ts';

interface Folder {
  /** Number of changes. Starts with 1, because an earlier process may have changed the folder without a sync. */
  changes: number;
  /** How many of the changes are durable. */
  syncedChanges: number;
  /** The sync in progress and the number of changes that it covers. */
  syncing: { changes: number; done: Promise<void> } | undefined;
  /** A failed sync is not repeated, because the kernel may have dropped the unwritten data. */
  failure: VolumeError | undefined;
}

export class Folders {
  readonly #io: Io;
  readonly #root: string;
  readonly #folders = new Map<string, Folder>();
  /** Folders from which entries were removed since their last sync. */
  readonly #withRemovals = new Set<string>();
  readonly #openFiles: Semaphore;

  constructor(io: Io, root: string, openFiles: Semaphore) {
    this.#io = io;
    this.#root = root;
    this.#openFiles = openFiles;
  }

  /** Creates the folder and missing folders above it. With `skipIfKnown`, assumes that a known folder still exists. */
  async create(folder: string, skipIfKnown: boolean, isRetry = false): Promise<void> {
    if (folder === '' || (skipIfKnown && this.#folders.has(folder))) return;
    try {
      await this.#io.mkdir(join(this.#root, folder), FOLDER_MODE);
      this.entryAdded(folder);
    } catch (error) {
      if (isErrorOf(error, 'EEXIST')) return;
      // The root of the volume is not created again if it has disappeared.
      if (isRetry || !isErrorOf(error, 'ENOENT') || parentOf(folder) === '') throw error;
      await this.create(parentOf(folder), false);
      return this.create(folder, false, true);
    }
  }

  entryAdded(name: string): void {
    this.#folder(parentOf(name)).changes += 1;
  }

  entryRemoved(name: string): void {
    const folder = parentOf(name);
    this.#folder(folder).changes += 1;
    this.#withRemovals.add(folder);
  }

  /** Removes the empty folders above `name`. Returns whether all of them are gone. */
  async removeEmptyAbove(name: string): Promise<boolean> {
    for (let folder = parentOf(name); folder !== ''; folder = parentOf(folder)) {
      try {
        await this.#io.rmdir(join(this.#root, folder));
      } catch {
        // The folder is not empty or cannot be removed. An empty folder does no harm.
        return false;
      }
      this.#folders.delete(folder);
      this.#withRemovals.delete(folder);
      this.entryRemoved(folder);
    }
    return true;
  }

  /** Whether `sync(name)` has nothing to do. */
  isSynced(name: string): boolean {
    if (this.#withRemovals.size > 0) return false;
    for (let path = name; path !== ''; path = parentOf(path)) {
      const folder = this.#folders.get(parentOf(path));
      if (
        folder === undefined ||
        folder.syncedChanges !== folder.changes ||
        folder.failure !== undefined
      )
        return false;
    }
    return true;
  }

  /**
   * Syncs the changed folders above `name`, and all folders from which entries were removed. So the entries of these
   * folders and all removals before this call are durable.
   */
  async sync(name: string): Promise<void> {
    const unsynced = new Set(this.#withRemovals);
    for (let path = name; path !== ''; path = parentOf(path)) unsynced.add(parentOf(path));
    await Promise.all(Array.from(unsynced, (folder) => this.#syncOne(folder)));
  }

  #syncOne(path: string): Promise<void> {
    const folder = this.#folder(path);
    if (folder.failure !== undefined) return Promise.reject(folder.failure);
    if (folder.syncedChanges === folder.changes) return Promise.resolve();
    if (folder.syncing?.changes === folder.changes) return folder.syncing.done;
    const { changes } = folder;
    const done = this.#syncFolder(path).then(
      () => {
        folder.syncedChanges = Math.max(folder.syncedChanges, changes);
        if (folder.syncing?.changes === changes) folder.syncing = undefined;
        if (folder.syncedChanges === folder.changes) this.#withRemovals.delete(path);
      },
      (error: unknown) => {
        folder.failure = volumeError(error, `sync of the folder ${join(this.#root, path)}`);
        throw folder.failure;
      },
    );
    folder.syncing = { changes, done };
    return done;
  }

  async #syncFolder(path: string): Promise<void> {
    try {
      await this.#openFiles.run(() => syncFolder(this.#io, `${this.#root}/${path}`));
    } catch (error) {
      // The empty folder was removed meanwhile. Its removal is a change of the folder above it.
      if (!isErrorOf(error, 'ENOENT')) throw error;
    }
  }

  #folder(path: string): Folder {
    let folder = this.#folders.get(path);
    if (folder === undefined) {
      folder = { changes: 1, syncedChanges: 0, syncing: undefined, failure: undefined };
      this.#folders.set(path, folder);
    }
    return folder;
  }
}

/** Returns the folder of a file or folder of the volume. '' is the root. */
export function parentOf(name: string): string {
  const slash = name.lastIndexOf('/');
  return slash === -1 ? '' : name.slice(0, slash);
}
