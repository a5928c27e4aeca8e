/** Tests that a write stays the same write after a restore, and that a record with its headers is another. */
import { Producer, readTopic, topic, type ReadRecord } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { mutation } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite, RoomWrite } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';
import { WirePage } from '../testing/wire-page.ts';
import { startClient } from '../workload/client-host.ts';

const ROOM = 'team/1';
const RECOVERY_MS = 8000;
const notes = topic('notes', { keep: 'forever', partitions: 1, value: z.string() });
const copies = topic('copies', { keep: 'forever', partitions: 1, value: z.string() });
const counts = topic('counts', { keep: 'latest', partitions: 1, value: z.number() });
const reset = mutation('reset', {
  topic: counts,
  args: z.string(),
  run: (tx, key) => tx.set(key, 0),
});
const add = mutation('add', {
  topic: counts,
  args: z.string(),
  run: async (tx, key) => tx.set(key, ((await tx.get(key)) ?? 0) + 1),
});

async function start(seed = 1, hiddenFields: readonly string[] = []) {
  /** What the handler has got, by id. */
  const handled = new Map<string, string>();
  const isAllowed = ({ id }: { id: string }): boolean => id.startsWith('mod');
  const app = defineApp({
    topics: { notes, copies, counts },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { notes: () => true, counts: () => true },
        edit: { notes: isAllowed },
        remove: { notes: isAllowed },
        mutations: [reset, add],
      },
    },
    handlers: {
      log: {
        topic: 'notes',
        handle: ({ id, type, value }) => void handled.set(id, `${type} ${value}`),
      },
    },
  });
  const world = await startBoard(app, { seed, servers: 2 });
  const onServer = (room = ROOM) => world.servers[0]!.server!.room(room);
  const pages: ClientPage[] = [];
  const restore = await backUp(world);
  return {
    ...{ world, handled, onServer },
    async open(user: string) {
      const page = Object.assign(new ClientPage(world, user), {
        server: (pages.length * seed) % 2,
        hiddenFields,
      });
      pages.push(page);
      const front = page.front();
      const refusals: string[] = [];
      front.onRefused(({ errorName }) => refusals.push(errorName));
      await page.lead();
      const room = front.room(ROOM);
      const [chat, unread] = [watched(room.timeline(notes)), watched(room.unread(notes))];
      await world.wait(1000);
      return {
        ...{ page, front, room, refusals, unread },
        shown: () => chat().messages.map((it) => it.value + (it.isPending ? '?' : '')),
        event: (value: string) => chat().messages.find((it) => it.value === value)!,
      };
    },
    async sent(write: Promise<RoomWrite>): Promise<void> {
      expect(await world.result(write.then((it) => it.settled()))).toMatchObject({ state: 'sent' });
      await world.wait(1000);
    },
    /** Leaves all pages offline. A new event takes the first offset. */
    async restore(): Promise<void> {
      for (const page of pages) page.setOffline(true);
      await restore();
      await world.result(onServer().publish(notes, { value: 'new' }));
    },
    async comeBack(...users: { readonly page: ClientPage }[]): Promise<void> {
      for (const { page } of users) page.setOffline(false);
      await world.wait(RECOVERY_MS);
    },
    texts: async (of = notes, room = ROOM) =>
      (await world.result(onServer(room).read(of))).map((it) => it.value),
  };
}

describe('the erasure of an author', () => {
  it('takes the read markers of that user, except in spared topics', async () => {
    const { world, open, onServer } = await start();
    const users = [await open('ann'), await open('bob')];
    await world.result(onServer().publish(notes, { value: 'news' }));
    await world.wait(1000);
    for (const { room } of users) room.unread(notes).markRead();
    await world.wait(3000);
    for (const { page } of users) page.crash();
    const server = world.servers[0]!.server!;
    await world.result(server.eraseAuthor('ann'));
    await world.result(server.eraseAuthor('bob', { except: [notes] }));
    expect([(await open('ann')).unread(), (await open('bob')).unread()]).toEqual([1, 0]);
  });

  it("takes the edits of others' events that nobody sees, and names those that are shown", async () => {
    const { world, open, sent, texts, onServer } = await start();
    const [ann, mod] = [await open('ann'), await open('mod')];
    for (const value of ['one', 'two']) await sent(ann.room.publish(notes, { value }));
    await sent(mod.room.edit(notes, mod.event('one'), 'private 1'));
    await sent(mod.room.edit(notes, mod.event('private 1'), 'shown'));
    await sent(mod.room.edit(notes, mod.event('two'), 'private 2'));
    await sent(mod.room.remove(notes, mod.event('private 2')));
    const erase = () => world.result(world.servers[0]!.server!.eraseAuthor('mod'));
    const [event] = await world.result(onServer().read(notes));
    const until = expect.stringContaining(`offset ${event!.offset} in ${ROOM}`);
    expect(await erase()).toMatchObject({
      isErased: false,
      remaining: [{ topic: 'notes', records: 1, until }],
    });
    await world.wait(5000);
    const files = [...world.brokers[0]!.disk.memory.files.values()];
    expect(files.some((it) => Buffer.from(it.read(0, it.sizeBytes)).includes('private'))).toBe(
      false,
    );
    expect([await texts(), (await open('bob')).shown()]).toEqual([['shown'], ['shown']]);
    await world.result(onServer().remove(notes, event!));
    expect(await erase()).toMatchObject({ isErased: true, records: 1 });
  });
});

