/** Answers GET and HEAD for a file that the user may read. The front adds the headers that keep it from running. */
import type { ByteRange } from '@odradek/ports';
import { isPassiveType, type ReadyFile } from '@odradek/rooms/server';
import { create as contentDisposition } from 'content-disposition';
import { HttpError, type Call, type Reply } from '../call.ts';
import { asHttpError } from './errors.ts';

/** These would make a name a path, hide its ending, or cannot be encoded. */
const UNSAFE_IN_NAME = /[/\\\p{Cc}\p{Cs}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;
const ONE_RANGE = /^bytes=(\d*)-(\d*)$/i;

export async function serveContent(call: Call, { file, read }: ReadyFile): Promise<Reply> {
  const etag = `"${file.hash}"`;
  // With `no-cache`, a browser asks before each use of its copy, and so the right is checked each time.
  const cacheControl = call.query.has('no-store') ? 'no-store' : 'private, no-cache, no-transform';
  const validators = { etag, 'cache-control': cacheControl };
  const copies = call.header('if-none-match') ?? '';
  if (copies === '*' || copies.includes(etag)) return { status: 304, headers: validators };
  const mayBePartial = call.method === 'GET' && (call.header('if-range') ?? etag) === etag;
  const range = mayBePartial ? rangeIn(call.header('range') ?? '', file.size) : undefined;
  const isInline = isPassiveType(file.type) && !call.query.has('download');
  const headers = {
    ...validators,
    'accept-ranges': 'bytes',
    'content-type': servedTypeOf(file.type),
    'content-length': String(range ? range.end - range.start : file.size),
    'content-disposition': contentDisposition(file.name.replace(UNSAFE_IN_NAME, '_') || 'file', {
      type: isInline ? 'inline' : 'attachment',
    }),
    'referrer-policy': 'no-referrer',
    ...(range && { 'content-range': `bytes ${range.start}-${range.end - 1}/${file.size}` }),
  };
  const check = call.query.has('unchecked') ? 'lengths' : 'hashes';
  const body = call.method === 'GET' ? withHttpErrors(await read(range, check)) : undefined;
  return { status: range ? 206 : 200, headers, body, givesChunks: true };
}

/** With its own type, a script or a style could be included by a page. An `<img>` needs the type of SVG, and runs nothing. */
function servedTypeOf(type: string): string {
  if (type === 'text/plain') return 'text/plain; charset=utf-8';
  return isPassiveType(type) || type === 'image/svg+xml' ? type : 'application/octet-stream';
}

/** HTTP lets a server ignore the header. This one does so unless it has exactly one valid range. */
function rangeIn(header: string, size: number): ByteRange | undefined {
  const [, first, last] = ONE_RANGE.exec(header) ?? [];
  if (size === 0 || (!first && !last) || (first && last && Number(first) > Number(last)))
    return undefined;
  const start = first ? Number(first) : Math.max(0, size - Number(last));
  if (start >= size)
    throw new HttpError(416, `the file has ${size} bytes`, { 'content-range': `bytes */${size}` });
  return { start, end: first && last ? Math.min(size, Number(last) + 1) : size };
}

async function* withHttpErrors(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  try {
    yield* chunks;
  } catch (error) {
    throw asHttpError(error);
  }
}
