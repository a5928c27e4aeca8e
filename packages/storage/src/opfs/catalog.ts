/**
 * In a browser, a broker stores its files in the origin private file system (OPFS). This module keeps a catalog that
 * maps each file name to the file's content. The content is either in a numbered OPFS file or, if it is small, in the
 * catalog itself.
 */
import { VolumeError } from '@odradek/ports';
import {
  CATALOG_VERSION,
  EntryKind,
  decodeEntry,
  decodePlacement,
  encodeEntry,
  encodePlacement,
  hasFlushedEntryBehind,
  placementBytes,
  type Entry,
  type Placement,
} from './catalog-format.ts';
import { readUpTo, sizeOf, writeAll, type SyncHandle } from './handles.ts';

/** A catalog is rewritten when it exceeds both this size and four times the size of its current entries. */
export const CATALOG_BYTES_MIN = 256 * 1024;
const CATALOG_GROWTH = 4;

const empty = new Uint8Array(0);

/** One of the two files of the catalog. */
interface CatalogFile {
  readonly handle: SyncHandle;
  /** Increases with each rewrite. The complete file with the highest generation is the catalog. */
  generation: number;
  sizeBytes: number;
  flushedBytes: number;
}

/**
 * The catalog is a journal: entries with checksums are appended to a file. The only requirement is that `flush` makes
 * all earlier writes to the same file durable. Appending an entry is a hundred times as fast as creating a file in
 * OPFS.
 */
export class Catalog {
  readonly #placements: Map<string, Placement>;
  #active: CatalogFile;
  #spare: CatalogFile;
  /** Total size of the current entries. */
  #currentBytes = 0;
  #flushFailure: unknown;

  private constructor(placements: Map<string, Placement>, active: CatalogFile, spare: CatalogFile) {
    this.#placements = placements;
    this.#active = active;
    this.#spare = spare;
    for (const [name, placement] of placements)
      this.#currentBytes += placementBytes(name, placement);
  }

  /**
   * Reads the catalog and owns its two files from then on. Creates an empty catalog if there is none, but fails if
   * there are data files without a catalog.
   */
  static open(
    handles: readonly [SyncHandle, SyncHandle],
    location: string,
    hasDataFiles: boolean,
  ): Catalog {
    const read = handles.map((handle) => readCatalogFile(handle, location));
    const newest = read
      .filter(({ isComplete }) => isComplete)
      .toSorted((a, b) => b.file.generation - a.file.generation)[0];
    if (newest !== undefined) {
      const { file, placements } = newest;
      if (sizeOf(file.handle) > file.sizeBytes) file.handle.truncate(file.sizeBytes);
      // A previous owner may have left unflushed entries.
      file.handle.flush();
      file.flushedBytes = file.sizeBytes;
      return new Catalog(placements, file, read.find((other) => other !== newest)!.file);
    }
    if (hasDataFiles) throw damagedError(location, 'neither of its two catalogs is complete');
    const [first, second] = read as [ReadFile, ReadFile];
    const catalog = new Catalog(new Map(), first.file, second.file);
    catalog.#rewrite();
    return catalog;
  }

  get entries(): IterableIterator<[string, Placement]> {
    return this.#placements.entries();
  }

  get(name: string): Placement | undefined {
    return this.#placements.get(name);
  }

  /**
   * Adds or replaces a file by appending one entry. This is atomic, whereas a rename in OPFS is not guaranteed to be.
   *
   * Does not flush. If the entry cannot be written, this throws and changes nothing.
   */
  set(name: string, placement: Placement): void {
    this.#append(encodePlacement(name, placement, this.#active.flushedBytes));
    this.#forget(name);
    this.#placements.set(name, placement);
    this.#currentBytes += placementBytes(name, placement);
    this.#rewriteIfLong();
  }

