/** Tests edits and removals of events, and the erasure of an author. */
import { Admin, BrokerError, Bus, topic } from '@odradek/client';
import { seeds } from '@odradek/ports/testing';
import { ErrorCode } from '@odradek/protocol';
import { preloadedTimeline, type EraseOptions } from '@odradek/rooms';
import { defineApp, refuse, type App } from '@odradek/rooms/app';
import type { RoomWrite } from '@odradek/rooms/client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { SeededRandom } from '../seeded-random.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';

const ROOM = 'team/1';
const notes = topic('notes', { keep: 'forever', partitions: 1, value: z.string() });
const cards = topic('cards', { keep: 'latest', partitions: 1, value: z.string() });
const shouted = topic('notes', {
  ...{ keep: 'forever', partitions: 1, value: z.string() },
  ...{ version: 2, migrate: { 2: (text: string) => text.toUpperCase() } },
} as const);

const byLastAuthor: EraseOptions = {
  rows: { cards: ({ author }) => (author === 'ann' ? 'erase' : 'keep') },
};

const appOf = (events: typeof notes): App =>
  defineApp({
    topics: { events, cards },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { events: (_, { value }) => value !== 'rude' || refuse('rude'), cards: () => true },
        edit: { events: (user, { previous }) => previous.author === user.id },
        remove: { events: (user, { previous }) => [previous.author, 'mod'].includes(user.id) },
      },
      closed: { read: () => true, write: { events: () => true } },
    },
  });

async function start(seed = 1) {
  const world = await startBoard(appOf(notes), { seed, servers: 2 });
  const server = (at = 0) => world.servers[at]!.server!;
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  return {
    ...{ world, server, run },
    async verdict(write: Promise<RoomWrite>): Promise<string> {
      const outcome = await run((await run(write)).settled());
      return outcome.state === 'sent' ? 'sent' : outcome.errorName;
    },
    async open(user: string, settings: Partial<ClientPage> = {}, last = 50) {
      const page = Object.assign(new ClientPage(world, user), settings);
      const front = page.front();
      await page.lead();
      const room = front.room(ROOM);
      const timeline = room.timeline(notes, { last });
      const seen = watched(timeline);
      await world.until(() => seen().isReady);
      const texts = (): string =>
        seen()
          .messages.map((it) => it.value + (it.isPending ? '?' : ''))
          .join();
      const shows = (wanted: string) =>
        world.reach(() =>
          texts() === wanted ? undefined : `${user} shows ${texts()}, not ${wanted}`,
        );
      const message = (text: string) => seen().messages.find(({ value }) => value === text)!;
      return { page, front, room, timeline, seen, texts, shows, message };
    },
    async write(author: string, ...values: string[]): Promise<number[]> {
      const written = values.map((value) => server().room(ROOM).publish(notes, { value, author }));
      return (await run(Promise.all(written))).map(({ offset }) => offset);
    },
    /** All values in the log, as a Kafka program gets them. */
    async logged(name: string): Promise<string> {
      const bus = new Bus(startClient(world.environment, 'program', 'program').cluster);
      const values: unknown[] = [];
      void bus
        .consume(topic(name, { tombstones: true }), { from: 'earliest' })
        .each(({ value }) => void values.push(value));
      await world.wait(1000);
      await run(bus.close());
      return values.filter((value) => value !== null).join();
    },
  };
}

