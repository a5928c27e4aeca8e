/** Tests that the events of a table keep their keys when a page resends its call after a restore. */
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite, RoomWrite } from '@odradek/rooms/client';
import { mutation, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { backUp } from '../testing/backups.ts';
import { ClientPage, hideFields } from '../testing/client-page.ts';

const RETURN_MS = 5000;
const DANGLING = 'stores the key of an event that its room lacks';

const book = topic<string>('book', { keep: 'latest', partitions: 1 });
const comments = table<string>(book, 'comments', { events: true });
const audit = table<string>(book, 'audit.log', { events: true });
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

async function start(hasView: boolean) {
  const handled = new Map<string, Set<string>>();
  const app = defineApp({
    topics: { book, comments, audit },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        mutations: [say, remove, cite],
        ...(hasView && { view: { comments: () => true } }),
      },
    },
    handlers: {
      mail: {
        topic: 'comments',
        handle({ id, value }) {
          if (value) handled.set(value, new Set(handled.get(value)).add(id));
        },
      },
    },
  });
  const { world, run, server } = await startAttachments(app);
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
  const restoreLog = await backUp(world);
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
      async function startNaming(naming: typeof remove | typeof cite) {
        const it = await start(hasView);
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
        expect(JSON.stringify(world.trace.lastLines('s1'))).toContain(DANGLING);
      });

      it('leave a reference to the event that has come back', async () => {
        const { world, run, onServer, ann, bob, entriesOf } = await startNaming(cite);
        for (const user of [ann, bob]) await user.comeBack();
        const cited = await run(onServer().get(book, 'cited'));
        expect((await entriesOf(comments)).at(-1)).toEqual([cited?.value, 'insult']);
        expect(JSON.stringify(world.trace.lastLines('s1'))).not.toContain(DANGLING);
      });
    },
  );
});
