/** Tests that text which was taken back leaves the storage of its writer, and that a restore does not bring it back. */
import { topic } from '@odradek/client';
import { mutation } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import type { RoomStorage, RoomWrite } from '@odradek/rooms/client';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const ROOM = 'team/1';
const REVIEW_MS = 8_000;
const notes = topic('notes', { keep: 'forever', partitions: 1, value: z.string() });
const cards = topic('cards', { keep: 'latest', partitions: 1, value: z.string() });
const fill = mutation('fill', {
  topic: cards,
  args: z.record(z.string(), z.string()),
  async run(tx, rows) {
    for (const [key, text] of Object.entries(rows)) await tx.set(key, text);
    return rows;
  },
});
const app = defineApp({
  topics: { notes, cards },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    'team/:id': {
      read: () => true,
      write: { notes: () => true, cards: (_, { value, previous }) => Boolean(value ?? previous) },
      edit: { notes: () => true },
      remove: { notes: () => true },
      mutations: [fill],
    },
  },
});

async function start() {
  const world = await startBoard(app);
  const onServer = () => world.servers[0]!.server!.room(ROOM);
  async function open(user: string) {
    const page = new ClientPage(world, user);
    const tables = new Set<string>();
    const storage: RoomStorage = {
      transact: (mode, work) =>
        page.storage.transact(mode, (it) =>
          work({ ...it, put: (table, ...rest) => (tables.add(table), it.put(table, ...rest)) }),
        ),
    };
    const front = page.front({ storage });
    await page.lead({ storage });
    return {
      page,
      room: front.room(ROOM),
      /** The words in all tables that begin with a #. */
      async stored(): Promise<string> {
        const all = await storage.transact('read', (it) =>
          Promise.all([...tables].map((table) => it.list(table))),
        );
        const text = JSON.stringify(all, (_, value: unknown) =>
          value instanceof Uint8Array ? String.fromCharCode(...value) : value,
        );
        return [...new Set(text.match(/#\w+/g))].sort().join(' ');
      },
      async reconnect(): Promise<void> {
        page.setOffline(true);
        page.setOffline(false);
        await world.wait(REVIEW_MS);
      },
    };
  }
  const read = (of: typeof notes | typeof cards = notes) => world.result(onServer().read(of));
  return {
    ...{ world, onServer, open, read },
    texts: async (of?: typeof cards) => (await read(of)).map(({ value }) => value).join(' '),
    async sent(write: Promise<RoomWrite>): Promise<void> {
      expect(await world.result(write.then((it) => it.settled()))).toMatchObject({ state: 'sent' });
      await world.wait(50);
    },
  };
}

it.each(['open', 'left', 'never opened'])(
  'what the server takes back leaves a room that is %s',
  async (how) => {
    const { world, onServer, open, read, texts, sent } = await start();
    const restore = await backUp(world);
    const { page, room, stored, reconnect } = await open('ann');
    if (how !== 'never opened') {
      watched(room.timeline(notes));
      watched(room.rows(cards));
    }
    await sent(room.publish(notes, { value: '#event' }));
    await sent(room.mutate(fill, { a: '#shared', b: '#shared' }));
    if (how === 'left') room.leave();
    for (const value of ['#edited', '#removed', '#erased'])
      await sent(room.publish(notes, { value }));
    for (const value of ['#first', '#second']) await sent(room.publish(cards, { key: 'c', value }));
    await sent(room.mutate(fill, { d: '#called', e: '#called' }));
    expect(await stored()).toBe('#called #edited #erased #event #first #removed #second #shared');
    const [, edited, removed, erased] = await read();
    await world.result(onServer().edit(notes, edited!, '#now'));
    await world.result(onServer().remove(notes, removed!));
    await world.result(onServer().erase(notes, erased!));
    for (const key of 'bcde') await world.result(onServer().publish(cards, { key, value: null }));
    await (how === 'open' ? world.wait(REVIEW_MS) : reconnect());
    expect(await stored()).toBe('#event #now #shared');

    await restore();
    await reconnect();
    expect([await texts(), await texts(cards)]).toEqual(['#event #now', '#shared #shared']);
    expect(page.errors).toEqual([]);
  },
);

it.each([1, 250])(
  'the text of %i deleted rows leaves, although new rows have their keys',
  async (count) => {
    const { world, onServer, open, texts, sent } = await start();
    const restore = await backUp(world);
    const { page, room, stored, reconnect } = await open('ann');
    const keys = Array.from({ length: count }, (_, at) => `card${at}`);
    for (const key of [...keys, 'unused'])
      await sent(room.publish(cards, { key, value: '#deleted' }));
    await sent(room.mutate(fill, { called: '#called' }));
    page.setOffline(true);
    for (const key of ['called', ...keys, 'unused']) {
      await world.result(onServer().publish(cards, { key, value: null }));
      if (key !== 'unused') await world.result(onServer().publish(cards, { key, value: 'new' }));
    }
    page.setOffline(false);
    await sent(room.mutate(fill, { card0: '#later' }));
    await reconnect();
    expect(await stored()).toBe('#later');

    await restore();
    await reconnect();
    expect([await texts(cards), page.errors]).toEqual(['#later', []]);
  },
);

it.each(['author', 'editor'])(
  'what pages take back stays away if the %s returns first',
  async (first) => {
    const { world, open, texts, sent } = await start();
    const restore = await backUp(world);
    const [ann, bob] = [await open('ann'), await open('bob')];
    const [own, chat] = [watched(ann.room.timeline(notes)), watched(bob.room.timeline(notes))];
    for (const value of ['#regret', '#insult', '#at5'])
      await sent(ann.room.publish(notes, { value }));
    for (const value of ['#row', null]) await sent(ann.room.publish(cards, { key: 'a', value }));
    await sent(ann.room.remove(notes, own().messages[0]!));
    await sent(bob.room.remove(notes, chat().messages[0]!));
    for (const value of ['#at6', '#at7'])
      await sent(bob.room.edit(notes, chat().messages[0]!, value));
    await world.wait(REVIEW_MS);
    expect([await ann.stored(), await bob.stored()]).toEqual(['#at7', '#at7']);

    for (const { page } of [ann, bob]) page.setOffline(true);
    await restore();
    for (const user of first === 'author' ? [ann, bob] : [bob, ann]) await user.reconnect();
    expect([await texts(), await texts(cards)]).toEqual(['#at7', '']);
    expect([ann.page.errors, bob.page.errors]).toEqual([[], []]);
  },
);

it("an erasure takes the author's texts and results, and others' edits of them", async () => {
  const { world, open, sent } = await start();
  const [ann, bob] = [await open('ann'), await open('bob')];
  const chat = watched(bob.room.timeline(notes));
  await sent(ann.room.publish(notes, { value: '#event' }));
  await sent(ann.room.mutate(fill, { a: '#result' }));
  await sent(bob.room.edit(notes, chat().messages[0]!, '#edit'));
  await world.wait(REVIEW_MS);
  await world.result(world.servers[0]!.server!.eraseAuthor('ann', { rows: { cards: 'erase' } }));
  await ann.reconnect();
  expect([await ann.stored(), await bob.stored()]).toEqual(['', '']);
});

it('a review goes on over several answers, and begins again after a restore', async () => {
  const { world, onServer, open, read, sent } = await start();
  const { room, stored, reconnect } = await open('ann');
  for (const value of ['#one', '#two']) await sent(room.publish(notes, { value }));
  const other = await world.result(onServer().publish(notes, { value: 'other' }));
  const [one, two] = await read();
  const restore = await backUp(world);
  await world.result(
    Promise.all(Array.from({ length: 110 }, () => onServer().edit(notes, other, 'again'))),
  );
  await world.result(onServer().remove(notes, one!));
  await reconnect();
  expect(await stored()).toBe('#two');
  await restore();
  await world.result(onServer().remove(notes, two!));
  await reconnect();
  expect(await stored()).toBe('');
});
