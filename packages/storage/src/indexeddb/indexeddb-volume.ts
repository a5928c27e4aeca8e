/**
 * Implements `Volume`, the interface for the files of a broker, in an IndexedDB database. Each change is one
 * transaction, so a crash never leaves a change half done.
 */
import {
  SMALL_FILE_BYTES_MAX,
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
  tooLargeError,
  tooManyFilesError,
} from '../volume-errors.ts';
import type { WebLock } from '../web-lock.ts';
import type { Database } from './database.ts';
import { volumeError } from './errors.ts';
import { appendBytes, concat, deleteBytes, readBytes } from './extents.ts';
import { GroupWriter } from './group-writer.ts';
import { IndexedDbFile, type FileHost } from './indexeddb-file.ts';
import { readTail } from './journal.ts';
import { ignoreRejection, type WriteTransaction } from './schema.ts';

export class IndexedDbVolume implements Volume {
  readonly traits: VolumeTraits;
  readonly #database: Database;
  readonly #lock: WebLock;
  readonly #tasks = new TaskQueues();
  /** Open files by name. Undefined while a file is being opened. */
  readonly #files = new Map<string, IndexedDbFile | undefined>();
  readonly #host: FileHost;
  #closing: Promise<void> | undefined;

  constructor(database: Database, lock: WebLock, traits: VolumeTraits) {
    this.#database = database;
    this.#lock = lock;
    this.traits = traits;
    this.#host = {
      database,
      writer: new GroupWriter(database),
      location: traits.location,
      read: (name, position, length) => this.#read(name, position, length),
      closed: (name) => this.#files.delete(name),
    };
    void lock.gone.then(() => database.end('was taken over by another page or worker'));
  }

  async open(name: string): Promise<AppendFile> {
    this.#assertNotInUse(name);
    const { openFilesMax } = this.traits;
    if (this.#files.size >= openFilesMax) throw tooManyFilesError(name, openFilesMax);
    this.#files.set(name, undefined);
    return this.#tasks.run(name, async () => {
      try {
        const file = new IndexedDbFile(this.#host, name, await this.#sizeOrCreate(name));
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
    return this.#tasks.track(this.#list(prefix));
  }

  async remove(name: string): Promise<void> {
    this.#assertNotInUse(name);
    return this.#tasks.run(name, () =>
      this.#change(`remove of ${this.#path(name)}`, name, (transaction) => {
        ignoreRejection(transaction.objectStore('files').delete(name));
        deleteBytes(transaction, name);
      }),
    );
  }

  async replace(name: string, bytes: Uint8Array): Promise<void> {
    this.#assertNotInUse(name);
    if (bytes.length > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, bytes.length);
    const content = bytes.slice();
    return this.#tasks.run(name, () =>
      this.#change(`replace of ${this.#path(name)}`, name, async (transaction) => {
        deleteBytes(transaction, name);
        ignoreRejection(transaction.objectStore('files').put(content.length, name));
        await appendBytes(transaction, name, 0, content);
      }),
    );
  }

  async readSmall(name: string): Promise<Uint8Array | undefined> {
    this.#assertOpen();
    assertFileName(name);
    return this.#tasks.run(name, async () => {
      try {
        const sizeBytes = await this.#sizeOf(name);
        if (sizeBytes === undefined) return undefined;
        if (sizeBytes > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, sizeBytes);
        return await this.#read(name, 0, sizeBytes);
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
    await Promise.all(Array.from(this.#files.values(), (file) => file?.close()));
    await this.#host.writer.idle();
    await this.#database.readsEnded();
    this.#database.end('is closed');
    this.#lock.release();
  }

  async #read(name: string, position: number, length: number): Promise<Uint8Array> {
    const tail = this.#host.writer.tailOf(name);
    if (tail !== undefined && position >= tail.start) return readTail(tail, position, length);
    const fromExtents = tail === undefined ? length : Math.min(length, tail.start - position);
    const bytes = await this.#database.read((transaction) =>
      readBytes(transaction, name, position, fromExtents),
    );
    if (fromExtents === length) return bytes;
    const rest = readTail(tail!, tail!.start, length - fromExtents);
    return concat([bytes, rest], bytes.length + rest.length);
  }

  async #sizeOf(name: string): Promise<number | undefined> {
    const tail = this.#host.writer.tailOf(name);
    return (
      tail?.end ?? this.#database.read((transaction) => transaction.objectStore('files').get(name))
    );
  }

  async #sizeOrCreate(name: string): Promise<number> {
    const sizeBytes = await this.#sizeOf(name);
    if (sizeBytes !== undefined) return sizeBytes;
    await this.#database.change(async (transaction) => {
      await transaction.objectStore('files').put(0, name);
    });
    return 0;
  }

  async #list(prefix: string): Promise<readonly FileEntry[]> {
    const range = IDBKeyRange.bound(prefix, `${prefix}\uffff`);
    const tail = this.#host.writer.journalledSizes();
    try {
      const [names, sizes] = await this.#database.read((transaction) => {
        const store = transaction.objectStore('files');
        return Promise.all([store.getAllKeys(range), store.getAll(range)]);
      });
      return names.map((name, i) => ({ name, sizeBytes: tail.get(name) ?? sizes[i]! }));
    } catch (error) {
      throw volumeError(error, `list of ${this.traits.location}`);
    }
  }

  #change(
    what: string,
    name: string,
    work: (transaction: WriteTransaction) => Promise<void> | void,
  ): Promise<void> {
    return this.#host.writer.run({ kind: 'change', what, name, work });
  }

  #path(name: string): string {
    return `${this.traits.location}/${name}`;
  }

  #assertOpen(): void {
    if (this.#database.ended !== undefined) throw this.#database.ended;
    if (this.#closing !== undefined) throw closedError(this.traits.location);
  }

  #assertNotInUse(name: string): void {
    this.#assertOpen();
    assertFileName(name);
    if (this.#files.has(name)) throw alreadyOpenError(name);
  }
}