describe('after a restore', () => {
  it('an edit that was refused because its event was not back yet can be resent', async () => {
    const { world, open, sent, restore, comeBack, texts } = await start();
    const [ann, mod] = [await open('ann'), await open('mod')];
    const refused: RefusedWrite[] = [];
    mod.front.onRefused((write) => refused.push(write));
    await sent(ann.room.publish(notes, { value: 'one' }));
    await restore();
    await world.result(mod.room.edit(notes, mod.event('one'), 'edited'));
    for (const user of [mod, ann]) await comeBack(user);
    expect(mod.refusals).toEqual(['EventMissing']);
    await sent(refused[0]!.resend());
    expect(await texts()).toEqual(['new', 'edited']);
  });

  it.each([
    ['0,1,2', 1],
    ['2,1,0', 1],
    ['1,2,0', 2],
    ['2,0,1', 2],
    ['012', 1],
    ['012', 2],
    ['210', 3],
  ])(
    'changes find their events, and keep their ids, if pages return as %s (seed %i)',
    async (order, seed) => {
      // The pages still have all texts. In removed-text.test.ts they have heard of the changes.
      const { open, sent, restore, comeBack, texts, handled } = await start(seed, ['reviews']);
      const users = [await open('ann'), await open('mod'), await open('mod 2')] as const;
      const [ann, mod, other] = users;
      for (const value of ['insult', 'at 5']) await sent(ann.room.publish(notes, { value }));
      await sent(mod.room.remove(notes, mod.event('insult')));
      await sent(mod.room.edit(notes, mod.event('at 5'), 'at 6'));
      await sent(other.room.edit(notes, other.event('at 6'), 'at 7'));
      const before = [...handled];
      expect(before).toHaveLength(5);
      for (let count = 0; count < 2; count++) {
        await restore();
        for (const group of order.split(','))
          await comeBack(...Array.from(group, (at) => users[Number(at)]!));
        expect(await texts()).toEqual(['new', 'at 7']);
        for (const { shown } of users) expect(shown()).toEqual(['new', 'at 7']);
        expect([...handled].filter(([, call]) => call !== 'written new')).toEqual(before);
      }
      expect([ann.refusals, other.refusals]).toEqual([[], []]);
    },
  );

  it('an edit that has waited for its event is erased with its writer', async () => {
    const { world, open, sent, restore, comeBack, texts } = await start(1, ['reviews']);
    const [ann, mod] = [await open('ann'), await open('mod')];
    await sent(ann.room.publish(notes, { value: 'one' }));
    await sent(mod.room.edit(notes, mod.event('one'), 'private'));
    await restore();
    for (const user of [mod, ann]) await comeBack(user);
    const other = await open('mod 2');
    await sent(other.room.edit(notes, other.event('private'), 'two'));
    const erasure = await world.result(world.servers[0]!.server!.eraseAuthor('mod'));
    expect([erasure, await texts()]).toMatchObject([
      { isErased: true, records: 2 },
      ['new', 'two'],
    ]);
  });

  it.each([0, 5000])(
    'an edit that still waits is erased with its writer, if its event returns %i ms later',
    async (laterMs) => {
      const { world, open, sent, restore, comeBack, texts } = await start(1, ['reviews']);
      const [ann, mod] = [await open('ann'), await open('mod')];
      await sent(ann.room.publish(notes, { value: 'one' }));
      await sent(mod.room.edit(notes, mod.event('one'), 'private'));
      await restore();
      await comeBack(mod);
      const erasure = await world.result(world.servers[0]!.server!.eraseAuthor('mod'));
      expect(erasure).toEqual({ isErased: true, records: 1, remaining: [] });
      await world.wait(laterMs);
      await comeBack(ann);
      expect(await texts()).toEqual(['new', 'one']);
      const files = [...world.brokers[0]!.disk.memory.files.values()];
      expect(
        files.filter((it) => Buffer.from(it.read(0, it.sizeBytes)).includes('private')),
      ).toEqual([]);
    },
  );

  it('the lost writes of an author who was erased since stay away', async () => {
    const { world, open, sent, restore, comeBack, texts } = await start();
    const ann = await open('ann');
    await sent(ann.room.publish(notes, { value: 'private' }));
    await restore();
    await world.result(world.servers[0]!.server!.eraseAuthor('ann'));
    await comeBack(ann);
    expect([await texts(), ann.shown()]).toEqual([['new'], ['new']]);
  });

  it('a proof counts only for its own change', async () => {
    const { open, sent, restore, comeBack, texts } = await start();
    const [ann, mod] = [await open('ann'), await open('mod')];
    for (const value of ['one', 'two']) await sent(ann.room.publish(notes, { value }));
    await sent(mod.room.remove(notes, mod.event('one')));
    await mod.page.storage.transact('strict', async (tables) => {
      const kept = (await tables.get('kept', 0)) as { origin: string };
      expect(kept.origin).toContain(':1:');
      tables.put('kept', 0, { ...kept, origin: kept.origin.replace(':1:', ':2:') });
    });
    await restore();
    for (const user of [mod, ann]) await comeBack(user);
    expect([await texts(), mod.refusals]).toEqual([['new', 'one', 'two'], ['EventMissing']]);
  });

  it('an offline page and server code find an event by the position that it had', async () => {
    const { world, open, sent, restore, comeBack, texts, onServer } = await start();
    const [ann, mod] = [await open('ann'), await open('mod')];
    for (const value of ['one', 'two']) await sent(ann.room.publish(notes, { value }));
    const [first] = await world.result(onServer().read(notes));
    await restore();
    await world.result(mod.room.edit(notes, mod.event('two'), 'edited'));
    expect(await world.result(onServer().remove(notes, first!))).toBe(false);
    for (const user of [ann, mod]) await comeBack(user);
    expect(await world.result(onServer().remove(notes, first!))).toBe(true);
    expect(await texts()).toEqual(['new', 'edited']);
  });

  it.each([
    ['online', 'reader'],
    ['online', 'writer'],
    ['offline', 'reader'],
    ['offline', 'writer'],
  ])(
    'what was read %s stays read, and nothing else, if the %s returns first',
    async (how, first) => {
      const { world, open, sent, restore, comeBack } = await start();
      const [ann, bob] = [await open('ann'), await open('bob')];
      for (const value of ['one', 'two']) await sent(ann.room.publish(notes, { value }));
      bob.page.setOffline(how === 'offline');
      await world.wait(100);
      bob.room.unread(notes).markRead();
      await world.wait(1000);
      await sent(ann.room.publish(notes, { value: 'three' }));
      await restore();
      for (const user of first === 'reader' ? [bob, ann] : [ann, bob]) await comeBack(user);
      const phone = await open('bob');
      expect([bob.unread(), phone.unread()]).toEqual([2, 2]);
      bob.room.unread(notes).markRead();
      await world.wait(1000);
      expect([bob.unread(), phone.unread()]).toEqual([0, 0]);
    },
  );

  it('what was read stays read if the user reads on before it returns', async () => {
    const { world, open, sent, restore, comeBack } = await start();
    const [ann, bob] = [await open('ann'), await open('bob')];
    for (const value of ['one', 'two']) await sent(ann.room.publish(notes, { value }));
    bob.room.unread(notes).markRead();
    await world.wait(1000);
    await restore();
    await comeBack(bob);
    bob.room.unread(notes).markRead();
    await world.wait(1000);
    await comeBack(ann);
    expect([bob.shown(), bob.unread()]).toEqual([['new', 'one', 'two'], 0]);
  });

  it('new events stay unread if the record at a lost marker is erased', async () => {
    const { world, open, sent, restore, comeBack, onServer } = await start();
    const [ann, bob] = [await open('ann'), await open('bob')];
    for (const value of ['one', 'two']) await sent(ann.room.publish(notes, { value }));
    bob.room.unread(notes).markRead();
    await world.wait(1000);
    await restore();
    await world.result(onServer('team/2').publish(notes, { value: 'erased', author: 'cy' }));
    await world.result(world.servers[0]!.server!.eraseAuthor('cy'));
    await world.wait(120_000);
    for (const server of world.servers) server.kill();
    for (const server of world.servers) await world.result(Promise.resolve(server.start()));
    await world.wait(RECOVERY_MS);
    await comeBack(bob);
    expect([bob.shown(), bob.unread()]).toEqual([['new'], 1]);
  });

  it.each(['earlier', 'later'])(
    'a mutation undoes no later write, if the %s page returns first',
    async (first) => {
      const { world, open, sent, restore, comeBack, onServer } = await start();
      const [ann, bob] = [await open('ann'), await open('bob')];
      for (const key of ['set', 'deleted']) await sent(ann.room.mutate(reset, key));
      for (const { room } of [ann, bob]) await sent(room.mutate(add, 'sum'));
      await sent(bob.room.publish(counts, { key: 'set', value: 7 }));
      await sent(bob.room.publish(counts, { key: 'deleted', value: null }));
      const users = first === 'earlier' ? [ann, bob] : [bob, ann];
      for (const order of [users, users.toReversed()]) {
        await restore();
        for (const user of order) await comeBack(user);
        const rows = await world.result(onServer().read(counts));
        expect(Object.fromEntries(rows.map((it) => [it.key, it.value]))).toEqual({
          set: 7,
          sum: 2,
        });
      }
    },
  );
});

