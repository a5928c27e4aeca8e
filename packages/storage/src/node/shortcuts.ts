/**
 * Fast paths for listing a small folder, reading a small file and opening an existing file, which a broker does for
 * thousands of partitions at startup. They use synchronous system calls to avoid the cost of a promise per call.
 *
 * Each fast path handles only the common case. If it returns undefined or throws, the caller falls back to the
 * asynchronous file API. Only errors of that API are reported.
 */
import type * as nodeFs from 'node:fs';

export type SyncFs = Pick<
  typeof nodeFs,
  | 'openSync'
  | 'closeSync'
  | 'readSync'
  | 'fstatSync'
  | 'statSync'
  | 'readdirSync'
  | 'writeSync'
  | 'unlinkSync'
>;

/** With more entries, the calls would block the event loop for too long. */
const ENTRIES_MAX = 32;
const SMALL_BYTES = 4096;

/** Returns the size of each file by name, if the folder contains only a few files and nothing else. */
export function sizesOfFewFiles(fs: SyncFs, path: string): Map<string, number> | undefined {
  const entries = fs.readdirSync(path, { withFileTypes: true });
  if (entries.length > ENTRIES_MAX || !entries.every((it) => it.isFile())) return undefined;
  const sizes = new Map<string, number>();
  for (const { name } of entries) sizes.set(name, fs.statSync(`${path}/${name}`).size);
  return sizes;
}

/** Avoids the error ENOENT, whose creation costs several times as much as the system call. */
export const isMissing = (fs: SyncFs, path: string): boolean =>
  fs.statSync(path, { throwIfNoEntry: false }) === undefined;

/** Returns the last `length` bytes of a file that is smaller than 4 KiB. */
export function endOfTinyFile(fs: SyncFs, path: string, length: number): Uint8Array | undefined {
  const fd = fs.openSync(path, 'r');
  try {
    const buffer = (scratch ??= new Uint8Array(SMALL_BYTES));
    let size = 0;
    for (let read = -1; read !== 0; size += read) {
      if (size === SMALL_BYTES) return undefined;
      read = fs.readSync(fd, buffer, size, SMALL_BYTES - size, size);
    }
    return buffer.slice(Math.max(0, size - length), size);
  } finally {
    fs.closeSync(fd);
  }
}

let scratch: Uint8Array | undefined;

/** Creates a file with this content. Throws if it exists. Leaves no file if the content cannot be written. */
export function createWith(fs: SyncFs, path: string, content: Uint8Array, mode: number): boolean {
  const fd = fs.openSync(path, 'wx', mode);
  let isWritten = false;
  try {
    isWritten = fs.writeSync(fd, content) === content.length;
    return isWritten;
  } finally {
    fs.closeSync(fd);
    if (!isWritten) fs.unlinkSync(path);
  }
}

export interface OpenedFile {
  readonly fd: number;
  readonly sizeBytes: number;
}

/** Opens a regular file for reading and writing. Returns null if nothing has this path. */
export function openIfPresent(fs: SyncFs, path: string): OpenedFile | null | undefined {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return null;
  return stats.isFile() ? { fd: fs.openSync(path, 'r+'), sizeBytes: stats.size } : undefined;
}
