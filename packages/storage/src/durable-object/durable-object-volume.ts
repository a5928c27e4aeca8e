/**
 * Keeps the files of a broker in the storage of a Cloudflare Durable Object. Implements `Volume`, the interface through
 * which a broker accesses its files.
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
import { alreadyOpenError, closedError, tooLargeError } from '../volume-errors.ts';
import { DurableObjectFile, storageError, type FileHost } from './durable-object-file.ts';
import { FileTables, type Tables } from './file-tables.ts';
import type { DurableObjectStorageLike } from './sql-storage.ts';

/** Open files cost nothing here, because they are no files of an operating system. */
const OPEN_FILES_MAX = 1_000_000;
/**
 * The folders of each storage that have an open volume. An attempt to open a second volume on one of them fails. A check
 * in memory is enough, because Cloudflare never runs two instances of the same Durable Object at once.
 */
const owned = new WeakMap<DurableObjectStorageLike, Set<string>>();

export interface DurableObjectVolumeOptions {
  /** Makes this a further volume in the storage. No file name contains `~`, so the volumes cannot see each other. */
  readonly folder?: `~${string}`;
  /** While the database is larger, appends to these files fail as if it were full. Other files can use the rest. */
  readonly quota?: { readonly bytes: number; appliesTo(name: string): boolean };
  /** Returns the tables that the volume uses in place of the stored ones. */
  readonly through?: (stored: Tables) => Tables;
  /** A read waits for the result. Reads of SQLite are synchronous, so without this they never let other events run. */
  readonly paceRead?: FileHost['paceRead'];
  /** As in `VolumeTraits`. */
  readonly mayGrowAfterStop?: boolean;
}

export class DurableObjectVolume implements Volume {
  readonly traits: VolumeTraits;
  readonly #storage: DurableObjectStorageLike;
  readonly #prefix: string;
  readonly #tables: Tables;
  readonly #open = new Map<string, DurableObjectFile>();
  /** The errors of files that accept no more writes after a failed sync. */
  readonly #syncFailures = new Map<string, VolumeError>();
  readonly #host: FileHost;
  #isClosed = false;

  constructor(storage: DurableObjectStorageLike, options: DurableObjectVolumeOptions) {
    const { folder, quota, through = (stored) => stored, mayGrowAfterStop } = options;
    this.traits = {
      durability: 'disk',
      openFilesMax: OPEN_FILES_MAX,
      location: 'durable object',
      ...(mayGrowAfterStop && { mayGrowAfterStop }),
    };
    if (folder !== undefined && !/^~[\w.-]+$/.test(folder))
      throw new RangeError(
        `the folder is ${JSON.stringify(folder)}: use ~ and a name without slashes`,
      );
    this.#prefix = folder === undefined ? '' : `${folder}/`;
    const folders = owned.get(storage) ?? new Set();
    if (folders.has(this.#prefix))
      throw new VolumeError('locked', 'this Durable Object already has a volume: close it first');
    this.#storage = storage;
    this.#tables = this.#try('open', this.#prefix, () =>
      through(new FileTables(storage, this.#prefix)),
    );
    owned.set(storage, folders.add(this.#prefix));
    this.#host = {
      tables: this.#tables,
      location: this.traits.location,
      hasRoom: (name) =>
        quota?.appliesTo(name) !== true || (storage.sql.databaseSize ?? 0) <= quota.bytes,
      paceRead: options.paceRead,
      sync: (name) => this.#sync(name),
      syncFailureOf: (name) => this.#syncFailures.get(name),
      closed: (name) => void this.#open.delete(name),
    };
  }

  async open(name: string): Promise<AppendFile> {
    this.#assertNotInUse(name);
    const failure = this.#syncFailures.get(name);
    if (failure !== undefined) throw failure;
    const sizeBytes = this.#try('open', name, () => {
      const found = this.#tables.sizeOf(name);
      if (found === undefined) this.#tables.create(name);
      return found ?? 0;
    });
    const file = new DurableObjectFile(this.#host, name, sizeBytes);
    this.#open.set(name, file);
    return file;
  }

  async list(prefix: string): Promise<readonly FileEntry[]> {
    this.#assertOpen();
    return this.#try('list', prefix, () => this.#tables.list(prefix));
  }

  async remove(name: string): Promise<void> {
    this.#assertNotInUse(name);
    this.#try('remove', name, () => this.#tables.remove(name));
    this.#syncFailures.delete(name);
  }

  async replace(name: string, bytes: Uint8Array): Promise<void> {
    this.#assertNotInUse(name);
    if (bytes.length > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, bytes.length);
    this.#try('replace', name, () => this.#tables.replace(name, bytes));
    await this.#sync(name);
    this.#syncFailures.delete(name);
  }

  async readSmall(name: string): Promise<Uint8Array | undefined> {
    this.#assertOpen();
    assertFileName(name);
    return this.#try('read', name, () => {
      const sizeBytes = this.#tables.sizeOf(name);
      if (sizeBytes === undefined) return undefined;
      if (sizeBytes > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, sizeBytes);
      return this.#tables.read(name, 0, sizeBytes);
    });
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await Promise.all(Array.from(this.#open.values(), (file) => file.close()));
    owned.get(this.#storage)!.delete(this.#prefix);
  }

  async #sync(name: string): Promise<void> {
    try {
      await this.#storage.sync();
    } catch (error) {
      const failure = storageError(error, `sync of ${this.traits.location}/${name}`, name);
      this.#syncFailures.set(name, failure);
      throw failure;
    }
  }

  #try<T>(what: string, name: string, work: () => T): T {
    try {
      return work();
    } catch (error) {
      throw storageError(error, `${what} of ${this.traits.location}/${name}`, name);
    }
  }

  #assertOpen(): void {
    if (this.#isClosed) throw closedError(this.traits.location);
  }

  #assertNotInUse(name: string): void {
    this.#assertOpen();
    assertFileName(name);
    if (this.#open.has(name)) throw alreadyOpenError(name);
  }
}
