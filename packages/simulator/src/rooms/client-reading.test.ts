/** Tests the copies, loops, counts and presence of the rooms client, against a real server in virtual time. */
import { topic } from '@odradek/client';
import type { FollowOptions, Room, TimelineSnapshot } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';

const name = 'team/1';

async function start() {
  const { world, rules } = await startTestWorld();
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  await page.lead();
  const server = world.servers[0]!.server!;
  const post = (values: readonly unknown[], room = name) =>
    world.result(
      Promise.all(values.map((value) => server.room(room).publish(messages, { value }))),
    );
  const stored = (table: string) => page.storage.transact('read', (it) => it.list(table));
  const storedEvents = (room = name) => stored(`records|events|${room}|messages`);
  return { world, rules, page, front, room: front.room(name), server, post, storedEvents };
}

const valuesOf = ({ messages: all }: TimelineSnapshot<unknown>): unknown[] =>
  all.map(({ value }) => value);

function collected(room: Room, options?: FollowOptions): unknown[] {
  const values: unknown[] = [];
  void (async () => {
    for await (const { value } of room.follow(messages, options)) values.push(value);
  })().catch(({ errorName }: { errorName: string }) => values.push(errorName));
  return values;
}

describe('a timeline', () => {
  it('keeps only its window and its pages, and has them offline', async () => {
    const { world, page, room, post, storedEvents } = await start();
    await post(numbers(100));
    const timeline = room.timeline(messages, { last: 10 });
    expect(room.timeline(messages, { last: 10 })).toBe(timeline);
    const chat = watched(timeline);
    await world.until(() => chat().isReady);
    await post(numbers(100, 100));
    await world.wait(1000);
    expect([valuesOf(chat()), chat().hasOlder]).toEqual([numbers(10, 190), true]);
    expect(await storedEvents()).toHaveLength(10);
    await world.result(timeline.loadOlder(20));
    expect(valuesOf(chat())).toEqual(numbers(30, 170));

    await world.wait(100);
    page.crash();
    page.setOffline(true);
    room.leave();
    await page.lead();
    const again = page.front().room(name).timeline(messages, { last: 10 });
    const offline = watched(again);
    await world.until(() => offline().isReady);
    expect(valuesOf(offline())).toEqual(numbers(10, 190));
    await world.result(again.loadOlder(50));
    expect(valuesOf(offline())).toEqual(numbers(30, 170));
    await expect(world.result(again.loadOlder())).rejects.toMatchObject({ name: 'ConnectionLost' });
    page.setOffline(false);
    await world.wait(1000);
    await world.result(again.loadOlder(Infinity));
    expect([valuesOf(offline()), offline().hasOlder]).toEqual([numbers(200), false]);
  });

  it('jumps to the end after a long absence, without being empty in between', async () => {
    const { world, page, room, post } = await start();
    await post(numbers(5));
    const chat = watched(room.timeline(messages, { last: 5 }));
    await world.until(() => chat().isReady);
    page.setOffline(true);
    await post(numbers(50, 5));
    chat.all.length = 0;
    page.setOffline(false);
    await world.wait(1000);
    expect(chat.all.map(valuesOf)).toEqual([numbers(5, 50)]);
    expect(chat().hasOlder).toBe(true);
  });

  it('reports own records that the server has lost', async () => {
    const { world, page, room, post, storedEvents } = await start();
    watched(room.timeline(messages));
    await world.result((await world.result(room.publish(messages, { value: 0 }))).settled());
    await world.wait(100);
    page.crash();
    // A server that was restored from a backup does not have the last record of the copy.
    const [own] = (await storedEvents()) as [{ offset: number; timestampMs: number }];
    const position = { offset: own.offset + 1, timestampMs: own.timestampMs };
    const key = `events|${name}|messages`;
    await page.storage.transact('strict', async (it) => {
      it.put('copies', key, { ...((await it.get('copies', key)) as object), position });
      it.put(`records|${key}`, position.offset, { ...own, ...position, sequence: 2 });
    });
    await post([1]);
    await page.lead();
    await world.wait(1000);
    expect(valuesOf(room.timeline(messages).getSnapshot())).toEqual([0, 1]);
    expect(page.errors).toMatchObject([
      { errorName: 'RecordsLost', message: expect.stringContaining('have 1 of the records') },
    ]);
  });

  it('reports and skips records that do not fit the schema', async () => {
    const { world, page, room, post } = await start();
    const validate = async (value: unknown) =>
      typeof value === 'number' ? { value } : { issues: [{ message: 'not a number' }] };
    const value = { '~standard': { version: 1, vendor: 'test', validate } } as const;
    await post([1, 'two', 3]);
    const chat = watched(room.timeline(topic('messages', { value })));
    await world.until(() => chat().isReady);
    expect([valuesOf(chat()), page.errors]).toMatchObject([[1, 3], [{ name: 'SchemaMismatch' }]]);
  });

  it('is emptied with its copy when the room is deleted or the right ends, and returns with the right', async () => {
    const { world, rules, room, server, post, storedEvents } = await start();
    const chat = watched(room.timeline(messages));
    await world.result((await world.result(room.publish(messages, { value: 0 }))).settled());
    await world.result(server.room(name).delete());
    await post([1]);
    await world.wait(1000);
    expect(valuesOf(chat())).toEqual([1]);
    const values = collected(room);
    rules.banned.add(`ann ${name}`);
    await world.result(server.recheck());
    expect(chat()).toMatchObject({ messages: [], error: { errorName: 'NotAllowed' } });
    expect(room.getSnapshot()).toEqual({ state: 'denied', reason: 'not a member' });
    expect([await storedEvents(), values]).toEqual([[], ['NotAllowed']]);
    rules.banned.clear();
    await world.result(server.recheck());
    await world.until(() => chat().messages.length === 1 && chat().error === undefined);
  });
});

