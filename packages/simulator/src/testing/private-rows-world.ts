/** An app in which Cat must not see private rows, with the pages of Ann and Bob, and a backup. */
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite, RoomWrite } from '@odradek/rooms/client';
import { childOf, mutation, table, topic } from '@odradek/rooms/strict';
import { expect } from 'vitest';
import { z } from 'zod';
import type { RoomsWorldOptions } from '../rooms/rooms-world.ts';
import { ROOM, startAttachments } from './attachment-world.ts';
import { backUp } from './backups.ts';
import { ClientPage } from './client-page.ts';

type Row = { title?: string; isPrivate?: boolean; of?: string };

interface StartOptions {
  readonly client?: ClientPage['client'];
  readonly isNoted?: boolean;
  readonly layout?: Pick<RoomsWorldOptions, 'servers' | 'sharesPartitions'> | undefined;
}

export const SECRET = 'secret';
const RETURN_MS = 5000;
/** Longer than a lost write waits. */
export const PATIENCE_MS = 70_000;

export const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
export const plain = topic<Row>('plain', { keep: 'latest', partitions: 1 });
export const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
export const replies = table<Row>(tasks, 'replies', { indexes: { byNote: ['of'] } });
const feed = table<Row>(tasks, 'feed');
const options = { topic: tasks, args: z.string() };
export const rename = mutation('rename', {
  ...options,
  run: (tx, title) => tx.update('a', { title }),
});
export const annotate = mutation('annotate', {
  ...options,
  run: (tx, title) => tx.table(notes).set('new', { of: 'a', title }),
});
export const announce = mutation('announce', {
  ...options,
  async run(tx, title) {
    if (!(await tx.get('a'))?.isPrivate) await tx.table(feed).set('a', { title });
  },
});
export const renameAfterMany = mutation('renameAfterMany', {
  ...options,
  async run(tx, title) {
    for (let n = 0; n < 10; n++) await tx.get(`other${n}`);
    await tx.update('a', { title });
  },
});
/** The row `consent` allows it to publish the title. */
export const announceAfterMany = mutation('announceAfterMany', {
  ...options,
  async run(tx, title) {
    let count = 0;
    for (let n = 0; n < 11; n++) if (await tx.get(`other${n}`)) count++;
    const hasConsent = (await tx.get('consent')) !== undefined;
    await tx.table(feed).set('a', { title: hasConsent ? title : `${count} others` });
  },
});

export const share = mutation('share', {
  topic: tasks,
  run: (tx) => tx.update('a', { isPrivate: false }),
});

const allow = (): boolean => true;
const app = defineApp({
  topics: { tasks, plain, notes, replies, feed },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    'team/:id': {
      read: allow,
      write: { tasks: allow, plain: allow, notes: allow, replies: allow },
      mutations: [rename, annotate, announce, renameAfterMany, announceAfterMany, share],
      view: {
        tasks: ({ id }, { value }) => !value.isPrivate || id !== 'cat',
        notes: childOf(tasks, 'of'),
        replies: childOf(notes, 'of'),
      },
    },
  },
});

/** `client` is that of Bob's page. Without `isNoted`, the backup is restored by other means than the command. */
export async function start({ client, isNoted = true, layout }: StartOptions = {}) {
  const settings = { 'log.cleaner.backoff.ms': '1000' };
  const { world, run, server } = await startAttachments(app, { settings, ...layout });
  const onServer = () => server().room(ROOM);

  async function open(user: string) {
    const page = new ClientPage(world, user);
    if (client && user === 'bob') page.client = client;
    const front = page.front();
    const refused: RefusedWrite[] = [];
    front.onRefused((write) => refused.push(write));
    await page.lead();
    return {
      ...{ page, front, room: front.room(ROOM) },
      kept: async () =>
        (await run(page.storage.transact('read', (it) => it.list('kept')))).map(
          (write) => write as { origin: string },
        ),
      refusals: () => refused.map((it) => it.errorName),
      reasons: () => refused.map((it) => it.reason),
      comeBack: (waitMs = RETURN_MS) => (page.setOffline(false), world.wait(waitMs)),
    };
  }

  async function accepted(write: Promise<RoomWrite>): Promise<void> {
    expect(await run(write.then((it) => it.settled()))).toMatchObject({ state: 'sent' });
    await world.wait(10);
  }

  const shownTo = async (id: string): Promise<string> => {
    const all = [tasks, notes, replies, feed].map((it) => onServer().read(it, { user: { id } }));
    return JSON.stringify((await run(Promise.all(all))).flat().map(({ value }) => value));
  };

  await run(onServer().publish(tasks, { key: 'a', value: { title: 'public' } }));
  await run(onServer().publish(notes, { key: 'old', value: { of: 'a' } }));
  const [ann, bob] = [await open('ann'), await open('bob')];
  const restoreLog = await backUp(world, { isNoted });
  async function restore(): Promise<void> {
    for (const { page } of [ann, bob]) page.setOffline(true);
    await restoreLog();
  }
  return { world, run, onServer, ann, bob, accepted, shownTo, restore };
}

export type User = Awaited<ReturnType<typeof start>>['bob'];

/**
 * The reasons for `SECRETS` if a store from a compacted log cannot rule out that the row's key was reused. A server gives
 * them only after it has found no sign of a restore.
 */
export const KEY_IN_DOUBT = /has taken its key|an earlier write was refused/;

export const SECRETS: [string, (room: User['room']) => Promise<RoomWrite>][] = [
  ['an update', (room) => room.update(tasks, 'a', { title: SECRET })],
  ['a child', (room) => room.publish(notes, { key: 'new', value: { of: 'a', title: SECRET } })],
  [
    'a grandchild',
    (room) => room.publish(replies, { key: 'r', value: { of: 'old', title: SECRET } }),
  ],
  ['a call that changes the row', (room) => room.mutate(rename, SECRET)],
  ['a call that adds a child', (room) => room.mutate(annotate, SECRET)],
];
