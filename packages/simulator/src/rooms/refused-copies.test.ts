/** Tests that an erasure reaches an open tab whose reads the server refuses since a deploy, and that the tab is quiet until then. */
import { defineApp } from '@odradek/rooms/app';
import { query, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { resumable } from '../testing/resumable.ts';

const ESSAY = 'my essay';
const CHECKED_MS = 20_000;

type Essay = { text: string; points: number };
const book = topic<Essay>('book', { keep: 'latest', partitions: 1 });
const chat = topic<Essay>('chat', { keep: 'forever', partitions: 1 });
const essays = table<Essay>(book, 'essays', { indexes: { byPoints: ['points'] } });
const unindexed = table<Essay>(book, 'essays');

const appOf = (
  topics: Record<string, typeof book | typeof chat | typeof essays | typeof unindexed>,
) =>
  defineApp({
    topics,
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: Object.fromEntries(Object.keys(topics).map((name) => [name, () => true])),
      },
    },
  });

type Room = ReturnType<ReturnType<ClientPage['front']>['room']>;
const byPoints = (room: Room) => query(room, essays, { index: 'byPoints' });

describe.each([
  ['a query without its index', { book, chat, essays: unindexed }, byPoints],
  ['a query without its table', { book, chat }, byPoints],
  ['rows without their table', { book, chat }, (room: Room) => room.rows(essays)],
  ['rows without their topic', { chat }, (room: Room) => room.rows(essays)],
  ['a timeline without its topic', { book, essays }, (room: Room) => room.timeline(chat)],
])('%s', (_, deployed, open) => {
  it.each(['erased author', 'deleted room'])('loses the records of the %s', async (what) => {
    // The server sleeps before the deletion, which one with peers never does.
    const layout = what === 'deleted room' ? { sharesPartitions: false } : {};
    const { world, run, server, restart } = await startAttachments(
      appOf({ book, chat, essays }),
      layout,
    );
    const [pupil, parent] = [new ClientPage(world, 'pupil'), new ClientPage(world, 'parent')];
    const room = pupil.front().room(ROOM);
    const snapshot = watched<{ error?: unknown }>(open(parent.front().room(ROOM)));
    const shown = () =>
      JSON.stringify(snapshot(), (_, it) => (it instanceof Map ? [...it.values()] : it));
    await pupil.lead();
    await parent.lead();
    const value = { text: ESSAY, points: 1 };
    for (const write of [room.publish(essays, { key: 'a', value }), room.publish(chat, { value })])
      await run((await run(write)).settled());
    await world.wait(1000);

    await restart(appOf(deployed));
    const { accept } = server();
    Object.assign(server(), {
      accept: (...[connection, ...rest]: Parameters<typeof accept>) =>
        accept(resumable(connection), ...rest),
    });
    await world.wait(4 * CHECKED_MS);
    expect(snapshot().error).toBeDefined();
    expect(shown()).toContain(ESSAY);
    const sentCount = parent.sent.length;
    await world.wait(6 * CHECKED_MS);
    const requests = parent.sent.slice(sentCount).filter(({ type }) => !/p[io]ng/.test(type));
    expect(requests).toEqual([]);

    if (what === 'deleted room') {
      const { suspension } = server();
      const pages = [...(await run(suspension.suspend()))];
      expect(pages).toHaveLength(2);
      suspension.resume(
        pages.map(([connection, saved]) => {
          const identify = async () => ({ user: saved.user, expiresAtMs: undefined });
          return { connection, identify, saved };
        }),
      );
    }
    await run<unknown>(
      what === 'erased author' ? server().eraseAuthor('pupil') : server().room(ROOM).delete(),
    );
    await world.wait(1000);
    expect(shown()).not.toContain(ESSAY);
    expect(snapshot().error).toBeDefined();

    await restart(appOf({ book, chat, essays }));
    await world.wait(4 * CHECKED_MS);
    expect(snapshot().error).toBeUndefined();
    expect(shown()).not.toContain(ESSAY);
  });
});
