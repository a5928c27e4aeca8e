/**
 * In the browser's origin private file system (OPFS), a broker's files are not stored under their own names. Their
 * contents go into numbered data files, such as `7.data`, and a catalog (catalog.ts) maps each name to its number. This
 * module creates, opens, reads and removes the data files.
 */
import { isNamed, readUpTo, sizeOf, type Directory, type SyncHandle } from './handles.ts';
import { openHandle } from './open-handle.ts';

const SUFFIX = '.data';

const fileName = (id: number): string => `${id}${SUFFIX}`;

/** Returns the number of a data file, or undefined for other files. */
export const dataFileId = (name: string): number | undefined =>
  name.endsWith(SUFFIX) ? Number(name.slice(0, -SUFFIX.length)) : undefined;

export const removeDataFile = (directory: Directory, id: number): Promise<void> =>
  directory.removeEntry(fileName(id));

/** What the data files need from their volume. */
export interface DataFilesHost {
  /** Throws if the volume has ended. */
  assertNotEnded(): void;
  /** Throws if the volume has ended or has another owner. */
  confirmOwner(): void;
}

export class DataFiles {
  readonly #directory: Directory;
  readonly #host: DataFilesHost;
  #nextId: number;
  /** The known sizes of files that are not open, by number. */
  readonly #sizes = new Map<number, number>();

  constructor(directory: Directory, host: DataFilesHost, nextId: number) {
    this.#directory = directory;
    this.#host = host;
    this.#nextId = nextId;
  }

  async open(id: number): Promise<SyncHandle> {
    return this.#unlessEnded(await openHandle(this.#directory, fileName(id), false));
  }

  /** Creates an empty file and passes it to `fill`. If `fill` throws, the file is removed. */
  async create(
    fill: (handle: SyncHandle, id: number) => void,
  ): Promise<{ readonly id: number; readonly handle: SyncHandle }> {
    const id = this.#nextId++;
    const handle = this.#unlessEnded(await openHandle(this.#directory, fileName(id), true));
    try {
      handle.truncate(0);
      fill(handle, id);
    } catch (error) {
      handle.close();
      await this.remove(id);
      throw error;
    }
    return { id, handle };
  }

  /** Reads a whole file that is not open. `checkSize` may throw if the file is too large. */
  async read(id: number, checkSize: (sizeBytes: number) => void): Promise<Uint8Array> {
    const handle = await openHandle(this.#directory, fileName(id), false);
    try {
      const sizeBytes = sizeOf(handle);
      checkSize(sizeBytes);
      return readUpTo(handle, 0, sizeBytes);
    } finally {
      handle.close();
    }
  }

  /** Never rejects. A file that cannot be removed is removed when the volume is opened the next time. */
  async remove(id: number): Promise<void> {
    this.#sizes.delete(id);
    try {
      // Only the present owner may remove files, because a new owner may be copying them.
      this.#host.confirmOwner();
      await removeDataFile(this.#directory, id);
    } catch {
      // The next open of the volume removes the file.
    }
  }

  /** Returns undefined if the file was removed meanwhile. */
  async sizeOf(id: number): Promise<number | undefined> {
    const known = this.#sizes.get(id);
    if (known !== undefined) return known;
    try {
      const file = await this.#directory.getFileHandle(fileName(id), { create: false });
      const { size } = await file.getFile();
      if (!this.#sizes.has(id)) this.#sizes.set(id, size);
      return size;
    } catch (error) {
      if (isNamed(error, 'NotFoundError')) return undefined;
      throw error;
    }
  }

  /** Must be called when a file is closed. */
  closed(id: number, sizeBytes: number): void {
    this.#sizes.set(id, sizeBytes);
  }

  #unlessEnded(handle: SyncHandle): SyncHandle {
    try {
      this.#host.assertNotEnded();
    } catch (error) {
      handle.close();
      throw error;
    }
    return handle;
  }
}
