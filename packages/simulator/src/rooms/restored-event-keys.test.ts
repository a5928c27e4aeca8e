/** Tests that the events of a table keep their keys when a page resends its call after a restore. */
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite, RoomWrite } from '@odradek/rooms/client';
import { mutation, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { backUp, whileStopped } from '../testing/backups.ts';
import { ClientPage, hideFields } from '../testing/client-page.ts';

const RETURN_MS = 5000;
const HELD_MS = 60_000;
const RENAMED = 'may have had other keys';
const REPEATED = 'a repeated call appends events';
const DANGLING = 'stores the key of an event that its room lacks';

const book = topic<string>('book', { keep: 'latest', partitions: 1 });
const comments = table<string>(book, 'comments', { events: true });
const audit = table<string>(book, 'audit.log', { events: true });
const notes = table<{ about?: string; text?: string }>(book, 'notes');
const likes = topic<{ about: string }>('likes', { partitions: 1 });
const options = { topic: book, args: z.string() };
const say = mutation('say', {
  ...options,
  async run(tx, text) {
    await tx.append(comments, text);
    await tx.append(audit, `said ${text}`);
  },
});
const remove = mutation('remove', { ...options, run: (tx, key) => tx.table(comments).delete(key) });
const cite = mutation('cite', { ...options, run: (tx, key) => tx.set('cited', key) });
const flood = mutation('flood', {
  ...options,
  async run(tx, text) {
    for (let n = 0; n < 1000; n++) await tx.append(comments, text);
  },
});

async function start(hasView: boolean, isNoted = false, servers = 1) {
  const handled = new Map<string, Set<string>>();
  const app = defineApp({
    topics: { book, comments, audit, notes, likes },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { notes: () => true, likes: () => true },
        mutations: [say, remove, cite, flood],
        ...(hasView && { view: { comments: () => true } }),
      },
    },
    handlers: {
      mail: {
        topic: 'comments',
        handle({ id, value }) {
          if (value && value !== 'filler') handled.set(value, new Set(handled.get(value)).add(id));
        },
      },
    },
  });
  const { world, run, server } = await startAttachments(app, { servers });
  const onServer = () => server().room(ROOM);

  async function open(user: string) {
    const page = new ClientPage(world, user);
    const front = page.front();
    const refused: RefusedWrite[] = [];
    front.onRefused((write) => refused.push(write));
    await page.lead();
    return {
      page,
      room: front.room(ROOM),
      otherRoom: front.room('team/other'),
      refusals: () => refused.map((it) => it.errorName),
      comeBack: () => (page.setOffline(false), world.wait(RETURN_MS)),
    };
  }

  async function accepted(write: Promise<RoomWrite>): Promise<void> {
    expect(await run(write.then((it) => it.settled()))).toMatchObject({ state: 'sent' });
    await world.wait(1000);
  }

  const entriesOf = async (from: typeof comments) =>
    (await run(onServer().read(from)))
      .map(({ key, value }) => [key!, value] as const)
      .sort(([one], [other]) => one.localeCompare(other));
  const [ann, bob] = [await open('ann'), await open('bob')];
  await accepted(ann.room.mutate(say, 'hello'));
  await accepted(bob.room.publish(notes, { key: 'old', value: {} }));
  const restoreLog = await backUp(world, { isNoted });
  // Nobody resends these, so the later writes get other offsets.
  for (let n = 0; n < 9; n++) await run(onServer().publish(book, { key: 'x', value: `${n}` }));
  async function restore(): Promise<void> {
    for (const { page } of [ann, bob]) page.setOffline(true);
    await restoreLog();
  }
  /** Ann's page leaves before it gets the answer. Returns the key of the comment. */
  async function sayUnanswered(text: string): Promise<string> {
    const { length } = await entriesOf(comments);
    ann.page.setOffline(true);
    ann.page.onConnection = (connection) => hideFields(connection, ['sequence']);
    await run(ann.room.mutate(say, text));
    await ann.comeBack();
    ann.page.setOffline(true);
    ann.page.onConnection = () => {};
    return (await entriesOf(comments))[length]![0];
  }
  return { world, run, onServer, sayUnanswered, ann, bob, accepted, entriesOf, restore, handled };
}

