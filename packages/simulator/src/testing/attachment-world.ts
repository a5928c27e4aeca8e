/** An app with files in rows, tables and events, and short ways to write, upload and ask as a user. */
import { createHash } from 'node:crypto';
import { childOf, mutation, table, topic, type FileRef } from '@odradek/rooms/strict';
import { defineApp, refuse, type App, type LimitOptions } from '@odradek/rooms/app';
import type { RoomWrite } from '@odradek/rooms/client';
import { fileKeyOf, hashOfBlocks, newFileId } from '@odradek/rooms/files/identity';
import type { RoomServer } from '@odradek/rooms/server';
import { z } from 'zod';
import type { RoomsWorldOptions } from '../rooms/rooms-world.ts';
import { SeededRandom } from '../seeded-random.ts';
import { ClientPage } from './client-page.ts';
import { startBoard } from './test-board.ts';

export const ROOM = 'team/1';
export const UNUSED_MS = 80_000;

export interface Card {
  readonly photo?: unknown;
  readonly images?: readonly FileRef[];
  /** Only Ann sees this field, and private cards. */
  readonly scan?: FileRef;
  readonly isPrivate?: boolean;
  readonly other?: unknown;
}

const files = ['photo', 'images[]', 'scan'];
export const cards = topic<Card>('cards', { keep: 'latest', partitions: 2, files });
export const comments = table<Card & { card: string }>(cards, 'comments', {
  files,
  indexes: { byCard: ['card'] },
});
export const events = topic<Card>('events', { keep: 'forever', partitions: 2, files });
export const plain = topic<Card>('plain', { keep: 'latest', partitions: 2 });

/** Gives the card `to` the photo from the arguments, or else that of the card `from`. */
export const setPhoto = mutation('setPhoto', {
  topic: cards,
  args: z.object({ from: z.string(), to: z.string(), photo: z.unknown().optional() }),
  async run(tx, { from, to, photo }) {
    const source = await tx.get(from);
    await tx.set(to, { photo: photo ?? source?.photo });
  },
});

const yes = (): boolean => true;

export const appOf = (limits: LimitOptions = {}, environment?: string): App =>
  defineApp({
    topics: { cards, comments, events, plain },
    authenticate: (_, { token }) => ({ id: token! }),
    environment,
    limits: { unusedFileMs: UNUSED_MS, ...limits },
    rooms: {
      'team/:id': {
        read: ({ id }) => id !== 'stranger',
        view: {
          cards: ({ id }, { value }) => id === 'ann' || (!value.isPrivate && { except: ['scan'] }),
          comments: childOf(cards, 'card'),
        },
        write: { cards: yes, comments: yes, events: yes, plain: yes },
        edit: { events: yes },
        remove: { events: yes },
        attach: async (_, { file }) => file.type !== 'text/html' || refuse('no pages'),
        mutations: [setPhoto],
        streams: { delete: yes },
      },
    },
  });

type Visit = Awaited<ReturnType<NonNullable<RoomServer['files']>['visit']>>;

/** All files consist of zeros. */
export async function* zeros(size: number): AsyncIterable<Uint8Array> {
  yield new Uint8Array(size);
}

export async function startAttachments(app = appOf(), options: Partial<RoomsWorldOptions> = {}) {
  const world = await startBoard(app, { servers: 1, ...options });
  const random = new SeededRandom(1, 'files');
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  const server = (): RoomServer => world.servers[0]!.server!;

  async function visit<T>(id: string, work: (visit: Visit) => Promise<T>): Promise<T> {
    const it = await server().files!.visit(async () => ({ user: { id } }));
    return work(it).finally(() => it.end());
  }

  function newFile(owner: string, size = 5000, type = 'image/png'): FileRef {
    const hash = hashOfBlocks([createHash('sha256').update(new Uint8Array(size)).digest()]);
    return { id: newFileId(random, owner), name: 'holiday.png', type, size, hash };
  }

  const upload = (user: string, file: FileRef, room = ROOM, body = zeros(file.size)) =>
    visit(user, (it) => it.append({ room, key: fileKeyOf(file) }, 0, body));
  /** Writes a card as server code does. */
  const put = (key: string, value: Card | null, author = 'ann', room = ROOM) =>
    run(server().room(room).publish(cards, { key, value, author }));

  return {
    ...{ world, run, server, newFile, upload, put },
    /** Makes a card with a file that is uploaded. */
    async stored(key: string, owner = 'ann', room = ROOM): Promise<FileRef> {
      const photo = newFile(owner);
      await put(key, { photo }, owner, room);
      await run(upload(owner, photo, room));
      return photo;
    },
    async status(user: string, file: FileRef, room = ROOM) {
      const request = { files: [{ room, key: fileKeyOf(file) }] };
      return (await run(visit(user, (it) => it.status(request))))[0];
    },
    statuses(user: string, all: readonly FileRef[]) {
      const request = { files: all.map((file) => ({ room: ROOM, key: fileKeyOf(file) })) };
      return run(visit(user, (it) => it.status(request)));
    },
    hasBytes: ({ id }: FileRef): boolean =>
      [...world.blobs.objects.keys()].some((key) => key.includes(`${id}/part-`)),
    async open(user: string, room = ROOM) {
      const page = new ClientPage(world, user);
      const front = page.front();
      await page.lead();
      return front.room(room);
    },
    /** 'sent', or the name and the reason of the refusal. */
    async verdict(write: Promise<RoomWrite>): Promise<string> {
      const outcome = await run((await run(write)).settled());
      return outcome.state === 'sent' ? 'sent' : `${outcome.errorName}: ${outcome.reason}`;
    },
    async restart(next = app, how: 'stop' | 'kill' = 'stop'): Promise<void> {
      const node = world.servers[0]!;
      if (how === 'stop') await run(node.stop());
      else node.kill();
      node.app = next;
      node.start();
      await world.until(() => node.isReady);
    },
  };
}
