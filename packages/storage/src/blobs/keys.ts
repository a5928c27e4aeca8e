/** Checks the arguments of a `BlobStore`. A key becomes part of a path or a URL, so no store takes one unchecked. */
import type { BlobStore, ByteRange } from '@odradek/ports';

/** The limit of S3 and R2. That of a part is the limit of common file systems. */
const KEY_LENGTH_MAX = 1024;
const PART = /^[\da-z_-]{1,255}$/;

export const isKey = (key: string): boolean =>
  key.length <= KEY_LENGTH_MAX && key.split('/').every((part) => PART.test(part));

export function checkKey(key: string): void {
  if (!isKey(key))
    throw new RangeError(`${JSON.stringify(key)} is no key: use a-z, 0-9, _ and - between slashes`);
}

export function checkPrefix(prefix: string): void {
  if (prefix === '') return;
  if (!prefix.endsWith('/'))
    throw new RangeError(`the prefix ${JSON.stringify(prefix)} must end with a slash`);
  checkKey(prefix.slice(0, -1));
}

export function checkRange(range: ByteRange | undefined): void {
  if (range === undefined) return;
  const { start, end } = range;
  if (!Number.isSafeInteger(start) || !Number.isSafeInteger(end) || start < 0 || end < start)
    throw new RangeError(`${start} to ${end} is no range of bytes`);
}

/** For the option `blobs`. A bucket of R2 has methods of the same names, which take other arguments. */
export function checkBlobStore(store: BlobStore): void {
  const methods = ['put', 'get', 'list', 'delete'] as const;
  if (methods.some((name) => typeof store?.[name] !== 'function'))
    throw new RangeError(`\`blobs\` must be a BlobStore, with the methods ${methods.join(', ')}`);
  if ('resumeMultipartUpload' in store) throw new RangeError('pass a bucket of R2 as `bucket`');
}