type Started = Awaited<ReturnType<typeof start>>;

const logOf = (world: Started['world']): string => JSON.stringify(world.trace.lastLines('s1'));

describe.each([false, true])('with a view: %s', (hasView) => {
  it('keeps the keys and the ids for handlers, in each restore and in each order', async () => {
    const { ann, bob, accepted, entriesOf, restore, handled } = await start(hasView);
    await accepted(ann.room.mutate(say, 'question'));
    await accepted(bob.room.mutate(say, 'answer'));
    const before = [await entriesOf(comments), await entriesOf(audit)];
    for (const order of [
      [bob, ann],
      [ann, bob],
    ]) {
      await restore();
      for (const user of order) await user.comeBack();
      expect([await entriesOf(comments), await entriesOf(audit)]).toEqual(before);
    }
    expect([ann.refusals(), bob.refusals()]).toEqual([[], []]);
    expect([...handled.values()].map((ids) => ids.size)).toEqual([1, 1, 1]);

    await accepted(ann.room.mutate(say, 'thanks'));
    const texts = (await entriesOf(comments)).map(([, text]) => text);
    expect(texts).toEqual(['hello', 'question', 'answer', 'thanks']);
  });

  it.each(['the author', 'the moderator'])(
    'does not bring back a deleted event if %s returns first',
    async (first) => {
      const { ann, bob, accepted, entriesOf, restore } = await start(hasView);
      await accepted(ann.room.mutate(say, 'insult'));
      // So her device does not hear of the deletion.
      ann.page.setOffline(true);
      const [key] = (await entriesOf(comments)).at(-1)!;
      await accepted(bob.room.mutate(remove, key!));
      await restore();
      for (const user of first === 'the author' ? [ann, bob] : [bob, ann]) await user.comeBack();
      expect((await entriesOf(comments)).map(([, text]) => text)).toEqual(['hello']);
      expect(bob.refusals()).toEqual([]);
    },
  );

  describe.each(['lost', 'pending'])(
    'a call without an answer, and a %s call with its key',
    (state) => {
      async function startNaming(naming: typeof remove | typeof cite, isNoted = false) {
        const it = await start(hasView, isNoted);
        const key = await it.sayUnanswered('insult');
        if (state === 'lost') await it.accepted(it.bob.room.mutate(naming, key));
        await it.restore();
        if (state === 'pending') await it.run(it.bob.room.mutate(naming, key));
        return it;
      }

      it.each([
        ['the author', []],
        ['the moderator', ['Superseded']],
      ])('do not bring back a deleted event if %s returns first', async (first, refusals) => {
        const { ann, bob, entriesOf } = await startNaming(remove);
        for (const user of first === 'the author' ? [ann, bob] : [bob, ann]) await user.comeBack();
        expect((await entriesOf(comments)).map(([, text]) => text)).toEqual(['hello']);
        expect([ann.refusals(), bob.refusals()]).toEqual([refusals, []]);
      });

      it('are reported if the reference is stored before the event is back', async () => {
        const { world, bob } = await startNaming(cite);
        await bob.comeBack();
        await world.wait(HELD_MS);
        expect(logOf(world)).toContain(DANGLING);
      });

      it.each(['the author', 'the reader'])(
        'refer to the event if %s returns first',
        async (first) => {
          const { world, run, onServer, ann, bob, entriesOf } = await startNaming(
            cite,
            state === 'pending' && first === 'the reader',
          );
          for (const user of first === 'the author' ? [ann, bob] : [bob, ann])
            await user.comeBack();
          const cited = await run(onServer().get(book, 'cited'));
          expect((await entriesOf(comments)).at(-1)).toEqual([cited?.value, 'insult']);
          expect(logOf(world)).not.toContain(DANGLING);
        },
      );
    },
  );
});

