/** The core of the protocol tus 1.0.0. A record creates the upload, so no extension is needed. */
import type { FilePlace, FileVisit, UploadState } from '@odradek/rooms/server';
import { HttpError, type Call, type Reply } from '../call.ts';

const VERSION = '1.0.0';
const BODY_TYPE = 'application/offset+octet-stream';

export const TUS_HEADERS: Readonly<Record<string, string>> = {
  'tus-resumable': VERSION,
  'tus-version': VERSION,
};

export async function serveUpload(
  call: Call,
  method: string,
  visit: FileVisit,
  place: FilePlace,
): Promise<Reply> {
  if (call.header('tus-resumable') !== VERSION)
    throw new HttpError(412, `an upload needs the header Tus-Resumable: ${VERSION}`);
  if (method === 'HEAD') return replyWith(200, await visit.uploadOf(place));
  if (call.header('content-type') !== BODY_TYPE)
    throw new HttpError(415, `an upload needs the header Content-Type: ${BODY_TYPE}`);
  const offset = call.header('upload-offset') ?? '';
  if (!/^\d{1,15}$/.test(offset))
    throw new HttpError(400, 'an upload needs the header Upload-Offset with a whole number');
  return replyWith(204, await visit.append(place, Number(offset), call.streamBody()));
}

const replyWith = (status: number, { offset, size }: UploadState): Reply => ({
  status,
  headers: { ...TUS_HEADERS, 'upload-offset': String(offset), 'upload-length': String(size) },
});
