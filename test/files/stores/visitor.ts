/** A user of the app in app.ts, who speaks the HTTP protocol of files. */
import { hash, randomBytes } from 'node:crypto';
import { connect } from '../../../packages/node/src/entries/index.ts';
import {
  BLOCK_BYTES,
  fileKeyOf,
  hashOfBlocks,
  newFileId,
} from '../../../packages/rooms/src/files/identity.ts';
import type { FileRef } from '../../../packages/rooms/src/files/reference.ts';

export const ROOM = 'album/1';

export interface Photo {
  readonly file: FileRef;
  readonly bytes: Buffer<ArrayBuffer>;
}

export function newPhoto(size: number): Photo {
  const id = newFileId({ bytes: randomBytes }, 'ann');
  const bytes = Buffer.alloc(size, id);
  const digests: Uint8Array[] = [];
  for (let at = 0; at < size; at += BLOCK_BYTES)
    digests.push(hash('sha256', bytes.subarray(at, at + BLOCK_BYTES), 'buffer'));
  return {
    bytes,
    file: { id, name: '../a.png', type: 'image/png', size, hash: hashOfBlocks(digests) },
  };
}

export function visitorOf(origin: string, room = ROOM, headers: Record<string, string> = {}) {
  const urlOf = (route: string, { file }: Photo): string =>
    `${origin}/bus/files/${route}/${encodeURIComponent(room)}/${fileKeyOf(file)}`;
  const write = async (key: string, photo: Photo | undefined): Promise<void> => {
    const client = await connect({ rooms: `${origin.replace('http', 'ws')}/bus`, headers });
    try {
      await client.room(room).publish('photos', { key, value: { photo: photo?.file } });
      await client.flush();
    } finally {
      await client.close();
    }
  };
  const upload = async (photo: Photo, start = 0, end?: number): Promise<number> => {
    const answer = await fetch(urlOf('uploads', photo), {
      method: 'PATCH',
      headers: {
        ...headers,
        'tus-resumable': '1.0.0',
        'upload-offset': String(start),
        'content-type': 'application/offset+octet-stream',
      },
      body: photo.bytes.subarray(start, end),
    });
    await answer.arrayBuffer();
    return answer.status;
  };
  return {
    refer: (photo: Photo) => write(photo.file.id, photo),
    dropReference: (photo: Photo) => write(photo.file.id, undefined),
    upload,
    async add(size = 1000): Promise<Photo> {
      const photo = newPhoto(size);
      await write(photo.file.id, photo);
      const status = await upload(photo);
      if (status !== 204) throw new Error(`the upload has got ${status}`);
      return photo;
    },
    /** The status, if there are no bytes. */
    async download(photo: Photo): Promise<'same' | 'different' | number> {
      const answer = await fetch(urlOf('content', photo), { headers });
      const bytes = Buffer.from(await answer.arrayBuffer());
      if (!answer.ok) return answer.status;
      return bytes.equals(photo.bytes) ? 'same' : 'different';
    },
  };
}
