/** Tests what pages get from a server that was rolled back. */
import { Producer, readTopic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import {
  childOf,
  children,
  count,
  mutation,
  parent,
  preloadedQuery,
  query,
  table,
  topic,
  totals,
} from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ROOM, UNUSED_MS, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startClient } from '../workload/client-host.ts';

function releaseOf(options: object) {
  const items = topic<object>('items', { keep: 'latest', partitions: 2, ...options });
  const feed = topic<object>('feed', { keep: 'forever', partitions: 2, ...options });
  const app = defineApp({
    topics: { items, feed },
    authenticate: (_, { token }) => ({ id: token! }),
    limits: { unusedFileMs: UNUSED_MS },
    rooms: { 'team/:id': { read: ({ id }) => id !== 'stranger', view: { items: () => true } } },
  });
  return { items, feed, app };
}

const earlier = releaseOf({ files: ['image'] }).app;
const { items, feed, app } = releaseOf({
  files: ['photo'],
  version: 2,
  migrate: { 2: { rename: { image: 'photo' } } },
});

it('tells a newer page that its answers may lack rows, until its version is back', async () => {
  const { world, run, server, restart } = await startAttachments(app);
  await run(server().room(ROOM).publish(items, { key: 'a', value: {} }));
  const page = new ClientPage(world, 'bob');
  const room = page.front().room(ROOM);
  await page.lead();
  const [list, number] = [query(room, items, { limit: 10 }), count(room, items)];
  for (const store of [list, number]) store.subscribe(() => {});
  async function shown(): Promise<unknown[]> {
    await world.wait(30_000);
    const { rows, isComplete } = list.getSnapshot();
    return [rows.length, isComplete, number.getSnapshot().isComplete];
  }
  expect(await shown()).toEqual([1, true, true]);
  await restart(earlier);
  expect(await shown()).toEqual([0, false, false]);
  await restart(app);
  expect(await shown()).toEqual([1, true, true]);
  expect(page.errors.map(({ errorName }) => errorName)).toEqual(['ServerOutdated']);
});