describe.each(['lost', 'pending'])(
  'a %s write without a mutation that has a former key',
  (state) => {
    type Writing = (room: Started['bob']['room'], key: string) => Promise<RoomWrite>;

    async function startWriting(writing: Writing, isNoted = true) {
      const it = await start(false, isNoted);
      const former = await it.sayUnanswered('question');
      if (state === 'lost') await it.accepted(writing(it.bob.room, former));
      await it.restore();
      if (state === 'pending') await it.run(writing(it.bob.room, former));
      const valueOf = async (key: string) => (await it.run(it.onServer().get(notes, key)))?.value;
      return { ...it, former, valueOf };
    }

    const publish: Writing = (room, about) => room.publish(notes, { key: 'new', value: { about } });
    const update: Writing = (room, about) => room.update(notes, 'old', { about });
    const like: Writing = (room, about) => room.publish(likes, { value: { about } });

    describe.each(['the author', 'the reader'])('if %s returns first', (first) => {
      const comeBack = async ({ ann, bob }: Started): Promise<void> => {
        for (const user of first === 'the author' ? [ann, bob] : [bob, ann]) await user.comeBack();
      };

      it.each([
        ['a row', publish],
        ['an update', update],
        ['an event of another topic', like],
      ])('gets the new key in %s', async (_, writing) => {
        const it = await startWriting(writing);
        const shown = it.bob.room.rows(notes);
        shown.subscribe(() => {});
        await comeBack(it);
        await it.world.wait(RETURN_MS);
        const [about] = (await it.entriesOf(comments)).at(-1)!;
        expect(about).not.toBe(it.former);
        const stored = [
          ...(await it.run(it.onServer().read(likes))),
          ...(await it.run(it.onServer().read(notes))),
        ];
        expect(stored.map(({ value }) => value)).toContainEqual({ about });
        if (writing !== like)
          expect(JSON.stringify([...shown.getSnapshot().rows.values()])).toContain(about);
        expect(it.bob.refusals()).toEqual([]);
        expect(logOf(it.world)).not.toContain(DANGLING);
      });

      it('is refused if the key of its row has the former key', async () => {
        const it = await startWriting((room, key) =>
          room.publish(notes, { key: `${key}:bob`, value: {} }),
        );
        await comeBack(it);
        expect(it.bob.refusals()).toEqual(['Superseded']);
      });

      it('keeps its text, and is reported', async () => {
        const it = await startWriting((room, key) =>
          room.publish(notes, { key: 'new', value: { text: `see "${key}` } }),
        );
        await comeBack(it);
        expect(await it.valueOf('new')).toEqual({ text: `see "${it.former}` });
        expect(logOf(it.world)).toContain(DANGLING);
      });
    });

    it('is refused if it deletes a row by a key that has changed', async () => {
      const { ann, bob } = await startWriting((room, key) =>
        room.publish(notes, { key, value: null }),
      );
      for (const user of [ann, bob]) await user.comeBack();
      expect(bob.refusals()).toEqual(['Superseded']);
    });

    it('is stored and reported if the author stays away, whose return is reported, too', async () => {
      const { world, ann, bob, former, valueOf } = await startWriting(publish);
      await bob.comeBack();
      await world.wait(HELD_MS);
      expect(await valueOf('new')).toEqual({ about: former });
      expect(logOf(world)).toContain(DANGLING);
      await ann.comeBack();
      expect(logOf(world)).toContain(RENAMED);
    });

    it.each(['the author', 'the reader'])(
      'is right or reported after a restore that nothing has noted, if %s returns first',
      async (first) => {
        const { world, ann, bob, entriesOf, valueOf } = await startWriting(publish, false);
        await world.wait(2 * HELD_MS);
        for (const user of first === 'the author' ? [ann, bob] : [bob, ann]) await user.comeBack();
        const [about] = (await entriesOf(comments)).at(-1)!;
        if (first === 'the author') expect(await valueOf('new')).toEqual({ about });
        else expect(logOf(world)).toContain(DANGLING);
      },
    );

    it('gets the new key although more than 10,000 events have followed', async () => {
      const { run, onServer, ann, bob, entriesOf, valueOf } = await startWriting(publish);
      await ann.comeBack();
      const [about] = (await entriesOf(comments)).at(-1)!;
      for (let n = 0; n < 11; n++) await run(onServer().mutate(flood, 'filler'));
      await bob.comeBack();
      expect(await valueOf('new')).toEqual({ about });
    }, 60_000);
  },
);

