/** Tests collections and views of a room, with clients of a real room server. */
import { createCollection, createLiveQueryCollection, eq } from '@tanstack/db';
import { view } from '@odradek/state';
import { topicCollection } from '@odradek/state/tanstack-db';
import type { RefusedChange, RoomCollectionOptions } from '@odradek/state/tanstack-db';
import type { RoomClient } from '@odradek/rooms/client';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, mutation, refuse, topic } from '../../packages/rooms/src/entry.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { schemaOf } from '../support/schema-of.ts';
import { until } from '../support/until.ts';

interface Task {
  id: string;
  text: string;
  done?: boolean;
  place?: { x: number; y: number };
}

const tasks = topic<string, Task>('tasks', { keep: 'latest', merge: 'fields' });
const notes = topic<string, Task>('notes', { keep: 'latest' });
const sales = topic<string, number>('sales', { keep: 'forever' });
const Offer = z.object({ id: z.string(), text: z.string(), value: z.number().default(0) });
const offers = topic('offers', { keep: 'latest', value: Offer });
const sign = mutation('sign', {
  topic: notes,
  async run(tx) {
    if (tx.isServer) await held.get(tx.room);
    for (const id of ['a', 'b'])
      await tx.set(id, { id, text: tx.isServer ? 'stored' : 'predicted' });
  },
});
/** `USER ROOM` */
const banned = new Set<string>();
/** While a room is in here, its writes wait. */
const held = new Map<string, Promise<void>>();
let forbidden: unknown = 'forbidden';

async function mayWrite(_: unknown, { room, value }: { room: string; value: unknown }) {
  await held.get(room);
  return ((value as Task | null)?.text ?? value) !== forbidden || refuse('watch your words');
}
const app = defineApp({
  topics: { tasks, notes, sales, offers },
  authenticate: (): { id: string } | undefined => undefined,
  rooms: {
    ':name': {
      read: ({ id }, { name }) => !banned.has(`${id} ${name}`) || refuse('not a member'),
      write: { tasks: mayWrite, notes: mayWrite, sales: mayWrite, offers: mayWrite },
      view: { offers: () => ({ except: ['value'] }) },
      mutations: [sign],
    },
  },
});

let broker: EmbeddedBroker;
let ann: RoomClient;
let bob: RoomClient;
beforeAll(async () => {
  broker = await startBroker({ app, logger: quietLogger('the rooms') });
  [ann, bob] = [await broker.connectAs({ id: 'ann' }), await broker.connectAs({ id: 'bob' })];
});
afterAll(() => broker.stop());

function hold(room: string): () => void {
  let release!: () => void;
  held.set(room, new Promise((resolve) => (release = resolve)));
  return release;
}

type Options = Partial<RoomCollectionOptions<Task, string>>;
const collectionOf = (bus: RoomClient, room: string, options: Options = {}) =>
  createCollection(
    topicCollection({ bus, room, topic: tasks, getKey: ({ id }: Task) => id, ...options }),
  );

async function readyIn(bus: RoomClient, room: string, options?: Options) {
  const collection = collectionOf(bus, room, options);
  await collection.preload();
  return collection;
}

const asText = topic('tasks', { value: 'string', keep: 'latest' });
async function writeText(room: string, key: string, value: string): Promise<void> {
  await (await bob.room(room).publish(asText, { key, value })).settled();
}

async function textIn(room: string, key: string): Promise<string | undefined> {
  await using reader = await broker.connectAs({ id: 'reader' });
  const rows = reader.room(room).rows(asText);
  rows.subscribe(() => {});
  await until(() => rows.getLoading().isReady);
  return rows.get(key)?.value;
}

