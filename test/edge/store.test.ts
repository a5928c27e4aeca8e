/** Tests in virtual time what the store of rooms costs and keeps in an object that sleeps. */
import { readTopic, topic } from '@odradek/client';
import { mutation } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import { openRoomData } from '@odradek/rooms/operator';
import { expect, it } from 'vitest';
import { VirtualObject } from './virtual-object.ts';

const DAY_MS = 86_400_000;
const app = defineApp({
  topics: [topic('tasks', { keep: 'latest' })],
  authenticate: () => ({ id: 'ann' }),
  rooms: { ':name': { read: () => true } },
});

async function visit(object: VirtualObject, work: Promise<unknown>): Promise<void> {
  await object.result(work);
  await object.until(() => object.timers.size === 0);
}

const put = (object: VirtualObject, room: string, key: string, text?: string): Promise<unknown> =>
  object.server.rooms.room(room).publish('tasks', { key, value: text ? { text } : null });

function isInStore({ storage: { sql } }: VirtualObject, text: string): boolean {
  const query = (table: string): string =>
    `SELECT 1 FROM "odradek_store/tasks-0/${table}" WHERE instr(bytes, CAST(? AS BLOB))`;
  return ['entries', 'pieces'].some((it) => sql.exec(query(it), text).toArray().length > 0);
}

it('wakes up to answer the data browser', async () => {
  const object = await VirtualObject.start({ app, sleepAfterMs: 100 });
  await visit(object, put(object, 'a', 'first', 'stored'));
  const bus = await object.result(object.server.rooms.connect());
  const page = openRoomData(bus.cluster, app.name).rows({ room: 'a', table: 'tasks', count: 10 });
  expect((await object.result(page)).records).toMatchObject([{ value: { text: 'stored' } }]);
  await visit(object, bus.close());
});

it('has no row of a deleted room when the deletion resolves', async () => {
  const object = await VirtualObject.start({ app, sleepAfterMs: 100 });
  const texts = ['small', 'large'.repeat(500)];
  await visit(object, Promise.all(texts.map((text, at) => put(object, 'a', `${at}`, text))));
  const stored = (): string[] => texts.filter((text) => isInStore(object, text));
  expect(stored()).toEqual(texts);
  expect(await object.result(object.server.rooms.room('a').delete().then(stored))).toEqual([]);
});

it('keeps the store after a long sleep, and finishes and stores its expiry in a light waking', async () => {
  const object = await VirtualObject.start({ app, sleepAfterMs: 1 });
  const rows = Array.from({ length: 8 }, (_, at) => put(object, 'a', `${at}`, 'x'.repeat(200_000)));
  await visit(object, Promise.all([...rows, put(object, 'a', 'tombstone')]));
  await visit(object, put(object, 'a', 'light', 'x'));
  await object.wait(31 * DAY_MS);
  expect(isInStore(object, 'tombstone')).toBe(true);
  await visit(object, put(object, 'a', 'light', 'y'));
  expect([isInStore(object, 'tombstone'), object.logged]).toEqual([false, []]);
});

it('serves the other topics while it cannot build the store of one', async () => {
  const chat = topic('chat', { keep: 'forever' });
  const tasks = topic('tasks', { keep: 'latest' });
  const rooms = { ':name': { read: () => true, streams: true } };
  const both = defineApp({ topics: [tasks, chat], authenticate: () => ({ id: 'ann' }), rooms });
  const object = await VirtualObject.start({ app: both, sleepAfterMs: 100 });
  const room = () => object.server.rooms.room('a');
  const rows = Array.from({ length: 8 }, (_, at) => put(object, 'a', `${at}`, 'x'.repeat(200_000)));
  await visit(object, Promise.all(rows));
  const timeline = (await object.connect('ann')).room('a').timeline(chat);
  const seenRows = (await object.connect('ann')).room('a').rows(tasks);
  for (const view of [timeline, seenRows]) view.subscribe(() => {});
  await object.until(() => seenRows.getSnapshot().isReady && object.timers.size === 0);

  const { sql } = object.storage;
  const { exec } = sql;
  sql.exec("DELETE FROM odradek_files WHERE name = '~derived/store'");
  // A rebuild cannot end while its store is not written.
  sql.exec = (query, ...bindings) => {
    if (/^INSERT.*odradek_store\/tasks-0/.test(query)) throw new Error('the gate is closed');
    return exec(query, ...bindings);
  };
  let count: number | undefined;
  void room()
    .count(tasks)
    .then((answer) => (count = answer));
  await object.result(room().publish(chat, { value: 'hello' }));
  const request = new Request('https://app.test/bus/streams/chat/a?offset=-1');
  const response = await object.result(object.server.fetch(request));
  expect([await object.result(response.json()), count]).toEqual([['hello'], undefined]);
  await object.until(() => timeline.getSnapshot().messages.length === 1);
  expect(object.links[0]!.isOpen).toBe(true);

  sql.exec = exec;
  await object.until(() => count === 8);
  await object.result(put(object, 'a', 'later', 'x'));
  await object.until(() => seenRows.get('later') !== undefined);
  await object.until(() => object.timers.size === 0);
});