describe('an answer that lacks the rows of a newer version', () => {
  type Task = { n: number; of?: string };

  function tasksOf(version: number, hasView: boolean) {
    const versions = version > 1 && { version, migrate: { 2: {} } };
    const options = { keep: 'latest', partitions: 1, ...versions } as const;
    const tasks = topic<Task>('tasks', { ...options, indexes: { byN: ['n'] } });
    const notes = table<Task>(tasks, 'notes', { indexes: { byTask: ['of'] } });
    const view = hasView ? { tasks: () => true, notes: childOf(tasks, 'of') } : {};
    const app = defineApp({
      topics: { tasks, notes },
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        'team/:id': { read: () => true, view: view as never, write: { tasks: () => true } },
      },
    });
    return { tasks, notes, app };
  }

  type Release = ReturnType<typeof tasksOf>;
  type Store = Parameters<typeof watched<{ readonly isComplete: boolean }>>[0];
  type Ask = (room: Parameters<typeof query>[0], release: Release) => Store;
  const ASKED: [string, boolean, Ask][] = [
    ['a list under a view', true, (room, { tasks }) => query(room, tasks, { limit: 9 })],
    ['a count under a view', true, (room, { tasks }) => count(room, tasks)],
    ['a list of children', true, (room, { notes }) => query(room, notes, { limit: 9 })],
    ['a list by an index', false, (room, { tasks }) => query(room, tasks, { index: 'byN' })],
    ['a count by an index', false, (room, { tasks }) => count(room, tasks, { index: 'byN' })],
    ['a filter', false, (room, { tasks }) => query(room, tasks, { filter: { n: { gt: 0 } } })],
    ['a sum', false, (room, { tasks }) => totals(room, tasks, { sum: ['n'] })],
  ];

  async function start(hasView: boolean, ask: Ask, version: number) {
    const [old, newer] = [tasksOf(1, hasView), tasksOf(2, hasView)];
    const board = await startAttachments(old.app);
    const { world, run, server } = board;
    // Unlike `publish`, a mutation writes in the version of the topic that it names.
    const put = (to: Release['tasks'], key: string, value: Task) =>
      run(
        server()
          .room(ROOM)
          .mutate(mutation('put', { topic: to, run: (tx) => tx.set(key, value) }), undefined),
      );
    await put(old.tasks, 'a', { n: 1 });
    await run(
      server()
        .room(ROOM)
        .publish(old.notes, { key: 'note', value: { n: 1, of: 'b' } }),
    );
    const page = new ClientPage(world, 'bob');
    async function load(): Promise<() => Promise<boolean>> {
      if (page.session) page.crash();
      const snapshot = watched(ask(page.front().room(ROOM), version > 1 ? newer : old));
      await page.lead();
      return () => world.wait(30_000).then(() => snapshot().isComplete);
    }
    return { ...board, old, newer, page, put, load };
  }

  it.each(ASKED)('is not complete in an old page: %s', async (_, hasView, ask) => {
    const { old, newer, put, load, page } = await start(hasView, ask, 1);
    const isComplete = await load();
    expect(await isComplete()).toBe(true);
    await put(newer.tasks, 'b', { n: 2 });
    expect(await isComplete()).toBe(false);
    await put(old.tasks, 'c', { n: 3 });
    expect(await isComplete()).toBe(false);
    expect(await (await load())()).toBe(false);
    expect([...new Set(page.errors.map(({ errorName }) => errorName))]).toEqual(['ServerOutdated']);
  });

  it.each(ASKED)('is not complete after a reload offline: %s', async (_, hasView, ask) => {
    const { newer, put, load, page, restart } = await start(hasView, ask, 2);
    await put(newer.tasks, 'b', { n: 2 });
    await (
      await load()
    )();
    page.setOffline(true);
    const isComplete = await load();
    expect(await isComplete()).toBe(false);
    await restart(newer.app);
    page.setOffline(false);
    expect(await isComplete()).toBe(true);
  });

  const withTask = (tasks: Release['tasks']) => ({ with: { task: parent(tasks, 'of') } });
  const RELATED: typeof ASKED = [
    [
      'a parent',
      false,
      (room, { tasks, notes }) => query(room, notes, { limit: 9, ...withTask(tasks) }),
    ],
  ];

  it.each([...ASKED, ...RELATED])(
    'is not complete if the whole table stands in: %s',
    async (_, hasView, ask) => {
      const { world, old, newer, put, load, page } = await start(hasView, ask, 1);
      await put(newer.tasks, 'b', { n: 2 });
      const room = page.front().room(ROOM);
      for (const it of [old.tasks, old.notes]) watched(room.rows(it));
      await page.lead();
      await world.wait(30_000);
      page.setOffline(true);
      await world.wait(1000);
      const inMemory = watched(ask(room, old));
      await world.wait(30_000);
      expect(inMemory().isComplete).toBe(false);
      room.leave();
      expect(await (await load())()).toBe(false);
    },
  );

  it.each([true, false])('is refused to server code, with a view: %s', async (hasView) => {
    const { run, server, old, newer, put } = await start(hasView, ASKED[0]![2], 1);
    await put(newer.tasks, 'b', { n: 2 });
    await put(old.tasks, 'c', { n: 3 });
    const room = server().room(ROOM);
    const { tasks, notes } = old;
    const user = hasView ? { user: { id: 'bob' } } : {};
    const filter = { n: { gt: 0 } };
    const ask = (options: object, of = tasks) => room.query(of, { ...user, ...options } as never);
    for (const call of [
      () => ask({}),
      () => ask({ index: 'byN', where: { n: 1 } }),
      () => ask({ filter, limit: 2 }),
      () => ask({ limit: 9, ...withTask(tasks) }, notes),
      () => room.count(tasks, { ...user, index: 'byN' }),
      () => room.count(tasks, { ...user, filter }),
      () => room.totals(tasks, { ...user, sum: ['n'] }),
      () => room.read(tasks, user),
      ...(hasView ? [() => room.get(tasks, 'b', user), () => room.count(notes, user)] : []),
    ])
      await expect(run<unknown>(call())).rejects.toMatchObject({ errorName: 'ServerOutdated' });
    const withNotes = { with: { notes: children(notes, { index: 'byTask', limit: 9 }) } };
    for (const [options, keys] of [
      [{ filter, limit: 1 }, 'a'],
      [{ filter, limit: 1, order: 'desc', ...withNotes }, 'c'],
      [{ key: { in: ['a', 'c'] } }, 'a,c'],
      [{ index: 'byN', where: { n: { in: [] } } }, ''],
    ] as const)
      expect((await run(ask(options))).map(({ key }) => key).join()).toBe(keys);
    expect([
      await run(room.count(tasks)),
      await run(room.count(notes, { index: 'byTask' })),
    ]).toEqual([3, 1]);
  });

  it('is not complete if the page has got a row that it cannot read', async () => {
    const { newer, put, load } = await start(false, ASKED[0]![2], 1);
    await put(newer.tasks, 'b', { n: 2 });
    expect(await (await load())()).toBe(false);
  });

  it('still shows the other rows and the writes of the page, also offline', async () => {
    const { world, run, old, newer, put, page } = await start(true, ASKED[0]![2], 1);
    await put(newer.tasks, 'b', { n: 2 });
    const open = async () => {
      const room = page.front().room(ROOM);
      const list = watched(query(room, old.tasks, { index: 'byN' }));
      await page.lead();
      return { room, list, keys: () => list().rows.map((it) => [it.key, it.isPending]) };
    };
    const { room, keys } = await open();
    await run(room.publish(old.tasks, { key: 'c', value: { n: 3 } }));
    await world.wait(30_000);
    const expected = ['a', 'c'].map((key) => [key, false]);
    expect(keys()).toEqual(expected);
    page.crash();
    page.setOffline(true);
    const offline = await open();
    await world.wait(30_000);
    expect([offline.keys(), offline.list().isReady]).toEqual([expected, true]);
  });

  it.each([true, false])('is not complete if it is preloaded, with a view: %s', async (hasView) => {
    const { run, server, old, newer, put } = await start(hasView, ASKED[0]![2], 1);
    const options = { index: 'byN' } as const;
    async function isComplete(): Promise<boolean> {
      const asked = { user: { id: 'bob' }, query: options };
      const preloaded = await run(server().room(ROOM).preload(old.tasks, asked));
      return preloadedQuery(undefined, old.tasks, preloaded, options).getSnapshot().isComplete;
    }
    expect(await isComplete()).toBe(true);
    await put(newer.tasks, 'b', { n: 2 });
    expect(await isComplete()).toBe(false);
  });
});