it('a page cannot give two writes the same id', async () => {
  const { world, texts, handled } = await start();
  const page = await WirePage.open(world, 'ann');
  for (const value of ['first', 'second']) {
    page.write(ROOM, 'notes', value, { sequence: 7 });
    await world.wait(1000);
  }
  expect([await texts(), [...handled.values()]]).toEqual([['first'], ['written first']]);
});

it('a handler skips no new write if a copy has its progress, but lacks the last records', async () => {
  const { world, onServer, handled } = await start();
  const { cluster } = startClient(world.environment, 'link', 'link');
  const { topicId } = await world.result(cluster.topic('notes'));
  const progress = { topicId, next: 5, open: [], holder: 'gone', revision: 9 };
  const row = {
    key: utf8Encode('\u0000handlers|log/notes/0'),
    value: utf8Encode(JSON.stringify(progress)),
  };
  for (const server of world.servers) server.kill();
  await world.result(new Producer(cluster).send('odradek.rooms.app.state', row));
  world.servers[0]!.start();
  for (const value of 'abcdefg') await world.result(onServer().publish(notes, { value }));
  await world.wait(RECOVERY_MS);
  expect(handled.size).toBe(7);
});

it('a read marker in a room whose events were removed hides no later event', async () => {
  const { world, open, onServer } = await start();
  const ann = await open('ann');
  await world.result(
    onServer().remove(notes, await world.result(onServer().publish(notes, { value: 'gone' }))),
  );
  await world.wait(1000);
  ann.room.unread(notes).markRead();
  await world.wait(1000);
  await world.result(onServer().publish(notes, { value: 'new' }));
  await world.wait(1000);
  expect(ann.unread()).toBe(1);
});