describe('an edit or a removal', () => {
  it('follows the rules, and reaches timelines, counts, replays and server code', async () => {
    const { world, server, run, open, write, verdict } = await start();
    const [ann, bob] = [await open('ann'), await open('bob', { server: 1 })];
    const unread = watched(bob.room.unread(notes));
    let replayed: string[] = [];
    bob.room.replay(notes, ({ isFirst, added }) => {
      replayed = [...(isFirst ? [] : replayed), ...added.map(({ value }) => value)];
    });
    await write('ann', 'a', 'b', 'c');
    await bob.shows('a,b,c');
    await ann.shows('a,b,c');
    const [a, b] = [ann.message('a'), ann.message('b')];
    expect(await verdict(bob.room.edit(notes, a, 'mine'))).toBe('NotAllowed');
    expect(await verdict(bob.room.remove(notes, a))).toBe('NotAllowed');
    expect(await verdict(ann.room.edit(notes, a, 'rude'))).toBe('NotAllowed');
    expect(await verdict(ann.room.edit('notes', a, 7))).toBe('SchemaMismatch');
    expect(await verdict(ann.front.room('closed').remove(notes, a))).toBe('NotAllowed');
    expect(await verdict(ann.front.room('team/2').remove(notes, a))).toBe('EventMissing');
    expect(await verdict(ann.room.edit(notes, a, 'A'))).toBe('sent');
    await world.until(() => replayed.join() === 'A,b,c');
    expect(await verdict(ann.room.remove(notes, b))).toBe('sent');
    expect(await verdict(ann.room.edit(notes, b, 'B'))).toBe('EventMissing');
    for (const page of [ann, bob, await open('carl')]) await page.shows('A,c');
    expect(bob.message('A')).toMatchObject({
      id: a.id,
      offset: a.offset,
      author: 'ann',
      editedMs: expect.any(Number),
    });
    await world.until(() => unread() === 2 && replayed.join() === 'A,c');
    expect(await run(server(1).room(ROOM).read(notes))).toMatchObject([
      { value: 'A', editedMs: bob.message('A').editedMs },
      { value: 'c' },
    ]);
    expect((await run(server().listRooms('notes'))).rooms).toMatchObject([{ count: 2 }]);
  });

  it('works offline, also for an event that is still pending, and never shows a step back', async () => {
    const { open, run } = await start();
    const [ann, bob] = [await open('ann'), await open('bob', { server: 1 })];
    ann.page.setOffline(true);
    for (const value of ['a', 'b']) await run(ann.room.publish(notes, { value }));
    await run(ann.room.edit(notes, ann.message('a'), 'A'));
    await run(ann.room.remove(notes, ann.message('b')));
    expect(ann.texts()).toBe('A?');
    const since = ann.seen.all.length;
    ann.page.setOffline(false);
    for (const page of [ann, bob]) await page.shows('A');
    expect(
      new Set(
        ann.seen.all.slice(since).map(({ messages }) => messages.map((it) => it.value).join()),
      ),
    ).toEqual(new Set(['A']));
  });

  it('reaches a page that was offline, also through preloaded records, and refills its timeline', async () => {
    const { world, server, run, open, write } = await start();
    const [, b, c] = await write('ann', 'a', 'b', 'c');
    const [bob, carl] = [await open('bob', {}, 2), await open('carl')];
    bob.page.setOffline(true);
    carl.seen.stop();
    await world.wait(60_000);
    const room = server().room(ROOM);
    await run(room.edit(notes, { offset: b! }, 'B'));
    await run(room.remove(notes, { offset: c! }));
    bob.page.setOffline(false);
    await bob.shows('a,B');
    await write('ann', 'd');
    const [{ offset }] = (await run(room.read(notes, { last: 1 }))) as unknown as [
      { offset: number },
    ];
    const preloaded = await run(room.preload(notes, { user: { id: 'carl' } }));
    const seen = watched(preloadedTimeline(carl.room, notes, preloaded));
    await run(room.remove(notes, { offset }));
    await world.until(
      () =>
        seen()
          .messages.map((it) => it.value)
          .join() === 'a,B',
    );
  });

  it('reaches older events that are being loaded', async () => {
    const { world, server, run, open, write } = await start();
    const offsets = await write('ann', ...'abcdefghijklmnop');
    const bob = await open('bob', {}, 1);
    // The removal lands at another moment of each load.
    for (const [round, offset] of offsets.slice(0, -1).toReversed().entries()) {
      if (round % 2 === 1) continue;
      const removed = server(1).room(ROOM).remove(notes, { offset });
      await world.wait(round / 2);
      await run(Promise.all([bob.timeline.loadOlder(1), removed]));
    }
    await run(bob.timeline.loadOlder(20));
    await bob.shows('b,d,f,h,j,l,n,p');
  });

  it('makes an old page load its timeline again, and leaves its loop alone', async () => {
    const { server, run, open, write } = await start();
    const old = await open('bob', { isBeforeChanges: true });
    const followed: string[] = [];
    void (async () => {
      for await (const { value } of old.room.follow(notes, { from: { last: 5 } }))
        followed.push(value);
    })();
    const offsets = await write('ann', 'a', 'b', 'c');
    await old.shows('a,b,c');
    await run(server().room(ROOM).remove(notes, { offset: offsets[0]! }));
    await old.shows('b,c');
    await run(server().room(ROOM).remove(notes, { offset: offsets[1]! }));
    await write('carl', 'd');
    await old.shows('c,d');
    expect(followed.slice(0, 3)).toEqual(['a', 'b', 'c']);
    expect(new Set(followed).size).toBe(followed.length);
    await run(server().eraseAuthor('ann'));
    await old.shows('d');
  });

  it('of a newer version waits for a newer server, and an older one is lifted', async () => {
    const { world, server, run, open, write, verdict } = await start();
    const ann = await open('ann');
    await write('ann', 'a', 'b');
    await ann.shows('a,b');
    expect(await verdict(ann.room.edit(notes, ann.message('a'), 'old'))).toBe('sent');
    const edit = await run(ann.room.edit(shouted, ann.message('b'), 'new'));
    await world.until(() => /older version/.test(ann.room.getSnapshot().reason ?? ''));
    const node = world.servers[0]!;
    node.app = appOf(shouted);
    node.kill();
    node.start();
    expect((await run(edit.settled())).state).toBe('sent');
    expect((await run(server().room(ROOM).read(shouted))).map(({ value }) => value)).toEqual([
      'OLD',
      'new',
    ]);
  });

  it.each(seeds(1))(
    'leaves all timelines equal while pages and servers fail (seed %i)',
    async (seed) => {
      const { world, server, run, open } = await start(seed);
      const random = new SeededRandom(seed, 'changes');
      const pages = [await open('ann'), await open('ann', { server: 1 }), await open('mod', {}, 5)];
      for (const { front } of pages) front.onRefused((write) => void write.discard());
      for (let step = 0; step < 120; step++) {
        const { page, room, seen } = random.pick(pages);
        const message = seen().messages.length > 0 ? random.pick(seen().messages) : undefined;
        if (random.happens(0.1)) page.setOffline(random.happens(0.5));
        if (random.happens(0.03)) {
          const node = random.pick(world.servers);
          node.kill();
          node.start();
        }
        if (message === undefined || random.happens(0.4))
          await run(room.publish(notes, { value: `n${step}` }));
        else
          await run(
            random.happens(0.6)
              ? room.edit(notes, message, `e${step}`)
              : room.remove(notes, message),
          );
        await world.wait(random.waitAround(30));
      }
      for (const { page } of pages) page.setOffline(false);
      for (const { front } of pages) await run(front.flush());
      const values = (await run(server(1).room(ROOM).read(notes))).map(({ value }) => value);
      expect(values.some((value) => value.startsWith('e'))).toBe(true);
      for (const [at, { shows }] of pages.entries())
        await shows(values.slice(at === 2 ? -5 : 0).join());
    },
  );
});