function silencedConsole(): unknown[][] {
  const spy = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

describe('a collection of a room', () => {
  it('lacks a hidden field with a default, and keeps it in an edit', async () => {
    const room = broker.room('offers');
    await room.publish(offers, { key: '1', value: { id: '1', text: 'one', value: 90 } });
    const mine = await readyIn(ann, 'offers', { topic: offers as never });
    expect(mine.get('1')).not.toHaveProperty('value');
    await mine.update('1', (draft) => void (draft.text = 'two')).isPersisted.promise;
    expect(mine.get('1')).not.toHaveProperty('value');
    expect((await room.get(offers, '1'))!.value).toEqual({ id: '1', text: 'two', value: 90 });
  });

  it('shows changes at once, and to the others in that room with their author', async () => {
    const [mine, yours] = [await readyIn(ann, 'a'), await readyIn(bob, 'a')];
    const elsewhere = await readyIn(bob, 'other');
    const release = hold('a');
    const inserted = mine.insert({ id: '1', text: 'one' });
    expect(mine.get('1')).toMatchObject({ text: 'one', $hasPendingWrites: true });
    await until(() => mine.utils.isUnsent('1'));
    expect(inserted.state).toBe('persisting');
    release();
    await inserted.isPersisted.promise;
    await until(() => yours.has('1') && !mine.get('1')!.$hasPendingWrites);
    expect([mine.get('1')!.$author, yours.get('1')!.$author]).toEqual(['ann', 'ann']);
    await yours.update('1', (task) => Object.assign(task, { text: 'two', $author: 'eve' }))
      .isPersisted.promise;
    await until(() => mine.get('1')?.text === 'two');
    expect(mine.get('1')!.$author).toBe('bob');
    expect(await textIn('a', '1')).toBe('{"id":"1","text":"two"}');
    const releaseDeletion = hold('a');
    mine.delete('1');
    await until(() => mine.utils.isUnsent('1'));
    releaseDeletion();
    await until(() => !yours.has('1') && !mine.utils.isUnsent('1'));
    expect(elsewhere.size).toBe(0);
  });

  it('keeps a row whose pending update does not fit the schema', async () => {
    const value = z.object({ id: z.string(), text: z.string(), done: z.boolean().optional() });
    await broker.room('unfit').publish(tasks, { key: '1', value: { id: '1', text: 'one' } });
    const mine = await readyIn(ann, 'unfit', {
      topic: topic('tasks', { keep: 'latest', value }) as never,
    });
    const release = hold('unfit');
    await ann.room('unfit').update(tasks, '1', { text: undefined });
    await ann.room('unfit').update(tasks, '1', { done: true });
    expect(mine.get('1')).toMatchObject({ text: 'one', done: true });
    await mine.cleanup();
    release();
  });

  it.each([
    [tasks, [{ text: 'new', done: true }]],
    [
      notes,
      [
        { text: 'new', done: false },
        { text: 'old', done: true },
      ],
    ],
  ])('merges changes of different fields only with `merge` (%#)', async (of, results) => {
    const room = `merge-${of.name}`;
    await broker.room(room).publish(of, { key: '1', value: { id: '1', text: 'old', done: false } });
    const both = [await readyIn(ann, room, { topic: of }), await readyIn(bob, room, { topic: of })];
    const release = hold(room);
    const changes = [
      both[0]!.update('1', (task) => void (task.text = 'new')),
      both[1]!.update('1', (task) => void (task.done = true)),
    ];
    await until(() => both.every(({ utils }) => utils.isUnsent('1')));
    release();
    await Promise.all(changes.map(({ isPersisted }) => isPersisted.promise));
    const { text, done } = (await broker.room(room).read(of))[0]!.value!;
    expect(results).toContainEqual({ text, done });
    await until(() => both.every((it) => it.get('1')!.text === text && it.get('1')!.done === done));
  });

  it('keeps the text of what was not edited, and applies quick edits in turn', async () => {
    const big = '12345678901234567890';
    const text = (rest: string): string => `{"id":"1","$author":"eve","n":${big},${rest}}`;
    await writeText('text', '1', text(`"done":true,"text":"a","place":{"x":1,"y":1,"z":${big}}`));
    const mine = await readyIn(ann, 'text');
    expect(mine.get('1')!.$author).toBe('bob');
    const edits: ((task: Task) => unknown)[] = [
      (task) => (task.place!.x = 2),
      (task) => (task.place!.y = 3),
      (task) => (task.text = 'b'),
      (task) => (task.text = 'a'),
      (task) => (task.done = undefined as never),
    ];
    await Promise.all(edits.map((edit) => mine.update('1', edit).isPersisted.promise));
    expect(await textIn('text', '1')).toBe(text(`"text":"a","place":{"x":2,"y":3,"z":${big}}`));
  });

  it('does not undo a change of another that the library still holds back', async () => {
    await writeText('held', '1', '{"id":"1","text":"old"}');
    const mine = await readyIn(ann, 'held');
    const rows = ann.room('held').rows(tasks);
    onTestFinished(rows.subscribe(() => {}));
    const release = hold('held');
    mine.insert({ id: '2', text: 'waits' });
    await broker.room('held').publish(tasks, { key: '1', value: { id: '1', text: 'new' } });
    await until(() => rows.get('1')?.value.text === 'new');
    const updated = mine.update('1', (task) => void (task.done = true));
    release();
    await updated.isPersisted.promise;
    expect(await textIn('held', '1')).toBe('{"id":"1","text":"new","done":true}');
  });

  it("rolls a refused change back, tells the rule's reason, and resends or discards it", async () => {
    const refused: RefusedChange<string, Task>[] = [];
    const ofBus: unknown[] = [];
    onTestFinished(ann.onRefused(({ value }) => ofBus.push(value)));
    const mine = await readyIn(ann, 'refused', { onRefused: (change) => refused.push(change) });
    await mine.insert({ id: '1', text: 'fine', done: true }).isPersisted.promise;
    const updated = mine.update('1', (task) => void (task.text = 'forbidden'));
    const inserted = mine.insert({ id: '2', text: 'forbidden' });
    for (const { isPersisted } of [updated, inserted])
      await expect(isPersisted.promise).rejects.toThrow('watch your words');
    await until(() => refused.length === 2 && !mine.has('2'));
    expect(mine.get('1')).toMatchObject({ text: 'fine', $hasPendingWrites: false });
    expect(
      refused.map(({ key, value, errorName, reason }) => [key, value, errorName, reason]),
    ).toEqual([
      ['1', { id: '1', text: 'forbidden', done: true }, 'NotAllowed', 'watch your words'],
      ['2', { id: '2', text: 'forbidden' }, 'NotAllowed', 'watch your words'],
    ]);
    expect(ofBus).toEqual([{ text: 'forbidden' }, { id: '2', text: 'forbidden' }]);
    forbidden = 'nothing';
    onTestFinished(() => void (forbidden = 'forbidden'));
    await Promise.all([refused[0]!.resend(), refused[1]!.discard()]);
    await until(() => mine.get('1')!.text === 'forbidden' && !mine.get('1')!.$hasPendingWrites);
    expect([mine.size, ann.getSnapshot().refused]).toEqual([1, 0]);
  });

  it('checks the schema in both directions', async () => {
    const value = schemaOf((task: Task) => {
      if (typeof task.text !== 'string') throw new Error('no text');
      return task;
    });
    const checked = topic('tasks', { keep: 'latest', merge: 'fields', value });
    await writeText('schema', '1', '{"id":"1","text":"fine"}');
    await writeText('schema', '2', '{"id":"2"}');
    await writeText('schema', '3', '{"id":"1","text":"passes for another row"}');
    const problems: string[] = [];
    const mine = await readyIn(ann, 'schema', {
      topic: checked,
      onInvalid: ({ message }) => problems.push(message),
      onRefused: ({ errorName }) => problems.push(errorName),
    });
    const updated = mine.update('1', (task) => void (task.text = 5 as never));
    await expect(updated.isPersisted.promise).rejects.toThrow('no text');
    expect(mine.toArray).toMatchObject([{ id: '1', text: 'fine' }]);
    expect(problems).toEqual([
      expect.stringContaining('no text'),
      'the record with the key 3 has a row with the key 1',
      'SchemaMismatch',
    ]);
  });

  it('converts records with `toRow` and `toMessage`, and still merges', async () => {
    await writeText('format', '1', '{"title":"old","extra":1}');
    const mine = createCollection(
      topicCollection({
        bus: Promise.resolve(ann),
        room: 'format',
        topic: topic<string, { title: string }>('tasks', { keep: 'latest', merge: 'fields' }),
        getKey: ({ id }: Task) => id,
        toRow: ({ key, value }) => ({ id: key!, text: value!.title }),
        toMessage: ({ text }) => ({ value: { title: text } }),
      }),
    );
    expect(await mine.toArrayWhenReady()).toMatchObject([{ text: 'old', $author: 'bob' }]);
    await mine.update('1', (task) => void (task.text = 'new')).isPersisted.promise;
    expect(await textIn('format', '1')).toBe('{"title":"new","extra":1}');
  });

  it('loads only the rows of its queries on demand, also by author', async () => {
    const write = (id: string, author: string) =>
      broker.room('demand').publish(tasks, { key: id, value: { id, text: '' }, author });
    await Promise.all([write('1', 'ann'), write('2', 'bob')]);
    const all = collectionOf(ann, 'demand', { syncMode: 'on-demand' });
    const bobs = createLiveQueryCollection({
      query: (q) => q.from({ task: all }).where(({ task }) => eq(task.$author, 'bob')),
    });
    expect(await bobs.toArrayWhenReady()).toMatchObject([{ id: '2' }]);
    await Promise.all([write('3', 'ann'), write('4', 'bob')]);
    await until(() => bobs.size === 2);
    expect([...all.keys()].toSorted()).toEqual(['2', '4']);
  });

  it('fails without the right, and follows the right as it comes and goes', async () => {
    const logged = silencedConsole();
    await writeText('right', '1', '{"id":"1","text":"secret"}');
    banned.add('ann right');
    const mine = collectionOf(ann, 'right');
    await expect(mine.preload()).rejects.toThrow('not a member');
    banned.clear();
    await broker.recheck({ room: 'right' });
    await until(() => mine.status === 'ready' && mine.size === 1);
    banned.add('ann right');
    await broker.recheck({ room: 'right' });
    await until(() => mine.size === 0);
    expect(String(logged)).toContain('not a member');
  });

  it('loses its rows when the room is deleted, and when its client closes', async () => {
    const carl = await broker.connectAs({ id: 'carl' });
    const mine = await readyIn(carl, 'gone');
    await mine.insert({ id: '1', text: '' }).isPersisted.promise;
    await broker.room('gone').delete();
    await until(() => mine.size === 0);
    await mine.insert({ id: '2', text: '' }).isPersisted.promise;
    await carl.close();
    expect(mine.size).toBe(0);
    await expect(collectionOf(carl, 'later').preload()).rejects.toThrow('the bus is closed');
  });

  it('says what is wrong with its options', async () => {
    await using bus = await broker.connect();
    const getKey = ({ id }: Task): string => id;
    expect(() => topicCollection({ bus, topic: tasks, getKey })).toThrow(
      'tasks has `merge`, which needs a `room`',
    );
    expect(() => topicCollection({ bus: ann as never, topic: notes, getKey })).toThrow(
      'set the option `room`',
    );
    await expect(collectionOf(bus as never, 'a').preload()).rejects.toThrow('has no rooms');
    await expect(collectionOf(ann, 'a|b').preload()).rejects.toThrow('the name of a room');
    await expect(collectionOf(ann, 'a', { topic: 'none' }).preload()).rejects.toThrow('none');
  });
});

describe('a view of a room', () => {
  it('reduces each event once, with pending ones on top, and takes back a refused one', async () => {
    await Promise.all(
      Array.from({ length: 120 }, () => broker.room('shop').publish(sales, { value: 1 })),
    );
    await broker.room('other').publish(sales, { value: 1000 });
    const refused: RefusedChange<string, number>[] = [];
    const confirmed: (string | null)[] = [];
    const sum = view({
      bus: ann,
      room: 'shop',
      topic: sales,
      initial: 0,
      reduce(state, { value, offset, author }) {
        if (offset >= 0) confirmed.push(author);
        return state + value;
      },
      onRefused: (event) => refused.push(event),
    });
    await sum.ready;
    expect(sum.getSnapshot()).toBe(120);
    forbidden = 13;
    onTestFinished(() => void (forbidden = 'forbidden'));
    const release = hold('shop');
    await ann.room('shop').publish(sales, { value: 13 });
    await ann.room('shop').publish(sales, { value: 5 });
    expect(sum.getSnapshot()).toBe(138);
    release();
    await until(() => refused.length > 0 && confirmed.length > 120);
    expect(refused).toMatchObject([{ value: 13, reason: 'watch your words' }]);
    expect([sum.getSnapshot(), confirmed.length, confirmed.at(-1)]).toEqual([125, 121, 'ann']);
    await refused[0]!.discard();

    await broker.room('shop').delete();
    await broker.room('shop').publish(sales, { value: 7 });
    await until(() => sum.getSnapshot() === 7);
    silencedConsole();
    banned.add('ann shop');
    await broker.recheck({ room: 'shop' });
    await until(() => sum.getSnapshot() === 0);
    await sum.close();
    const again = view({ bus: ann, room: 'shop', topic: sales, initial: 0, reduce: () => 1 });
    await expect(again.ready).rejects.toThrow('not a member');
    await again.close();
  });
});

it('a collection shows the prediction of a mutation, and then all its rows at once', async () => {
  const collection = await readyIn(ann, 'signed', { topic: notes });
  const shown = new Set<string>();
  collection.subscribeChanges(
    () => void shown.add(collection.toArray.map(({ text }) => text).join()),
  );
  const release = hold('signed');
  await ann.room('signed').mutate(sign);
  await until(() => collection.size === 2);
  release();
  await until(() => shown.has('stored,stored'));
  expect([...shown]).toEqual(['predicted,predicted', 'stored,stored']);
});
