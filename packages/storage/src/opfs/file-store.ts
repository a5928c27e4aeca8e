/**
 * Stores a broker's files by name in the browser's origin private file system (OPFS). A catalog lists all files
 * (catalog.ts). If a file is small and is always replaced as a whole, the catalog also holds the file's content. The
 * content of every other file is stored in a separate OPFS file, called a data file (data-files.ts).
 */
import { SMALL_FILE_BYTES_MAX, type FileEntry } from '@odradek/ports';
import { tooLargeError } from '../volume-errors.ts';
import type { Placement } from './catalog-format.ts';
import type { Catalog } from './catalog.ts';
import type { DataFiles, DataFilesHost } from './data-files.ts';
import { writeAll, type SyncHandle } from './handles.ts';

/** A file that is replaced as a whole is stored in the catalog if it has at most this size. */
const INLINE_BYTES_MAX = 16 * 1024;

export class FileStore {
  readonly #catalog: Catalog;
  readonly #dataFiles: DataFiles;
  readonly #host: DataFilesHost;

  constructor(catalog: Catalog, dataFiles: DataFiles, host: DataFilesHost) {
    this.#catalog = catalog;
    this.#dataFiles = dataFiles;
    this.#host = host;
  }

  /**
   * Opens the data file, or creates one. A file that is stored in the catalog is moved to a data file, because it is
   * going to grow.
   */
  async openOrCreate(name: string): Promise<SyncHandle> {
    const placement = this.#catalog.get(name);
    if (placement?.kind === 'stored') return this.#dataFiles.open(placement.id);
    const { handle } = await this.#dataFiles.create((created, id) => {
      if (placement !== undefined) {
        writeAll(created, placement.bytes, 0);
        // The bytes were durable in the catalog, and must stay durable.
        created.flush();
      }
      this.#catalog.set(name, { kind: 'stored', id });
    });
    return handle;
  }

  /** Must be called when a file is closed. */
  closed(name: string, sizeBytes: number): void {
    const placement = this.#catalog.get(name);
    if (placement?.kind === 'stored') this.#dataFiles.closed(placement.id, sizeBytes);
  }

  /** Returns false if there was no such file. */
  async remove(name: string): Promise<boolean> {
    const placement = this.#catalog.get(name);
    if (placement === undefined) return false;
    this.#host.assertNotEnded();
    this.#catalog.delete(name);
    await this.#discard(placement);
    return true;
  }

  async replace(name: string, content: Uint8Array): Promise<void> {
    const before = this.#catalog.get(name);
    const placement: Placement =
      content.length > INLINE_BYTES_MAX
        ? await this.#store(content)
        : { kind: 'inline', bytes: content };
    try {
      this.#host.assertNotEnded();
      this.#catalog.set(name, placement);
      this.#catalog.flush();
      this.#host.confirmOwner();
    } catch (error) {
      if (this.#catalog.get(name) !== placement) await this.#discard(placement);
      throw error;
    }
    if (before !== undefined) await this.#discard(before);
  }

  /** Reads a small file that is not open. */
  async read(name: string): Promise<Uint8Array | undefined> {
    const placement = this.#catalog.get(name);
    if (placement === undefined) return undefined;
    if (placement.kind === 'inline') return placement.bytes.slice();
    return this.#dataFiles.read(placement.id, (sizeBytes) => {
      if (sizeBytes > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, sizeBytes);
    });
  }

  /** `sizeOfOpen` returns the size of a file that is open. */
  async list(
    prefix: string,
    sizeOfOpen: (name: string) => number | undefined,
  ): Promise<readonly FileEntry[]> {
    const found = Array.from(this.#catalog.entries).filter(([name]) => name.startsWith(prefix));
    const entries = await Promise.all(
      found.map(async ([name, placement]) => ({
        name,
        sizeBytes: sizeOfOpen(name) ?? (await this.#sizeOf(placement)),
      })),
    );
    return entries
      .filter((entry): entry is FileEntry => entry.sizeBytes !== undefined)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns undefined if the file was removed meanwhile. */
  async #sizeOf(placement: Placement): Promise<number | undefined> {
    return placement.kind === 'inline'
      ? placement.bytes.length
      : this.#dataFiles.sizeOf(placement.id);
  }

  async #store(content: Uint8Array): Promise<Placement> {
    const { id, handle } = await this.#dataFiles.create((created) => {
      writeAll(created, content, 0);
      created.flush();
    });
    handle.close();
    this.#dataFiles.closed(id, content.length);
    return { kind: 'stored', id };
  }

  async #discard(placement: Placement): Promise<void> {
    if (placement.kind === 'stored') await this.#dataFiles.remove(placement.id);
  }
}
