/** Tests that no other write stands in for a premise that has failed, and that no premise is dropped on the way to the server. */
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite, Room } from '@odradek/rooms/client';
import { mutation, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage, holdMessages, watched } from '../testing/client-page.ts';

type Row = Record<string, string | number | boolean | undefined>;

const SECRET = 'secret';
const BAD_HIDING = { isPrivate: true, isBad: true };
/** More than an `origin` can name. */
const KEYS = Array.from({ length: 120 }, (_, n) => `row${n}`);

const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const options = { topic: tasks, args: z.string() };
const touchAll = mutation('touchAll', {
  ...options,
  async run(tx, title) {
    for (const key of ['a', ...KEYS]) await tx.update(key, { title });
  },
});
const anywhere = mutation('anywhere', {
  ...options,
  run: (tx, title) => (tx.isServer ? tx.update('a', { title }) : undefined),
});
const hide = mutation('hide', {
  ...options,
  async run(tx) {
    await tx.update('a', { isPrivate: true });
    if (tx.isServer) throw new Error('only an admin may do that');
  },
});

const fill = (room: Room) =>
  Promise.all(KEYS.map((key) => room.publish(tasks, { key, value: {} })));

async function start() {
  const app = defineApp({
    topics: { tasks },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { tasks: (_, { value }) => !value?.['isBad'] },
        mutations: [touchAll, anywhere, hide],
        view: { tasks: ({ id }, { value }) => !value['isPrivate'] || id !== 'cat' },
      },
    },
  });
  const { world, run, server } = await startAttachments(app);
  const onServer = server().room(ROOM);
  await run(onServer.publish(tasks, { key: 'a', value: { title: 'public' } }));
  const page = new ClientPage(world, 'bob');
  const network = { isDeaf: false };
  page.onConnection = (connection) => holdMessages(connection, () => network.isDeaf);
  const front = page.front();
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  await page.lead();
  const room = front.room(ROOM);
  watched(room.rows(tasks));
  await world.wait(5000);
  return {
    ...{ world, run, page, front, room, refused, network },
    /** Resolves with the names of the refusals. */
    async comeBack(): Promise<string[]> {
      network.isDeaf = false;
      page.setOffline(false);
      await run(front.flush());
      await world.wait(100);
      return refused.map(({ errorName }) => errorName);
    },
    shownToCat: async (): Promise<string> =>
      JSON.stringify(
        (await run(onServer.read(tasks, { user: { id: 'cat' } }))).map(({ value }) => value),
      ),
  };
}

it('lets no write that is cancelled too late stand in for a refused one in a range', async () => {
  const { world, run, page, room, network, comeBack, shownToCat } = await start();
  network.isDeaf = true;
  await run(room.update(tasks, 'a', BAD_HIDING));
  const unrelated = await run(room.publish(tasks, { key: 'unrelated', value: {} }));
  await world.wait(500);
  page.setOffline(true);
  const cancelling = unrelated.cancel();
  await world.wait(500);
  await run(fill(room));
  await run(room.mutate(touchAll, SECRET));
  const refusals = await comeBack();
  expect(await shownToCat()).not.toContain(SECRET);
  expect([refusals, await run(cancelling)]).toEqual([['NotAllowed', 'Superseded'], false]);
});

describe('a write with a range that is resent', () => {
  async function startRefused(hiding: (room: Room) => Promise<unknown>) {
    const it = await start();
    const { run, page, room } = it;
    page.setOffline(true);
    await run(Promise.all([hiding(room), fill(room)]));
    await run(room.mutate(anywhere, 'between'));
    await run(room.mutate(anywhere, SECRET));
    expect((await it.comeBack()).slice(1)).toEqual(['Superseded', 'Superseded']);
    return it;
  }
  const update = (room: Room) => room.update(tasks, 'a', BAD_HIDING);

  it.each(['discard', 'resend'] as const)(
    'waits for the refused write that hides its row, after %s() of the write in between',
    async (method) => {
      const { run, page, refused, comeBack, shownToCat } = await startRefused(update);
      const [hiding, between, last] = refused.splice(0);
      page.setOffline(true);
      await run<unknown>(between![method]());
      await run(last!.resend());
      await comeBack();
      expect(await shownToCat()).not.toContain(SECRET);

      await run(hiding!.discard());
      for (const write of refused.splice(0)) await run(write.resend());
      expect(await comeBack()).toEqual([]);
      expect(await shownToCat()).toContain(SECRET);
    },
  );

  it('depends on a resent call that its tab has not predicted', async () => {
    const { world, run, page, comeBack, shownToCat } = await startRefused((room) =>
      room.mutate(hide, ''),
    );
    page.setOffline(true);
    const inNewTab: RefusedWrite[] = [];
    page.front().onRefused((write) => inNewTab.push(write));
    await world.until(() => inNewTab.length === 3);
    await run(Promise.all(inNewTab.splice(0).map((it) => it.resend())));
    await comeBack();
    expect(await shownToCat()).not.toContain(SECRET);
  });
});