describe('a child of a newer version', () => {
  function notesOf(version: number) {
    const field = version > 1 ? 'task' : 'of';
    const versions = version > 1 && { version, migrate: { 2: { rename: { of: 'task' } } } };
    const tasks = topic<object>('tasks', { keep: 'latest', partitions: 1 });
    const options = { indexes: { byTask: [field] }, ...versions };
    const notes = table<Record<string, string>>(tasks, 'notes', options);
    const add = mutation('add', { topic: tasks, run: (tx) => tx.set('new', {}) });
    const view = { notes: childOf(tasks, field) } as never;
    const app = defineApp({
      topics: { tasks, notes },
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        'team/:id': { read: () => true, view, write: { tasks: () => true }, mutations: [add] },
      },
    });
    return { tasks, notes, add, app };
  }

  it.each([
    ['names another parent', { of: 'deleted' }, 'sent'],
    ['names another parent in a renamed field', { task: 'a' }, 'sent'],
    ['names that key', { of: 'new' }, 'pending'],
    ['names that key in a renamed field', { of: 'a', task: 'new' }, 'pending'],
    ['names no known parent', { task: 'NEW' }, 'pending'],
  ])('holds up a new parent only if it may belong to it: it %s', async (_, value, expected) => {
    const [old, newer] = [notesOf(1), notesOf(2)];
    const { world, run, server, restart, open } = await startAttachments(newer.app);
    const onServer = server().room(ROOM);
    await run(onServer.publish(newer.tasks, { key: 'a', value: {} }));
    const note = (key: string, of: Record<string, string>) =>
      onServer.publish(newer.notes, { key, value: of });
    await run(Promise.all(Array.from({ length: 200 }, (_, n) => note(`${n}`, { task: 'a' }))));
    await run(note('last', value));
    await restart(old.app);
    const states = ['pending', 'pending'];
    const writes = [
      await run((await open('ann')).publish(old.tasks, { key: 'new', value: {} })),
      await run((await open('bob')).mutate(old.add, undefined)),
    ];
    for (const [at, write] of writes.entries())
      void write.settled().then(({ state }) => (states[at] = state));
    await world.wait(5000);
    expect(states).toEqual([expected, expected]);
  });
});