/** Lets the database seem larger by the result's `bytes`. */
function withBallast({ storage: { sql } }: VirtualObject): { bytes: number } {
  const ballast = { bytes: 0 };
  const { get } = Object.getOwnPropertyDescriptor(sql, 'databaseSize')!;
  Object.defineProperty(sql, 'databaseSize', { get: () => get!() + ballast.bytes });
  return ballast;
}

it('refuses new values when it is full, but reads, deletes and erases', async () => {
  const tasks = topic<string, { text: string }>('tasks', { keep: 'latest' });
  const chat = topic<string, string>('chat', { keep: 'forever' });
  const add = mutation('add', { topic: tasks, run: (tx) => tx.set('new', { text: 'new' }) });
  const drop = mutation('drop', { topic: tasks, run: (tx) => tx.delete('2') });
  const write = { tasks: () => true, chat: () => true };
  const rooms = { ':name': { read: () => true, write, mutations: [add, drop] } };
  const both = defineApp({ topics: [tasks, chat], authenticate: () => ({ id: 'ann' }), rooms });
  const object = await VirtualObject.start({ app: both, sleepAfterMs: 100 });
  const ballast = withBallast(object);
  const room = () => object.server.rooms.room('a');
  const page = (await object.connect('ann')).room('a');
  const settled = (write: Promise<{ settled(): unknown }>) =>
    object.result(write.then((it) => it.settled()));
  for (const key of '0123') await object.result(put(object, 'a', key, `task ${key}`));
  await settled(page.publish(tasks, { key: 'own', value: { text: 'of ann' } }));
  const event = await object.result(room().publish(chat, { value: 'hello' }));
  await object.until(() => object.timers.size === 0);

  ballast.bytes = 9.6e9;
  const full = { errorName: 'QuotaExceeded', reason: expect.stringContaining('more than 9.5 GB') };
  const refusedWrite = { state: 'refused', ...full };
  expect(await settled(page.publish(tasks, { key: 'new', value: { text: 'new' } }))).toMatchObject(
    refusedWrite,
  );
  expect(await settled(page.publish(chat, { value: 'more' }))).toMatchObject(refusedWrite);
  const refused: (() => Promise<unknown>)[] = [
    () => put(object, 'a', 'new', 'new'),
    () => room().update(tasks, '0', { text: 'longer' }),
    () => room().edit(chat, event, 'longer'),
    () => room().mutate(add, undefined),
  ];
  for (const call of refused) await expect(object.result(call())).rejects.toMatchObject(full);
  await settled(page.publish(tasks, { key: '0', value: null }));
  await object.result(put(object, 'a', '1'));
  await object.result(room().mutate(drop, undefined));
  expect(await object.result(room().remove(chat, event))).toBe(true);
  expect(await object.result(object.server.rooms.eraseAuthor('ann'))).toMatchObject({
    isErased: true,
  });
  expect(await object.result(room().query(tasks))).toMatchObject([{ key: '3' }]);
  await visit(object, room().delete());
  expect(isInStore(object, 'task 3')).toBe(false);

  ballast.bytes = 0;
  await visit(object, put(object, 'a', 'new', 'new'));
});

it('leaves its last space to deletions instead of building an index', async () => {
  const object = await VirtualObject.start({ app, sleepAfterMs: 100 });
  const ballast = withBallast(object);
  await visit(object, Promise.all([put(object, 'a', '0', 'one'), put(object, 'b', '0', 'two')]));
  const tasks = topic('tasks', { keep: 'latest', indexes: { byText: ['text'] } });
  const rooms = { ':name': { read: () => true } };
  object.deploy({
    app: defineApp({ topics: [tasks], authenticate: () => ({ id: 'ann' }), rooms }),
  });
  const sorted = () =>
    object.result(object.server.rooms.room('a').query(tasks, { index: 'byText' }));

  ballast.bytes = 9.75e9;
  await expect(sorted()).rejects.toThrow('no space for the index over text');
  expect(await object.result(object.server.rooms.room('a').query(tasks))).toHaveLength(1);
  await object.result(object.server.rooms.room('b').delete());
  expect(isInStore(object, 'two')).toBe(false);

  ballast.bytes = 0;
  await object.result(object.server.rooms.room('b').delete());
  expect(await sorted()).toHaveLength(1);
});

