/**
 * Stores a broker's files in the browser's origin private file system (OPFS). The file names that the broker uses exist
 * only in a catalog (catalog.ts), which maps each name to a numbered "data file" in OPFS. Small files that are always
 * replaced as a whole have no data file: their content is stored in the catalog itself.
 */
import {
  SMALL_FILE_BYTES_MAX,
  VolumeError,
  assertFileName,
  type AppendFile,
  type FileEntry,
  type Volume,
  type VolumeTraits,
} from '@odradek/ports';
import { TaskQueues } from '../task-queues.ts';
import {
  alreadyOpenError,
  closedError,
  syncFailedError,
  tooLargeError,
  tooManyFilesError,
} from '../volume-errors.ts';
import type { WebLock } from '../web-lock.ts';
import type { Catalog } from './catalog.ts';
import { DataFiles, type DataFilesHost } from './data-files.ts';
import { volumeError } from './errors.ts';
import { FileStore } from './file-store.ts';
import { GroupFlush } from './group-flush.ts';
import type { Directory } from './handles.ts';
import { OpfsFile, STAGING_BYTES, type FileHost } from './opfs-file.ts';
import type { Ownership } from './ownership.ts';
import { StorageCheck, type CheckedFile } from './storage-check.ts';

export interface FolderOwner {
  readonly lock: WebLock;
  readonly ownership: Ownership;
}

export interface OpfsVolumeParts {
  readonly directory: Directory;
  readonly owner: FolderOwner;
  readonly traits: VolumeTraits;
  readonly catalog: Catalog;
  /** The number of the next data file. */
  readonly nextId: number;
  /** If this file disappears, the storage was cleared. */
  readonly checkedFile: CheckedFile;
}

export class OpfsVolume implements Volume {
  /**
   * The durability is 'os': data survives the end of the page, the worker and the browser. `flush` writes the bytes of
   * a file to the disk. But no browser promises that its own list of files survives a power failure. Chromium keeps the
   * list in a database and does not wait for the disk, so a new file may be lost.
   */
  readonly traits: VolumeTraits;
  readonly #owner: FolderOwner;
  readonly #catalog: Catalog;
  readonly #store: FileStore;
  readonly #tasks = new TaskQueues();
  /** Open files by name. The value is undefined while the file is being opened. */
  readonly #files = new Map<string, OpfsFile | undefined>();
  /** The errors of files that accept no more writes after a failed sync. */
  readonly #syncFailures = new Map<string, VolumeError>();
  readonly #syncs: GroupFlush;
  readonly #host: FileHost;
  readonly #storageCheck: StorageCheck;
  #staging: Uint8Array | undefined;
  /** The reason why the volume accepts no more calls. */
  #end: VolumeError | undefined;
  #closing: Promise<void> | undefined;

