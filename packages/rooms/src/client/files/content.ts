/** A file's bytes in the forms that a page can use without running the uploader's code. */
import { BLOCK_BYTES } from '../../files/identity.ts';
import { isPassiveType } from '../../files/protocol.ts';
import type { FileRef } from '../../files/reference.ts';
import { readBytes } from './bodies.ts';
import type { FilesContext } from './context.ts';
import type { Entry } from './format.ts';
import type { BlobLike, Blobs } from './ports.ts';
import { SMALL_BYTES_MAX } from './turns.ts';

const SVG = 'image/svg+xml';

/** A `blob:` URL has the app's origin, so a blob never has a type such as HTML. */
export const safeBlobOf = (blobs: Blobs, parts: readonly BlobLike[], { type }: FileRef): BlobLike =>
  blobs.join(parts, isPassiveType(type) ? type : 'application/octet-stream');

/** An `<img>` shows an SVG only under its true type. A `data:` URL has no origin in which its scripts could do harm. */
export const safeUrlOf = async (blobs: Blobs, blob: BlobLike, { type }: FileRef): Promise<string> =>
  type === SVG && blob.size <= SMALL_BYTES_MAX
    ? blobs.dataUrlOf(blob, SVG)
    : blobs.objectUrlOf(blob);

export async function readParts(context: FilesContext, entry: Entry): Promise<BlobLike[]> {
  const parts: BlobLike[] = [];
  for (let start = 0; start < entry.ref.size; start += BLOCK_BYTES)
    parts.push(context.blobs.join([await readBytes(context, entry, start, BLOCK_BYTES)]));
  return parts;
}
