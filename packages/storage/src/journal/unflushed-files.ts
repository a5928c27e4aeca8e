/**
 * Knows the files of which the journal has the only durable copy of some bytes, and flushes them.
 *
 * The kernel may forget a write error of a file that nobody has open. So a file is either flushed before it is closed,
 * or its new bytes are read and checked after the flush. They then come from the disk if the error was forgotten.
 */
import { VolumeError } from '@odradek/ports';
import { inParallel } from './in-parallel.ts';
import type { FlushDisk } from './journal-disk.ts';

/** A file with more new bytes is flushed before it is closed. */
const CHECKED_BYTES_MAX = 64 * 1024;

interface Unflushed {
  /** Counts the file's entries. */
  changes: number;
  /** The bytes of its first entries, as long as they follow each other and are few. */
  readonly position: number;
  length: number;
  checksum: number;
  /** Whether those are all its entries. */
  isAllChecked: boolean;
  needsCheck: boolean;
  /** For an entry that precedes its change of the file: resolves to whether the change has succeeded. */
  written: Promise<boolean> | undefined;
}

export class UnflushedFiles {
  readonly #disk: FlushDisk;
  readonly #onFailed: (error: VolumeError) => void;
  readonly #files = new Map<string, Unflushed>();
  /** A failed flush is never repeated, because the kernel may have dropped the data, and may then report success. */
  #failure: VolumeError | undefined;

  constructor(disk: FlushDisk, onFailed: (error: VolumeError) => void) {
    this.#disk = disk;
    this.#onFailed = onFailed;
  }

  appended(name: string, position: number, chunks: readonly Uint8Array[], length: number): void {
    const file = this.#files.get(name) ?? this.#add(name, position);
    file.changes += 1;
    file.isAllChecked &&=
      position === file.position + file.length && file.length + length <= CHECKED_BYTES_MAX;
    if (file.isAllChecked) for (const chunk of chunks) this.#include(file, chunk);
  }

  replacing(name: string, bytes: Uint8Array, written: Promise<boolean>): void {
    const file = this.#add(name, 0);
    this.#include(file, bytes);
    file.needsCheck = true;
    file.written = written;
  }

  /** The file may be closed when this has ended. */
  closing(name: string): Promise<void> | undefined {
    const file = this.#files.get(name);
    if (file === undefined) return undefined;
    if (!file.isAllChecked) return this.#flush(name);
    file.needsCheck = true;
    return undefined;
  }

  /** Flushes what has changed before this call. */
  async flushAll(atOnce: number): Promise<void> {
    this.assertNoFailure();
    await inParallel(this.#files.keys(), atOnce, (name) => this.#flush(name));
  }

  assertNoFailure(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  #add(name: string, position: number): Unflushed {
    const file: Unflushed = {
      changes: 0,
      position,
      length: 0,
      checksum: 0,
      isAllChecked: true,
      needsCheck: false,
      written: undefined,
    };
    this.#files.set(name, file);
    return file;
  }

  #include(file: Unflushed, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    file.checksum = this.#disk.files.checksum(bytes, file.checksum);
    file.length += bytes.length;
  }

  async #flush(name: string): Promise<void> {
    const file = this.#files.get(name);
    if (file === undefined) return;
    const isWritten = file.written === undefined || (await file.written);
    this.assertNoFailure();
    const { changes, position, length, checksum } = file;
    try {
      await this.#disk.flush(name);
      if (file.needsCheck && isWritten && length > 0) {
        const bytes = await this.#disk.readPart(name, position, length);
        if (bytes.length !== length || this.#disk.files.checksum(bytes, 0) !== checksum)
          throw new Error('it does not have the bytes that were written');
      }
    } catch (error) {
      throw error instanceof VolumeError && error.kind === 'full' ? error : this.fail(name, error);
    }
    // Of two flushes at the same time, the kernel may tell only one about an error.
    this.assertNoFailure();
    if (file.changes === changes && this.#files.get(name) === file) this.#files.delete(name);
  }

  /** Only the first failure is reported. */
  fail(name: string, cause: unknown): VolumeError {
    if (this.#failure !== undefined) return this.#failure;
    const reason = cause instanceof Error ? cause.message : String(cause);
    this.#failure = new VolumeError(
      'failed',
      `${name} could not be flushed (${reason}). The journal ${this.#disk.files.location} has its latest bytes, and the next start writes them again`,
      { file: name, cause },
    );
    this.#onFailed(this.#failure);
    return this.#failure;
  }
}