  constructor({ directory, owner, traits, catalog, nextId, checkedFile }: OpfsVolumeParts) {
    this.#owner = owner;
    this.traits = traits;
    this.#catalog = catalog;
    const storeHost: DataFilesHost = {
      assertNotEnded: () => this.#assertNotEnded(),
      confirmOwner: () => this.#confirmOwner(),
    };
    const dataFiles = new DataFiles(directory, storeHost, nextId);
    this.#store = new FileStore(catalog, dataFiles, storeHost);
    this.#syncs = new GroupFlush(() => catalog.flush(), storeHost.confirmOwner);
    this.#host = {
      location: traits.location,
      syncs: this.#syncs,
      ended: () => this.#end,
      staging: () => (this.#staging ??= new Uint8Array(STAGING_BYTES)),
      syncFailed: (name, cause) => this.#syncFailures.set(name, cause),
      closed: (file) => this.#fileClosed(file),
    };
    void owner.lock.gone.then((reason) => {
      if (reason === 'stolen') this.#handOver();
    });
    this.#storageCheck = new StorageCheck({
      directory,
      file: checkedFile,
      onLost: (loss) => (loss === 'cleared' ? this.#storageCleared() : this.#closedByBrowser()),
    });
  }

  async open(name: string): Promise<AppendFile> {
    this.#assertNotInUse(name);
    const { openFilesMax } = this.traits;
    if (this.#files.size >= openFilesMax) throw tooManyFilesError(name, openFilesMax);
    this.#files.set(name, undefined);
    return this.#tasks.run(name, async () => {
      try {
        const failure = this.#syncFailures.get(name);
        if (failure !== undefined) throw syncFailedError(name, failure);
        const file = new OpfsFile(this.#host, name, await this.#store.openOrCreate(name));
        this.#files.set(name, file);
        return file;
      } catch (error) {
        this.#files.delete(name);
        throw volumeError(error, `open of ${this.#path(name)}`, name);
      }
    });
  }

  async list(prefix: string): Promise<readonly FileEntry[]> {
    this.#assertOpen();
    const sizeOfOpen = (name: string): number | undefined => this.#files.get(name)?.sizeBytes;
    return this.#tasks.track(
      this.#store.list(prefix, sizeOfOpen).catch((error: unknown) => {
        throw volumeError(error, `list of ${this.traits.location}`);
      }),
    );
  }

  async remove(name: string): Promise<void> {
    this.#assertNotInUse(name);
    return this.#tasks.run(name, async () => {
      try {
        if (await this.#store.remove(name)) this.#syncFailures.delete(name);
      } catch (error) {
        throw volumeError(error, `remove of ${this.#path(name)}`, name);
      }
    });
  }

  async replace(name: string, bytes: Uint8Array): Promise<void> {
    this.#assertNotInUse(name);
    if (bytes.length > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, bytes.length);
    const content = bytes.slice();
    return this.#tasks.run(name, async () => {
      try {
        await this.#store.replace(name, content);
        this.#syncFailures.delete(name);
      } catch (error) {
        throw volumeError(error, `replace of ${this.#path(name)}`, name);
      }
    });
  }

  async readSmall(name: string): Promise<Uint8Array | undefined> {
    this.#assertOpen();
    assertFileName(name);
    return this.#tasks.run(name, async () => {
      try {
        this.#assertNotEnded();
        const file = this.#files.get(name);
        if (file === undefined) return await this.#store.read(name);
        if (file.sizeBytes > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, file.sizeBytes);
        return file.readNow(0, file.sizeBytes);
      } catch (error) {
        throw volumeError(error, `read of ${this.#path(name)}`, name);
      }
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeAll();
    return this.#closing;
  }

  async #closeAll(): Promise<void> {
    await this.#tasks.idle();
    if (this.#end !== undefined) return;
    await Promise.all(Array.from(this.#files.values(), (file) => file?.close()));
    this.#storageCheck.stop();
    this.#end = closedError(this.traits.location);
    this.#syncs.end();
    this.#catalog.close();
    this.#owner.ownership.close();
    this.#owner.lock.release();
  }

  /** Rejects all calls from now on. */
  #endWith(reason: string): void {
    this.#storageCheck.stop();
    this.#end = new VolumeError('closed', `${this.traits.location} ${reason}`);
    this.#syncs.end(this.#end);
  }

  /** Another worker has taken the volume over. */
  #handOver(): void {
    this.#abandon('was taken over by another worker');
  }

  /** The browser closes files when it clears the storage, and when its own process for files has ended. */
  #closedByBrowser(): void {
    this.#abandon(
      'was closed by the browser, which has perhaps cleared the storage: open it again',
    );
  }

  /** Closes all files at once, so that the next owner can open them. */
  #abandon(reason: string): void {
    if (this.#end !== undefined) return;
    this.#endWith(reason);
    for (const file of this.#files.values()) file?.abandon();
    this.#files.clear();
    this.#catalog.close();
    this.#owner.ownership.close();
    this.#owner.lock.release();
  }

  /** Leaves all handles open, because Chromium never returns from closing the handle of a deleted file. */
  #storageCleared(): void {
    if (this.#end !== undefined) return;
    this.#endWith(
      'was cleared by the user or the browser: open it again, and copy the missing data from other brokers',
    );
    for (const file of this.#files.values()) file?.forget();
    this.#files.clear();
    this.#owner.lock.release();
  }

  /**
   * Throws if another worker has taken the volume over while this worker hung. Must be called before data is reported
   * as durable and before a file is removed.
   */
  #confirmOwner(): void {
    this.#assertNotEnded();
    if (this.#isOwner()) return;
    this.#handOver();
    throw this.#end!;
  }

  #isOwner(): boolean {
    try {
      return this.#owner.ownership.isCurrent();
    } catch (error) {
      throw volumeError(error, `check of the owner of ${this.traits.location}`);
    }
  }

  #fileClosed(file: OpfsFile): void {
    this.#files.delete(file.name);
    this.#store.closed(file.name, file.sizeBytes);
  }

  #path(name: string): string {
    return `${this.traits.location}/${name}`;
  }

  #assertNotEnded(): void {
    if (this.#end !== undefined) throw this.#end;
  }

  #assertOpen(): void {
    this.#assertNotEnded();
    if (this.#closing !== undefined) throw closedError(this.traits.location);
  }

  #assertNotInUse(name: string): void {
    this.#assertOpen();
    assertFileName(name);
    if (this.#files.has(name)) throw alreadyOpenError(name);
  }
}