  /** Does not flush. */
  delete(name: string): void {
    if (!this.#placements.has(name)) return;
    this.#append(encodeEntry(EntryKind.removed, name, empty, this.#active.flushedBytes));
    this.#forget(name);
    this.#rewriteIfLong();
  }

  flush(): void {
    if (this.#flushFailure !== undefined) throw this.#flushFailure;
    if (this.#active.flushedBytes === this.#active.sizeBytes) return;
    try {
      this.#active.handle.flush();
    } catch (error) {
      // A second flush could report success although data was lost.
      this.#flushFailure = error;
      throw error;
    }
    this.#active.flushedBytes = this.#active.sizeBytes;
  }

  close(): void {
    this.#active.handle.close();
    this.#spare.handle.close();
  }

  #forget(name: string): void {
    const placement = this.#placements.get(name);
    if (placement === undefined) return;
    this.#placements.delete(name);
    this.#currentBytes -= placementBytes(name, placement);
  }

  #append(entry: Uint8Array): void {
    if (this.#flushFailure !== undefined) throw this.#flushFailure;
    const file = this.#active;
    try {
      writeAll(file.handle, entry, file.sizeBytes);
    } catch (error) {
      file.handle.truncate(file.sizeBytes);
      throw error;
    }
    file.sizeBytes += entry.length;
  }

  #rewriteIfLong(): void {
    const { sizeBytes } = this.#active;
    if (sizeBytes < CATALOG_BYTES_MIN || sizeBytes < CATALOG_GROWTH * this.#currentBytes) return;
    try {
      this.#rewrite();
    } catch {
      // There is probably no space left. The long catalog is still valid.
    }
  }

  /**
   * Writes the current entries to the spare file, which then becomes the active one. The last entry is "complete". If a
   * crash interrupts the rewrite, the spare file is incomplete and ignored, and the active file is still valid.
   */
  #rewrite(): void {
    const file = this.#spare;
    // Flushed, so that old content cannot reappear behind the new one after a crash.
    file.handle.truncate(0);
    file.handle.flush();
    file.sizeBytes = 0;
    file.flushedBytes = 0;
    file.generation = this.#active.generation + 1;
    const entries = [encodeEntry(EntryKind.begin, '', beginBody(file.generation), 0)];
    for (const [name, placement] of this.#placements)
      entries.push(encodePlacement(name, placement, 0));
    entries.push(encodeEntry(EntryKind.complete, '', empty, 0));
    for (const entry of entries) {
      writeAll(file.handle, entry, file.sizeBytes);
      file.sizeBytes += entry.length;
    }
    file.handle.flush();
    file.flushedBytes = file.sizeBytes;
    this.#spare = this.#active;
    this.#active = file;
  }
}

interface ReadFile {
  readonly file: CatalogFile;
  readonly placements: Map<string, Placement>;
  readonly isComplete: boolean;
}

/**
 * A crash may leave an incomplete entry at the end of the file. This entry is ignored: it was not flushed, so no caller
 * relies on it. But if a flushed entry is damaged, this function throws, because files would be missing. To recognise
 * this case, each entry contains how many bytes were flushed when the entry was written.
 */
function readCatalogFile(handle: SyncHandle, location: string): ReadFile {
  const bytes = readUpTo(handle, 0, sizeOf(handle));
  const file: CatalogFile = { handle, generation: 0, sizeBytes: 0, flushedBytes: 0 };
  const placements = new Map<string, Placement>();
  let isComplete = false;
  for (let entry = decodeEntry(bytes, 0); entry !== undefined;) {
    if (entry.kind === EntryKind.begin) file.generation = generationOf(entry, location);
    else if (entry.kind === EntryKind.complete) isComplete = true;
    else if (entry.kind === EntryKind.removed) placements.delete(entry.name);
    else placements.set(entry.name, decodePlacement(entry));
    file.sizeBytes = entry.end;
    entry = decodeEntry(bytes, entry.end);
  }
  if (hasFlushedEntryBehind(bytes, file.sizeBytes))
    throw damagedError(location, `its catalog is damaged at byte ${file.sizeBytes}`);
  return { file, placements, isComplete };
}

function beginBody(generation: number): Uint8Array {
  const body = new Uint8Array(12);
  const view = new DataView(body.buffer);
  view.setUint32(0, CATALOG_VERSION);
  view.setFloat64(4, generation);
  return body;
}

function generationOf({ body }: Entry, location: string): number {
  const view = new DataView(body.buffer, body.byteOffset);
  if (view.getUint32(0) === CATALOG_VERSION) return view.getFloat64(4);
  throw new VolumeError(
    'failed',
    `${location} was written by a newer version of this program: reload the page`,
  );
}

const damagedError = (location: string, what: string): VolumeError =>
  new VolumeError(
    'failed',
    `${location}: ${what}; nothing was changed. Clear the storage of this origin, and copy the missing data from other brokers`,
  );