describe('erasing an author', () => {
  async function filled() {
    const started = await start();
    const { server, run, write } = started;
    const [secret] = await write('ann', 'secret');
    await write('bob', 'b');
    const [room, other] = [server().room(ROOM), server().room('team/2')];
    await run(room.edit(notes, { offset: secret! }, 'secret too'));
    await run(other.publish(notes, { value: 'secret', author: 'ann' }));
    for (const [key, value, author] of [
      ['own', 'old', 'bob'],
      ['own', 'secret', 'ann'],
      ['shared', 'secret', 'ann'],
      ['shared', 'kept', 'bob'],
    ] as const)
      await run(room.publish(cards, { key, value, author }));
    return started;
  }

  async function stored({ storage }: ClientPage): Promise<string> {
    const records = await storage.transact('read', async (transaction) => {
      const all: unknown[] = [];
      for (const name of [`events|${ROOM}|notes`, `rows|${ROOM}|cards`])
        all.push(...(await transaction.list(`records|${name}`)));
      return all as { value: Uint8Array }[];
    });
    return records.map(({ value }) => String.fromCharCode(...value)).join();
  }

  it('removes their records from pages, unused copies and the log, and keeps later ones', async () => {
    const { world, server, run, open, write, logged } = await filled();
    const [bob, away, left] = [
      await open('bob', { server: 1 }),
      await open('carl'),
      await open('dora'),
    ];
    const rows = [bob, away, left].map(({ room }) => watched(room.rows(cards)));
    await world.until(() => rows.every((it) => it().rows.size === 2));
    left.room.leave();
    await world.wait(60_000);
    for (const { page } of [away, left]) page.setOffline(true);
    expect(await stored(left.page)).toContain('secret');
    expect(await run(server().eraseAuthor('ann', byLastAuthor))).toEqual({
      isErased: true,
      records: 5,
      remaining: [],
    });
    await write('ann', 'again');
    for (const { page } of [away, left]) page.setOffline(false);
    for (const { shows } of [bob, away]) await shows('b,again');
    await world.wait(10_000);
    for (const { page } of [bob, away, left]) expect(await stored(page)).not.toContain('secret');
    expect([...rows[1]!().rows.keys()]).toEqual(['shared']);
    expect([await logged('notes'), await logged('cards')]).toEqual(['b,again', 'old,kept']);
    expect((await run(server().listRooms('notes'))).rooms).toMatchObject([
      { room: ROOM, count: 2 },
    ]);

    // A copy that has seen the erasure stays.
    bob.room.leave();
    await world.wait(60_000);
    bob.page.setOffline(true);
    bob.page.setOffline(false);
    await world.wait(10_000);
    expect(await stored(bob.page)).toContain('kept');
    expect([bob, away, left].flatMap(({ page }) => page.errors)).toEqual([]);
  });

  it.each([2, 6, 12, 20])(
    'is completed by another server when the first is killed after %i ms',
    async (delayMs) => {
      const { world, server, run, logged } = await filled();
      void server()
        .eraseAuthor('ann', byLastAuthor)
        .catch(() => {});
      await world.wait(delayMs);
      world.servers[0]!.kill();
      // Only the store of the killed server is left.
      expect((await run(server(1).eraseAuthor('ann', byLastAuthor))).remaining).toMatchObject([
        { until: expect.stringContaining(`server ${world.servers[0]!.machine} answers`) },
      ]);
      await world.wait(5000);
      expect([await logged('notes'), await logged('cards')]).toEqual(['b', 'old,kept']);
      expect(await run(server(1).room(ROOM).read(cards))).toMatchObject([{ key: 'shared' }]);
    },
  );

  it('says what stays in a cluster that cannot erase, and leaves out the topics in `except`', async () => {
    const { server, run, open } = await filled();
    const spy = vi
      .spyOn(Admin.prototype, 'alterConfig')
      .mockRejectedValue(new BrokerError(ErrorCode.INVALID_CONFIG, {}));
    onTestFinished(() => spy.mockRestore());
    expect(await run(server().eraseAuthor('ann', { except: [cards] }))).toEqual({
      ...{ isErased: false, records: 3 },
      remaining: [{ topic: 'notes', records: 3, until: expect.stringContaining('for ever') }],
    });
    await (await open('bob')).shows('b');
    expect(await run(server().room(ROOM).read(cards))).toHaveLength(2);
  });
});
