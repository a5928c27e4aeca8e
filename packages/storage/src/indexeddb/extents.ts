/**
 * Stores the contents of all files in the IndexedDB object store `extents`. A file is divided into ranges of 1 MiB,
 * called extents. Each extent is stored as one or more IndexedDB values, with the key [file name, position in the
 * file]. A value never crosses the boundary between two extents.
 */
import { ignoreRejection, type ReadTransaction, type WriteTransaction } from './schema.ts';

export const EXTENT_BYTES = 1024 * 1024;
/** A full extent with at most this many values is not sealed: writing them again would cost more than it saves. */
export const EXTENT_VALUES_MAX = 4;

/**
 * Appends `bytes` to a file whose size is `position`. The caller must not change `bytes` afterwards.
 *
 * An append adds a value to the last extent. When an extent is full and has many values, one large value replaces them
 * in the same transaction ("sealing"). The reason is that small values are slow to read and to delete, and that deleted
 * small values keep using disk space. Measured: deleting 48 MB takes 200-360 ms with values of 16 KiB and leaves 139 MB
 * on the disk. With values of 1 MiB it takes 7-34 ms and leaves 1 MB.
 */
export async function appendBytes(
  transaction: WriteTransaction,
  name: string,
  position: number,
  bytes: Uint8Array,
): Promise<void> {
  const store = transaction.objectStore('extents');
  for (let taken = 0; taken < bytes.length;) {
    const at = position + taken;
    const start = extentStart(at);
    const end = start + EXTENT_BYTES;
    const length = Math.min(bytes.length - taken, end - at);
    // IndexedDB stores a view together with its whole buffer, so a part is copied.
    const value = length === bytes.length ? bytes : bytes.slice(taken, taken + length);
    taken += length;
    if (at > start && at + length === end) {
      const before = IDBKeyRange.bound([name, start], [name, at], false, true);
      if ((await store.count(before)) >= EXTENT_VALUES_MAX) {
        const values = await store.getAll(before);
        ignoreRejection(store.put(concat([...values, value], EXTENT_BYTES), [name, start]));
        ignoreRejection(store.delete(IDBKeyRange.bound([name, start], [name, end], true, true)));
        continue;
      }
    }
    ignoreRejection(store.put(value, [name, at]));
  }
}

/** Truncates the file to `sizeBytes`. */
export async function truncateBytes(
  transaction: WriteTransaction,
  name: string,
  sizeBytes: number,
): Promise<void> {
  const store = transaction.objectStore('extents');
  const start = extentStart(sizeBytes);
  const kept =
    sizeBytes === start
      ? []
      : await store.getAll(IDBKeyRange.bound([name, start], [name, sizeBytes], false, true));
  ignoreRejection(store.delete(extentKeys(name, start)));
  if (kept.length > 0) ignoreRejection(store.put(concat(kept, sizeBytes - start), [name, start]));
}

/** Deletes all bytes of the file. */
export function deleteBytes(transaction: WriteTransaction, name: string): void {
  ignoreRejection(transaction.objectStore('extents').delete(extentKeys(name, 0)));
}

/**
 * Returns the bytes [position, position + length), fewer at the end of the file. They belong to the caller.
 *
 * Loading begins at the start of the extent that contains `position`, because a value always begins exactly there.
 */
export async function readBytes(
  transaction: ReadTransaction,
  name: string,
  position: number,
  length: number,
): Promise<Uint8Array> {
  if (length === 0) return new Uint8Array(0);
  const start = extentStart(position);
  const values = await transaction
    .objectStore('extents')
    .getAll(IDBKeyRange.bound([name, start], [name, position + length], false, true));
  const sizeBytes = values.reduce((sum, value) => sum + value.length, 0);
  const skipped = position - start;
  if (skipped >= sizeBytes) return new Uint8Array(0);
  const [only] = values;
  if (values.length === 1 && skipped === 0 && only!.length <= length) return only!;
  const bytes = new Uint8Array(Math.min(length, sizeBytes - skipped));
  let at = -skipped;
  for (const value of values) {
    const from = Math.max(0, -at);
    const to = Math.min(value.length, bytes.length - at);
    if (from < to) bytes.set(value.subarray(from, to), at + from);
    at += value.length;
  }
  return bytes;
}

/** Returns the first `length` bytes of the values in one array. */
export function concat(values: readonly Uint8Array[], length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const value of values) {
    bytes.set(value.length > length - at ? value.subarray(0, length - at) : value, at);
    at += value.length;
    if (at >= length) break;
  }
  return bytes;
}

const extentStart = (position: number): number => position - (position % EXTENT_BYTES);

const extentKeys = (name: string, from: number): IDBKeyRange =>
  IDBKeyRange.bound([name, from], [name, Number.POSITIVE_INFINITY]);
