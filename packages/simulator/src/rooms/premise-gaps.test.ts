/** Tests that no other write stands in for a premise that has failed, and that no premise is dropped on the way to the server. */
import { defineApp } from '@odradek/rooms/app';
import type { FrontOptions, RefusedWrite, Room, Unstored } from '@odradek/rooms/client';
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

describe.each([
  ['names its premises', (room: Room) => room.update(tasks, 'a', { title: SECRET })],
  ['has a range', (room: Room) => fill(room).then(() => room.mutate(touchAll, SECRET))],
])('behind twelve cancelled writes, a write that %s', (_, writeSecret) => {
  /** Each would have made the row public. The server has refused all, except the one at `storedAt`. */
  async function cancelAndWrite(storedAt?: number) {
    const { world, run, page, room, network, comeBack, shownToCat } = await start();
    await run((await run(room.update(tasks, 'a', { isPrivate: true }))).settled());
    await world.wait(5000);
    network.isDeaf = true;
    const writes = [];
    for (let at = 0; at < 12; at++)
      writes.push(await run(room.update(tasks, 'a', { isPrivate: false, isBad: at !== storedAt })));
    await world.wait(500);
    page.setOffline(true);
    for (const write of writes) void write.cancel();
    await world.wait(500);
    await run<unknown>(writeSecret(room));
    return { refusals: await comeBack(), shown: await shownToCat() };
  }

  it.each([7, 8, 11])('is refused if the one at %i is stored', async (storedAt) => {
    const { refusals, shown } = await cancelAndWrite(storedAt);
    expect(shown).not.toContain(SECRET);
    expect(refusals).toContain('Superseded');
  });

  it('is stored if none of them is', async () => {
    expect((await cancelAndWrite()).refusals).not.toContain('Superseded');
  });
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

/** A second tab whose transactions wait for `next`. */
async function startSlowTab(given: Partial<FrontOptions> = {}) {
  const it = await start();
  const { world, run, page, front } = it;
  const notes = new Set<Unstored>();
  const waiting: ((error?: Error) => void)[] = [];
  const slow = page.front({
    keepUnstored: (note) => (notes.add(note), () => notes.delete(note)),
    storage: {
      async transact(mode, work) {
        const error = mode !== 'read' && (await new Promise((goOn) => waiting.push(goOn)));
        if (error) throw error as Error;
        return page.storage.transact(mode, work);
      },
    },
    ...given,
  });
  const slowRoom = slow.room(ROOM);
  watched(slowRoom.rows(tasks));
  await world.wait(5000);
  return {
    ...{ ...it, slowRoom, notes },
    /** Lets the next transaction run, or fail. */
    async next(error?: Error): Promise<void> {
      await world.until(() => waiting.length > 0);
      waiting.shift()!(error);
      await world.wait(1);
    },
    /** Starts a batch of its own. */
    async write(writing: Promise<unknown>): Promise<void> {
      writing.catch(() => {});
      await world.wait(100);
    },
    adopt(left = [...notes]): Promise<void> {
      const writes = left.flatMap((note) => note.writes).sort(([one], [other]) => one - other);
      return run(front.outbox.adopt({ ...left[0]!, writes }));
    },
  };
}

describe.each<[string, boolean, (room: Room) => Promise<unknown>]>([
  ['names it', false, (room) => room.update(tasks, 'a', { title: SECRET })],
  ['has a range', true, (room) => room.mutate(anywhere, SECRET)],
])('behind a write that hides its row, an adopted write that %s', (_, isFilled, secret) => {
  const diskError = new Error('the disk has failed');

  async function startBehind(hiding: Row, given?: Partial<FrontOptions>) {
    const it = await startSlowTab(given);
    it.page.setOffline(true);
    if (isFilled) await it.run(fill(it.room));
    await it.world.wait(100);
    await it.write(it.slowRoom.update(tasks, 'a', { isPrivate: true, ...hiding }));
    return {
      ...it,
      /** Another tab stores a write first, which takes the number of a failed one. */
      async end(left?: Unstored[]): Promise<string[]> {
        await it.run(it.room.publish(tasks, { key: 'stranger', value: {} }));
        await it.adopt(left);
        return it.comeBack();
      },
    };
  }

  it('is refused if the storage has failed for the first', async () => {
    const { slowRoom, write, next, end } = await startBehind({});
    await write(secret(slowRoom));
    await next(diskError);
    expect(await end()).toEqual(['Superseded']);
  });

  it('is refused if the first has not fitted', async () => {
    const text = 'x'.repeat(50_000);
    const { slowRoom, write, next, end } = await startBehind({ text }, { maxPendingBytes: 50_000 });
    await write(secret(slowRoom));
    await next();
    expect(await end()).toEqual(['Superseded']);
  });

  it('is refused if its tab has stored a write between the two', async () => {
    const { slowRoom, write, next, end } = await startBehind({});
    // A batch has up to 500 writes.
    const between = Array.from({ length: 500 }, () =>
      slowRoom.publish(tasks, { key: 'between', value: {} }),
    );
    await write(Promise.all([...between, secret(slowRoom)]));
    await next(diskError);
    await next();
    expect(await end()).toEqual(['Superseded']);
  });

  it('is stored if the end of the page has aborted the first, whose note stays', async () => {
    const { slowRoom, notes, write, next, end } = await startBehind({});
    const [first] = notes;
    await write(secret(slowRoom));
    await next(diskError);
    expect(await end([first!, ...notes])).toEqual([]);
  });
});

it('refuses a write behind a refused one that another tab has stored for its suspended tab', async () => {
  const { run, page, room, slowRoom, write, next, adopt, comeBack } = await startSlowTab();
  page.setOffline(true);
  await write(slowRoom.update(tasks, 'a', BAD_HIDING));
  page.freezeFront(1);
  page.crash();
  await page.lead();
  await run(room.publish(tasks, { key: 'stranger', value: {} }));
  await adopt();
  const secret = slowRoom.update(tasks, 'a', { title: SECRET });
  await next();
  await next();
  await run(secret);
  expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
});