describe('the copies of rooms that are not joined', () => {
  it('give way to newer ones, and are checked after a connect', async () => {
    const { world, rules, page, front, server, post, storedEvents } = await start();
    page.crash();
    await page.lead({ copyBytes: 100_000 });
    const names = numbers(4).map((index) => `team/${index}`);
    for (const each of names) {
      await post(['x'.repeat(20_000)], each);
      const chat = watched(front.room(each).timeline(messages));
      await world.until(() => chat().isReady);
      chat.stop();
      await world.wait(3000);
    }
    const counts = async () => (await Promise.all(names.map(storedEvents))).map((it) => it.length);
    expect(await counts()).toEqual([0, 1, 1, 1]);
    expect(page.sent.filter(({ type }) => type === 'leave')).toHaveLength(4);
    page.setOffline(true);
    rules.banned.add('ann team/1');
    await world.result(server.room('team/2').delete());
    page.setOffline(false);
    await world.wait(5000);
    expect(await counts()).toEqual([0, 0, 0, 1]);
  });
});

describe('rows', () => {
  it('are fetched again if the copy differs from the server', async () => {
    const { world, page, room, server } = await start();
    for (const key of ['a', 'b', 'c']) void server.room(name).publish(tasks, { key, value: {} });
    const before = watched(room.rows(tasks));
    await world.until(() => before().rows.size === 3);
    room.leave();
    await world.wait(100);
    page.crash();
    await page.storage.transact('strict', async (it) =>
      it.delete(`records|rows|${name}|tasks`, 'b'),
    );
    await page.lead();
    const after = watched(room.rows(tasks));
    await world.until(() => after().isReady);
    expect([...after().rows.keys()].sort()).toEqual(['a', 'b', 'c']);
  });

  it('tell that the topic has events, and the other way round', async () => {
    const { world, room } = await start();
    const [rows, chat] = [watched(room.rows('messages')), watched(room.timeline('tasks'))];
    await world.until(() => rows().isReady && chat().isReady);
    expect([rows().error?.message, chat().error?.message]).toEqual([
      expect.stringContaining('use `timeline`'),
      expect.stringContaining('use `rows`'),
    ]);
  });
});

