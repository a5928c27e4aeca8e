/**
 * Declares interfaces for the part of the browser's origin private file system (OPFS) that Odradek uses. Tests have
 * their own implementations of these interfaces.
 */
export interface Directory {
  getDirectoryHandle(name: string, options: { create: boolean }): Promise<Directory>;
  getFileHandle(name: string, options: { create: boolean }): Promise<FileHandle>;
  removeEntry(name: string, options?: { recursive: boolean }): Promise<void>;
  keys(): AsyncIterableIterator<string>;
}

export interface FileHandle {
  /** Works also while another worker has an access handle. */
  getFile(): Promise<ReadableFile>;
  createSyncAccessHandle(options?: HandleOptions): Promise<SyncHandle>;
}

export interface ReadableFile {
  readonly size: number;
  slice(from: number, to: number): { arrayBuffer(): Promise<ArrayBuffer> };
}

export interface HandleOptions {
  /**
   * With 'readwrite-unsafe' several workers can open the file, if all of them use this mode. Browsers without support
   * for it ignore the mode.
   */
  readonly mode?: 'readwrite' | 'readwrite-unsafe';
}

/**
 * Reads and writes a file synchronously. Available only in dedicated workers. By default, a file can have only one such
 * handle at a time.
 */
export interface SyncHandle {
  read(bytes: Uint8Array, options: { at: number }): number;
  write(bytes: Uint8Array, options: { at: number }): number;
  truncate(sizeBytes: number): void;
  getSize(): number;
  flush(): void;
  close(): void;
}

/** Writes all bytes, or throws. */
export function writeAll(handle: SyncHandle, bytes: Uint8Array, at: number): void {
  if (bytes.length === 0) return;
  const written = checkCount(handle.write(bytes, { at }), bytes.length);
  if (written === bytes.length) return;
  // Some browsers notice only during the write that the quota is used up, and then write less without an exception.
  throw new DOMException(
    `only ${written} of ${bytes.length} bytes were written`,
    'QuotaExceededError',
  );
}

/** Reads up to `length` bytes, fewer at the end of the file. The result belongs to the caller. */
export function readUpTo(handle: SyncHandle, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  let readBytes = 0;
  while (readBytes < length) {
    const rest = readBytes === 0 ? bytes : bytes.subarray(readBytes);
    const count = checkCount(handle.read(rest, { at: position + readBytes }), rest.length);
    if (count === 0) break;
    readBytes += count;
  }
  return readBytes === length ? bytes : bytes.slice(0, readBytes);
}

/** Throws if the browser has deleted the file. */
export function sizeOf(handle: SyncHandle): number {
  const size = handle.getSize();
  if (Number.isSafeInteger(size)) return size;
  throw new DOMException('the file was deleted', 'NotFoundError');
}

/** Chromium's error numbers (base/files/file.h). */
const NOT_FOUND = -4;
const NO_SPACE = -8;

/**
 * Checks the result of `read` and `write`. When the storage of an origin is cleared, Chromium deletes the files of open
 * handles and reports no exception. Then `read` and `write` return a negative error number as an unsigned number,
 * `getSize` returns an impossible size, and `flush` succeeds.
 */
function checkCount(count: number, max: number): number {
  if (count <= max) return count;
  const code = count | 0;
  if (code === NOT_FOUND) throw new DOMException('the file was deleted', 'NotFoundError');
  if (code === NO_SPACE) throw new DOMException('the disk is full', 'QuotaExceededError');
  throw new DOMException(`the browser reports error ${code}`, 'UnknownError');
}

export const isNamed = (error: unknown, name: string): boolean =>
  error instanceof Error && error.name === name;