it('serves the files of visible newer records, and keeps and awaits those of hidden ones', async () => {
  const { world, run, server, restart, newFile, upload, statuses, hasBytes } =
    await startAttachments(app);
  const files = [newFile('ann'), newFile('ann'), newFile('ann')] as const;
  const [ofEvent, ofRow, unsent] = files;
  const room = server().room(ROOM);
  await run(room.publish(feed, { value: { photo: ofEvent } }));
  for (const photo of [ofRow, unsent])
    await run(room.publish(items, { key: photo.id, value: { photo } }));
  for (const file of [ofEvent, ofRow]) await run(upload('ann', file));
  await restart(earlier);
  expect(await statuses('bob', files)).toEqual(['ready', 'unknown', 'unknown']);
  expect(await statuses('stranger', [ofEvent])).toEqual(['unknown']);
  expect(await statuses('ann', [unsent])).toEqual(['pending']);
  await run(upload('ann', unsent));
  await world.wait(3 * UNUSED_MS);
  expect(files.map(hasBytes)).toEqual([true, true, true]);
  await restart(app);
  expect(await statuses('bob', files)).toEqual(['ready', 'ready', 'ready']);
});

it('serves the files of a newer row from Postgres in the fields that it declares', async () => {
  const appOf = (options: object) =>
    defineApp({
      topics: [topic('rows', { keep: 'latest', partitions: 1, files: ['photo'], ...options })],
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: { 'team/:id': { read: () => true } },
    });
  const { world, run, server, restart, newFile, upload, statuses } = await startAttachments(
    appOf({ version: 2, migrate: { 2: { remove: ['old'] } } }),
  );
  const [photo, other] = [newFile('ann'), newFile('ann')];
  await run(server().room(ROOM).publish('rows', { key: 'a', value: { photo, other } }));
  for (const file of [photo, other]) await run(upload('ann', file));
  const { cluster } = startClient(world.environment, 'database', 'database');
  async function rewriteAsOfDatabase(): Promise<void> {
    const all = { topic: 'rows', from: { at: 'earliest' }, until: { at: 'latest' } } as const;
    const table = { key: 'odradek.table', value: utf8Encode('rows') };
    for await (const records of readTopic(cluster, all))
      for (const { key, value, headers } of records)
        await new Producer(cluster).send('rows', { key, value, headers: [...headers, table] });
  }
  await run(rewriteAsOfDatabase());
  await restart(appOf({}));
  expect(await statuses('bob', [photo, other])).toEqual(['ready', 'unknown']);
});