describe('a loop', () => {
  it('begins where it is told, and has no gap or duplicate across connections and sessions', async () => {
    const { world, page, room, post } = await start();
    await post(numbers(5));
    page.setOffline(true);
    const loops = [undefined, { last: 2 }, 'earliest' as const].map((from) =>
      collected(room, { from }),
    );
    for (const value of [5, 6]) void room.publish(messages, { value });
    await world.wait(100);
    page.setOffline(false);
    await world.wait(1000);
    page.setOffline(true);
    await post([7]);
    page.setOffline(false);
    await world.wait(1000);
    page.crash();
    await post([8]);
    await page.lead();
    await world.wait(1000);
    expect(loops).toEqual([numbers(4, 5), numbers(6, 3), numbers(9)]);
  });

  it('stops the flow while it is slow, and catches up', async () => {
    const { world, page, room, post } = await start();
    const loop = room.follow<string>('messages', { from: 'earliest' })[Symbol.asyncIterator]();
    await post(numbers(40).map((index) => `${index}`.padEnd(100_000)));
    await world.until(() => page.sent.some(({ type }) => type === 'cancel'));
    for (const index of numbers(40))
      expect(Number((await world.result(loop.next())).value.value)).toBe(index);
    const last = loop.next();
    room.leave();
    expect(await last).toMatchObject({ done: true });
  });
});

describe('an unread count', () => {
  it.each([false, true])(
    'goes on after a marker beyond the log (all was read: %s)',
    async (wasRead) => {
      const { world, room, post } = await start();
      const unread = room.unread(messages);
      const [count, chat] = [watched(unread), watched(room.timeline(messages))];
      const countAfter = async (): Promise<number> => (await world.wait(2000), count());
      await post([0]);
      expect(await countAfter()).toBe(1);
      if (wasRead) unread.markRead();
      await countAfter();
      unread.markRead(1e12);
      expect(await countAfter()).toBe(0);
      await post([1, 2, 3]);
      expect(await countAfter()).toBe(3);
      unread.markRead(chat().messages[1]!.offset);
      expect(await countAfter()).toBe(2);
    },
  );

  it('is known and marked offline, and the marker reaches the other devices without a listener', async () => {
    const { world, page, room, post } = await start();
    const phone = new ClientPage(world, 'ann');
    const there = watched(phone.front().room(name).unread(messages));
    await phone.lead();
    const here = watched(room.unread(messages));
    await post(numbers(3));
    await world.until(() => here() === 3 && there() === 3);
    page.setOffline(true);
    await post([3]);
    room.unread(messages).markRead();
    await world.until(() => here() === 0);
    room.leave();
    await world.wait(100);
    page.crash();
    await page.lead();
    page.setOffline(false);
    await world.until(() => there() === 1);
    await world.until(() => page.sent.at(-1)!.type === 'leave');
  });
});

describe('presence and signals', () => {
  it('treat all tabs as one member, and return after a reconnect', async () => {
    const { world, page, room } = await start();
    const other = page.front().room(name);
    const bob = new ClientPage(world, 'bob');
    const ofBob = bob.front().room(name);
    await bob.lead();
    const members = watched(ofBob.presence);
    const heard: string[] = [];
    for (const [who, each] of Object.entries({ room, other, ofBob }))
      each.onSignal('wave', (data, { id }) => heard.push(`${who} ${id} ${data}`));
    await world.wait(1000);
    for (const state of numbers(200)) {
      room.presence.set(state);
      await world.wait(1);
    }
    other.presence.set('other');
    room.signal('wave', 1);
    await world.wait(1000);
    expect(members()).toMatchObject([{ user: { id: 'ann' }, state: 'other', isSelf: false }]);
    expect(page.sent.filter(({ type }) => type === 'presence').length).toBeLessThan(10);
    expect(heard).toEqual(['other ann 1', 'ofBob ann 1']);
    other.leave();
    page.setOffline(true);
    await world.until(() => members().length === 0);
    expect(room.presence.getSnapshot()).toEqual([]);
    page.setOffline(false);
    await world.until(() => members()[0]?.state === 199);
    room.signal('wave', 'x'.repeat(100_000));
    await world.wait(100);
    expect(page.errors.map(({ errorName }) => errorName)).toEqual(['TooLarge', 'TooLarge']);
  });
});