describe('headers that a Kafka program passes on', () => {
  async function startWithJob() {
    const started = await start();
    const { world } = started;
    const { cluster } = startClient(world.environment, 'job', 'job');
    const producer = new Producer(cluster);
    async function derive(
      to: string,
      change: (record: ReadRecord) => Partial<ReadRecord>,
    ): Promise<void> {
      const all = { topic: 'notes', from: { at: 'earliest' }, until: { at: 'latest' } } as const;
      for await (const records of readTopic(cluster, all))
        for (const record of records) {
          const { key, value, headers } = { ...record, ...change(record) };
          await producer.send(to, { key, value, headers });
        }
    }
    return {
      ...started,
      derive: (...all: Parameters<typeof derive>) => world.result(derive(...all)),
    };
  }

  it.each([
    [copies, ROOM],
    [notes, 'team/2'],
  ])('remove and delete nothing in another topic or room (%#)', async (to, room) => {
    const { world, onServer, texts, derive } = await startWithJob();
    const source = onServer();
    await world.result(source.delete());
    await world.result(
      source.remove(notes, await world.result(source.publish(notes, { value: 'removed' }))),
    );
    await world.result(onServer(room).publish(to, { value: 'own' }));
    const renamed = (key: string): string =>
      key.startsWith(ROOM) ? key.replace(ROOM, room) : 'team/3';
    await derive(to.name, ({ key }) => ({ key: utf8Encode(renamed(utf8Decode(key!))) }));
    // This makes the broker look for marks, and erase what they name.
    await world.result(onServer('team/4').delete());
    await world.wait(60_000);
    for (const server of world.servers) {
      server.kill();
      server.start();
    }
    expect(await texts(to, room)).toEqual(['own', 'removed']);
  });

  it('give an answer in the same room an id of its own, and keep its author', async () => {
    const { world, open, sent, derive, handled } = await startWithJob();
    const ann = await open('ann');
    await sent(ann.room.publish(notes, { value: 'ping' }));
    await derive('notes', () => ({ value: utf8Encode('"pong"') }));
    await world.wait(2000);
    expect([...handled.values()]).toEqual(['written ping', 'written pong']);
    expect(ann.event('pong')).toMatchObject({ author: 'ann', headers: [] });
    expect(ann.event('pong').id).not.toBe(ann.event('ping').id);
  });
});