it('says so if the store cannot be built for lack of space, and lets rooms be exported and deleted', async () => {
  const object = await VirtualObject.start({ app, sleepAfterMs: 100 });
  const ballast = withBallast(object);
  const room = (name: string) => object.server.rooms.room(name);
  const text = 'x'.repeat(200_000);
  const rows = Array.from('aaaaaaaaaaaabc', (name, at) => put(object, name, `${at}`, text));
  await visit(object, Promise.all(rows));
  object.storage.sql.exec("DELETE FROM odradek_files WHERE name = '~derived/store'");
  ballast.bytes = 9.8e9 - object.storage.sql.databaseSize! - 500_000;

  const tooFull = 'the storage is too full for the store of this topic';
  await expect(object.result(room('b').count('tasks'))).rejects.toThrow(tooFull);
  await expect(object.result(object.server.rooms.eraseAuthor('ann'))).rejects.toThrow(tooFull);
  const bus = await object.result(object.server.rooms.connect());
  const range = { topic: 'tasks', from: { at: 'earliest' }, until: { at: 'latest' } } as const;
  const exportAll = async (): Promise<number> => {
    let count = 0;
    for await (const records of readTopic(bus.cluster, range)) count += records.length;
    return count;
  };
  expect(await object.result(exportAll())).toBe(14);
  await object.result(bus.close());

  await expect(object.result(room('c').delete())).rejects.toThrow(tooFull);
  expect(await object.result(room('a').delete())).toEqual({ isErased: true });
  const counts = Array.from('abc', (name) => room(name).count('tasks'));
  expect(await object.result(Promise.all(counts))).toEqual([0, 1, 0]);
});

it('says so if the store of the state topic does not fit, sleeps, and starts once a room is deleted', async () => {
  const object = await VirtualObject.start({ app, sleepAfterMs: 100 });
  const ballast = withBallast(object);
  const room = (name: string) => object.server.rooms.room(name);
  const text = 'x'.repeat(200_000);
  const rows = Array.from('aaaaaaaaaaaaaaaaaabc', (name, at) =>
    put(object, name, `${at}`, name === 'a' ? text : name),
  );
  await object.result(Promise.all(rows));
  const state = topic('odradek.rooms.app.state', { key: 'string', value: 'string' });
  const writer = await object.result(object.server.rooms.connect());
  for (let at = 0; at < 8; at++)
    await object.result(writer.send(state, { key: `\u0000ballast|${at}`, value: text }));
  await visit(object, writer.close());
  object.storage.sql.exec("DELETE FROM odradek_files WHERE name = '~derived/store'");
  ballast.bytes = 9.85e9 - object.storage.sql.databaseSize! - 200_000;

  const tooFull = 'the storage is too full for the store of the state topic';
  await expect(object.result(room('b').count('tasks'))).rejects.toThrow(tooFull);
  await object.until(() => object.timers.size === 0);
  const bus = await object.result(object.server.rooms.connect());
  expect(await object.result(bus.cluster.topic('tasks'))).toMatchObject({ name: 'tasks' });
  await object.result(bus.close());

  await expect(object.result(room('c').delete())).rejects.toThrow(tooFull);
  expect(await object.result(room('a').delete())).toEqual({ isErased: true });
  const counts = Array.from('abc', (name) => room(name).count('tasks'));
  expect(await object.result(Promise.all(counts))).toEqual([0, 1, 0]);
});

it('starts although a short log has no space for its store', async () => {
  const object = await VirtualObject.start({ app, sleepAfterMs: 100 });
  const ballast = withBallast(object);
  const rows = Array.from('01234', (key) => put(object, 'a', key, 'x'.repeat(190_000)));
  await visit(object, Promise.all(rows));
  object.storage.sql.exec("DELETE FROM odradek_files WHERE name = '~derived/store'");
  ballast.bytes = 9.8e9 - object.storage.sql.databaseSize!;
  await expect(object.result(object.server.rooms.room('a').count('tasks'))).rejects.toThrow(
    'the storage is too full for the store of this topic',
  );
});