describe.each([
  'the same server',
  'another server',
  'a restarted server',
  'a server restored again',
])('long after a restore that nothing has noted, on %s', (where) => {
  async function startLate() {
    const it = await start(false, false, where === 'another server' ? 2 : 1);
    const former = await it.sayUnanswered('question');
    if (where === 'another server') it.bob.page.server = 1;
    for (let left = where === 'a server restored again' ? 2 : 1; left > 0; left--) {
      await it.restore();
      await it.world.wait(2 * HELD_MS);
      for (const user of [it.ann, it.bob]) await user.comeBack();
    }
    if (where === 'a restarted server') await whileStopped(it.world, async () => {});
    await it.world.wait(2 * HELD_MS);
    // After these, neither the server nor Bob's page has a reason to doubt a write.
    for (const room of [it.bob.room, it.bob.otherRoom]) {
      room.rows(book).subscribe(() => {});
      await it.accepted(room.mutate(say, 'later'));
    }
    const [present] = (await it.entriesOf(comments))[1]!;
    expect(present).not.toBe(former);
    // With peers, the server that owns the room decides the write.
    const log = () =>
      JSON.stringify(it.world.servers.map((_, at) => it.world.trace.lastLines(`s${at + 1}`)));
    return { ...it, former, present, log };
  }

  it('new writes get the new key', async () => {
    const { run, onServer, bob, accepted, former, present } = await startLate();
    await accepted(bob.room.mutate(cite, former));
    await accepted(bob.room.publish(notes, { key: 'new', value: { about: former } }));
    expect((await run(onServer().get(book, 'cited')))?.value).toBe(present);
    expect((await run(onServer().get(notes, 'new')))?.value).toEqual({ about: present });
  });

  it('a deletion by the former key deletes the event', async () => {
    const { bob, accepted, entriesOf, former } = await startLate();
    await accepted(bob.room.mutate(remove, former));
    expect((await entriesOf(comments)).map(([, text]) => text)).toEqual(['hello', 'later']);
  });

  it.each(['a call', 'a row'])(
    '%s in another room is reported for the former key only',
    async (kind) => {
      const { bob, accepted, former, present, log } = await startLate();
      const write = (about: string) =>
        kind === 'a call'
          ? bob.otherRoom.mutate(cite, about)
          : bob.otherRoom.publish(notes, { key: 'new', value: { about } });
      await accepted(write(present));
      expect(log()).not.toContain(DANGLING);
      await accepted(write(former));
      expect(log()).toContain(DANGLING);
    },
  );
});

it.each([false, true])(
  'logs the new keys of each call, if the restore is noted: %s',
  async (isNoted) => {
    const { world, run, ann, sayUnanswered, entriesOf, restore } = await start(false, isNoted);
    await sayUnanswered('first');
    ann.page.onConnection = (connection) => hideFields(connection, ['sequence']);
    await run(ann.room.mutate(say, 'second'));
    await ann.comeBack();
    ann.page.setOffline(true);
    ann.page.onConnection = () => {};
    await restore();
    await ann.comeBack();
    const lines = logOf(world).split(REPEATED).slice(1).join();
    const [, ...returned] = await entriesOf(comments);
    expect(returned.map(([, text]) => text)).toEqual(['first', 'second']);
    for (const [key] of returned) expect(lines).toContain(key);
  },
);

it('stores a key of another room at once if nothing was restored', async () => {
  const { world, run, onServer, bob, accepted } = await start(false);
  const about = '0000000zzzzabcdefg00';
  const publish = (key: string) => bob.room.publish(notes, { key, value: { about } });
  await world.wait(2 * HELD_MS);
  await accepted(publish('online'));
  expect(logOf(world)).not.toContain(DANGLING);
  bob.page.setOffline(true);
  await run(publish('offline'));
  await whileStopped(world, async () => {});
  await bob.comeBack();
  for (const key of ['online', 'offline'])
    expect((await run(onServer().get(notes, key)))?.value).toEqual({ about });
});
