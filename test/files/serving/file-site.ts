/** A broker whose app has files, and plain requests to it. A token is `USER:secret`, and a cookie `user=USER`. */
import { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { defineApp, topic, type FileRef } from '@odradek/rooms';
import { freePort } from '../../support/free-port.ts';
import { logRecorder } from '../../support/log-recorder.ts';
import { fileKeyOf, referenceTo } from './samples.ts';

export const ROOM = 'team/ü 1';
export const TUS = { 'tus-resumable': '1.0.0', 'content-type': 'application/offset+octet-stream' };
export const posts = topic<string, { file: FileRef }>('posts', { keep: 'latest', files: ['file'] });

export const pathOf = (route: string, file: FileRef, room = ROOM): string =>
  `${route}/${encodeURIComponent(room)}/${fileKeyOf(file)}`;

export async function startFileSite(through: 'a socket' | 'fetch' = 'a socket') {
  const banned = new Set(['eve']);
  const app = defineApp({
    topics: { posts },
    authenticate({ headers }, { token }) {
      const id = token?.split(':')[0] ?? headers.get('cookie')?.replace('user=', '');
      return id === undefined ? undefined : { id };
    },
    rooms: {
      'team/:id': {
        read: (user) => !banned.has(user.id),
        attach: (_, { file }) => file.type !== 'application/zip',
      },
    },
    origins: ['http://127.0.0.1:*'],
  });
  const blobs = createMemoryBlobStore(Date.now);
  const logger = logRecorder();
  const httpPort = await freePort();
  const broker = await startBroker({ app, port: 0, httpPort, blobs, logger });
  const base = `http://127.0.0.1:${httpPort}/bus/files/`;
  const room = broker.room(ROOM);

  function ask(user: string | null, path: string, init: RequestInit = {}): Promise<Response> {
    const headers = new Headers(init.headers);
    if (user !== null) headers.set('authorization', `Bearer ${user}:secret`);
    const request = new Request(base + path, { ...init, headers, duplex: 'half' } as RequestInit);
    return through === 'fetch' ? broker.fetch(request) : fetch(request);
  }

  const patch = (file: FileRef, body: unknown, offset = 0, user = 'ann'): Promise<Response> =>
    ask(user, pathOf('uploads', file), {
      method: 'PATCH',
      headers: { ...TUS, 'upload-offset': String(offset) },
      body: body as never,
    });

  async function refer(bytes: Buffer, more?: Partial<FileRef>): Promise<FileRef> {
    const file = referenceTo(bytes, more);
    await room.publish(posts, { key: file.id, value: { file } });
    return file;
  }

  return {
    ...{ broker, room, base, banned, blobs, logger, ask, patch, refer },
    async store(bytes: Buffer, more?: Partial<FileRef>): Promise<FileRef> {
      const file = await refer(bytes, more);
      const response = await patch(file, bytes);
      if (!response.ok) throw new Error(await response.text());
      return file;
    },
    async ticketFor(user: string, file: FileRef): Promise<string> {
      const files = [{ room: ROOM, key: fileKeyOf(file), wantsTicket: true }];
      const response = await ask(user, 'status', {
        method: 'POST',
        body: JSON.stringify({ files }),
      });
      return ((await response.json()) as { files: [{ ticket: { text: string } }] }).files[0].ticket
        .text;
    },
  };
}

export type FileSite = Awaited<ReturnType<typeof startFileSite>>;
