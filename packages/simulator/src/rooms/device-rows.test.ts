/** Tests that a device keeps each row once, finds all of them, and never brings back an older version. */
import { count, defineApp, keepOffline, mutation } from '@odradek/rooms/strict';
import { preloadedQuery, query, topic } from '@odradek/rooms/strict';
import type { Connection } from '@odradek/ports';
import type { SessionOptions } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { problemsOfRowSets, storedCopies, storedRecords } from '../testing/stored-rows.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const jobs = topic<{ n: number; text?: string }>('jobs', { keep: 'latest', indexes: { n: ['n'] } });
const numberOf = mutation('numberOf', {
  topic: jobs,
  args: 'json',
  run: async (tx, key) => (await tx.get(key as string))?.n,
});
const copyNumber = mutation('copyNumber', {
  topic: jobs,
  args: 'json',
  async run(tx, keys) {
    const [from, to] = keys as [string, string];
    const target = await tx.get(to);
    await tx.set(to, { ...target, n: (await tx.get(from))!.n });
  },
});
const between = (gte: number, lt: number, limit = 1000) => ({
  index: 'n',
  where: { n: { gte, lt } },
  limit,
});
const keysOf = ({ rows }: { rows: readonly { id: string }[] }) => rows.map(({ id }) => id).join();

async function start(rows = 40, options: Partial<SessionOptions> = {}, text = '') {
  const hidden = new Set<string>();
  const world = await startBoard(
    defineApp({
      topics: { jobs },
      authenticate: () => ({ id: 'ann' }),
      rooms: {
        'team/:id': {
          read: () => true,
          write: { jobs: () => true },
          mutations: [numberOf, copyNumber],
        },
        secret: {
          read: () => true,
          view: { jobs: (_, { key }) => !hidden.has(key) },
        },
      },
    }),
  );
  const server = world.servers[0]!.server!;
  const set = (key: string, n: number | null, room = name) =>
    server.room(room).publish(jobs, { key, value: n === null ? null : { n, text } });
  await world.result(Promise.all(numbers(rows).map((_, n) => set(`k${n}`, n))));
  const page = new ClientPage(world, 'ann');
  const connections: Connection[] = [];
  page.onConnection = (connection) => void connections.push(connection);
  await page.lead(options);
  const device = {
    connections,
    world,
    page,
    hidden,
    server,
    room: page.front().room(name),
    set: (...args: Parameters<typeof set>) => world.result(set(...args)),
    async open(options: object) {
      const shown = watched(query(device.room, jobs, options));
      await world.until(() => shown().isReady);
      return shown;
    },
    /** Holds back what the page sends, until the result is called. */
    holdRequests(isHeld = (_: string) => true) {
      const connection = connections.at(-1)!;
      const send = connection.send.bind(connection);
      const held: Parameters<typeof send>[0][] = [];
      connection.send = (chunks) =>
        isHeld(Buffer.concat(chunks).toString()) ? held.push(chunks) > 0 : send(chunks);
      return () => {
        connection.send = send;
        for (const chunks of held) send(chunks);
      };
    },
    /** Leaves the answers on the device, and not in the tab. */
    async store(...all: object[]) {
      for (const it of all) (await device.open(it)).stop();
      await world.wait(3000);
    },
    async reload(isOffline = true, room = name) {
      device.room.leave();
      page.crash();
      page.setOffline(isOffline);
      await page.lead(options);
      device.room = page.front().room(room);
    },
    async storedKeys() {
      expect(await problemsOfRowSets(page.storage)).toEqual([]);
      return (await storedRecords(page.storage)).flatMap(({ key }) => key || []);
    },
  };
  return device;
}

describe('a device', () => {
  it('stores a row once for all queries and for all rows of the topic', async () => {
    const device = await start(10);
    const all = watched(keepOffline(device.room, jobs));
    await device.world.until(() => all().completeAtMs !== undefined);
    await device.store(between(0, 6), between(3, 9), { key: 'k4' });
    await device.set('k4', 5);
    await device.world.wait(100);
    expect((await device.storedKeys()).sort()).toEqual(numbers(10).map((_, n) => `k${n}`));
    await device.reload();
    const rows = watched(device.room.rows(jobs));
    await device.world.until(() => rows().isReady);
    expect([rows().rows.size, rows().rows.get('k4')!.value.n]).toEqual([10, 5]);
  });

  it('finds the rows of any number of stored answers offline', async () => {
    const device = await start();
    await device.store(...numbers(20).map((_, n) => between(2 * n, 2 * n + 2)));
    await device.reload();
    expect(keysOf((await device.open({ key: 'k1' }))())).toBe('k1');
    expect((await device.open(between(0, 40)))()).toMatchObject({
      rows: { length: 40 },
      isComplete: true,
    });
    expect((await device.open(between(0, 41)))().isComplete).toBe(false);
    const total = watched(count(device.room, jobs, between(5, 35)));
    await device.world.until(() => total().isReady);
    expect(total()).toMatchObject({ count: 30, isComplete: true });
  });

  it('predicts a call from a stored row, without any store', async () => {
    const device = await start();
    await device.store({ key: 'k7' });
    await device.reload();
    const call = await device.world.result(device.room.mutate(numberOf, 'k7'));
    expect(await device.world.result(call.predicted())).toEqual({ state: 'accepted', value: 7 });
  });

  it('evicts the rows that only the least recently used answers hold', async () => {
    const device = await start(40, { copyBytes: 75_000 }, 'x'.repeat(2000));
    for (const it of [between(0, 15), between(10, 20), between(20, 30)]) await device.store(it);
    expect((await device.storedKeys()).sort()).toEqual(numbers(20).map((_, n) => `k${10 + n}`));
  });

  it('keeps a row that a window pushes out, and not one that is deleted', async () => {
    const device = await start();
    await device.store(between(0, 5));
    const first = await device.open(between(-9, 9, 3));
    await device.set('k0', null);
    for (const n of [-1, -2, -3]) await device.set(`new${n}`, n);
    await device.world.until(() => keysOf(first()) === 'new-3,new-2,new-1');
    await device.world.wait(100);
    await device.reload();
    const stored = await device.open(between(0, 5));
    expect([...new Set(stored.all.map(keysOf))].filter(Boolean)).toEqual(['k1,k2,k3,k4']);
    expect(stored().isComplete).toBe(false);
  });

  it('drops the whole set if an earlier version has evicted a part of it', async () => {
    const device = await start();
    await device.store(between(0, 5), between(3, 9));
    await device.page.storage.transact('strict', async (transaction) => {
      transaction.delete('copies', `holder 1|${name}|jobs`);
      transaction.clear(`records|holder 1|${name}|jobs`);
    });
    await device.reload();
    expect((await device.open(between(3, 9)))()).toMatchObject({ rows: [], isComplete: false });
    expect(await device.storedKeys()).toEqual([]);
  });

  it('has whole answers and a sound set after a crash behind any transaction', async () => {
    const device = await start(700);
    const { world, page } = device;
    const { transact } = page.storage;
    let left = 0;
    page.storage.transact = (mode, work) =>
      mode !== 'read' && left-- <= 0 ? new Promise(() => {}) : transact(mode, work);
    const lengths = new Set<number>();
    for (let allowed = 3; !lengths.has(700); allowed += 2) {
      left = Infinity;
      await device.reload(false);
      left = allowed;
      const list = query(device.room, jobs, between(0, 700, 600));
      const shown = watched(list);
      await world.until(() => shown().isComplete);
      list.loadMore(10);
      await world.until(() => shown().rows.length === 610);
      await world.wait(100);
      left = Infinity;
      await device.reload();
      const { rows, isComplete } = (await device.open(between(0, 700)))();
      expect(await problemsOfRowSets(page.storage)).toEqual([]);
      expect(isComplete).toBe(rows.length === 700);
      lengths.add(rows.length);
    }
    expect([...lengths]).toEqual([0, 600, 700]);
  });

  it('shows no stored row online that a view may hide by now', async () => {
    const device = await start(0);
    for (const n of [0, 1]) await device.set(`k${n}`, n, 'secret');
    await device.reload(false, 'secret');
    await device.store(between(0, 2));
    device.hidden.add('k0');
    await device.world.result(device.server.recheck());
    await device.world.wait(100);
    const other = await device.open(between(0, 3));
    expect([...new Set(other.all.map(keysOf))].filter(Boolean)).toEqual(['k1']);
  });

  it('takes back a row that it has found, if a view hides it before the server answers', async () => {
    const device = await start(0);
    for (const n of [0, 1]) await device.set(`k${n}`, n, 'secret');
    await device.reload(false, 'secret');
    // A closed answer stays verified only while the server watches its topic for the page.
    await device.open(between(8, 9));
    await device.store(between(0, 2));
    device.holdRequests((request) => request.includes('follow'));
    const shown = watched(query(device.room, jobs, between(0, 3)));
    await device.world.wait(3000);
    expect(keysOf(shown())).toBe('k0,k1');
    device.hidden.add('k0');
    await device.world.result(device.server.recheck());
    await device.world.until(() => !keysOf(shown()).includes('k0'));
  });

  it('checks a stored answer only against later ones, and reads its rows once', async () => {
    const device = await start();
    await device.store(...numbers(10).map((_, n) => between(4 * n, 4 * n + 4)));
    await device.set('k39', 38);
    await device.store(between(3, 40));
    await device.reload();
    /** The number of stored answers in each search. */
    const searched: number[] = [];
    const session = device.page.session!;
    const attach = session.attach.bind(session);
    session.attach = (send) =>
      attach((messages) => {
        for (const it of messages)
          if (it.type === 'update' && 'copies' in it.update) searched.push(it.update.copies.length);
        send(messages);
      });
    device.room = device.page.front().room(name);
    const readKeys: unknown[] = [];
    const { storage } = device.page;
    const { transact } = storage;
    storage.transact = (mode, work) =>
      transact(mode, (it) =>
        work({ ...it, get: (table, key) => (readKeys.push(key), it.get(table, key)) }),
      );
    const shown = await device.open(between(0, 4));
    expect(keysOf(shown())).toBe('k0,k1,k2,k3');
    expect(readKeys.filter((key) => key === 'k0')).toHaveLength(1);
    // Its own answer, the later one, and the one whose row `k39` has changed.
    expect(searched[0]).toBe(3);
  });
});

describe('offline, a device whose stored answers differ in age', () => {
  /** With more than 1 MiB of rows, it does not search them while it is online. */
  const startLarge = () => start(40, {}, 'x'.repeat(30_000));
  const renders = (shown: { all: { rows: readonly { id: string }[] }[] }) =>
    [...new Set(shown.all.map(keysOf))].filter(Boolean);

  it('never shows a row that a later answer lacks', async () => {
    const device = await startLarge();
    await device.store(between(0, 40), between(0, 3));
    await device.set('k1', null);
    await device.store(between(1, 4));
    await device.reload();
    const shown = await device.open(between(0, 3));
    await device.world.wait(100);
    expect(renders(shown)).toEqual(['k0,k2']);
  });

  it('is not complete before it has found the rows that a later answer adds', async () => {
    const device = await start();
    await device.store(between(0, 2));
    await device.set('new', 1);
    await device.store(between(0, 3));
    await device.reload();
    const shown = await device.open(between(0, 2));
    await device.world.until(() => shown().isComplete);
    expect(renders({ all: shown.all.filter((it) => it.isComplete) })).toEqual(['k0,k1,new']);
  });

  it('keeps the rows of one list while it searches for another', async () => {
    const device = await start();
    await device.store(between(0, 3));
    await device.set('k30', 31);
    await device.store(between(0, 9));
    await device.reload();
    const other = device.open(between(5, 7));
    const shown = await device.open(between(0, 3));
    await other;
    await device.world.wait(100);
    expect([renders(shown), shown().isComplete]).toEqual([['k0,k1,k2'], true]);
  });

  it('does not call a count complete that it has corrected by a row of another time', async () => {
    const device = await start();
    await device.store({ key: 'k1' });
    await device.set('k1', 20);
    const open = async () => {
      const total = watched(count(device.room, jobs, between(0, 5)));
      await device.world.until(() => total().isReady);
      return total;
    };
    await open();
    await device.open({ key: 'k2' });
    await device.set('k3', 30);
    await device.world.wait(100);
    await device.reload();
    const total = await open();
    const remove = async (key: string) => {
      await device.open({ key });
      await device.world.result(device.room.publish(jobs, { key, value: null }));
    };
    await remove('k2');
    expect(total()).toMatchObject({ count: 2, isComplete: true });
    await remove('k1');
    expect(total().isComplete).toBe(false);
  });

  it('has its accepted write of a row that only a stored answer holds', async () => {
    const device = await start();
    await device.store(between(0, 3));
    await device.open({ key: 'k9' });
    await device.world.result(device.room.update(jobs, 'k1', { n: 2 }));
    await device.world.wait(15_000);
    await device.reload();
    const { rows, isComplete } = (await device.open(between(0, 3)))();
    expect([rows.map(({ value }) => value.n), isComplete]).toEqual([[0, 2, 2], true]);
  });

  it('is not complete from parts between which a row may have moved', async () => {
    const device = await start();
    await device.store(between(0, 2));
    await device.set('k3', 1);
    await device.store(between(2, 4));
    await device.reload();
    const shown = await device.open(between(0, 4));
    expect([keysOf(shown()), shown().isComplete]).toEqual(['k0,k1,k2', false]);
    expect((await device.open(between(2, 3)))().isComplete).toBe(true);
  });

  it('is not complete with a row that is later than its own answer', async () => {
    const device = await start();
    await device.store(between(0, 2));
    await device.set('new', 1);
    await device.store(between(1, 3));
    await device.reload();
    const shown = await device.open(between(0, 2));
    await device.world.until(() => keysOf(shown()) === 'k0,k1,new');
    expect(shown.all.some((it) => it.isComplete)).toBe(false);
  });

  it('leaves a row that a later answer lacks out of all rows, and out of predictions', async () => {
    const device = await startLarge();
    const first = watched(device.room.rows(jobs));
    await device.world.until(() => first().isReady);
    first.stop();
    await device.world.wait(3000);
    await device.set('k1', 99);
    await device.store(between(0, 3));
    await device.reload();
    const all = watched(device.room.rows(jobs));
    await device.world.until(() => all().isReady);
    expect([all().rows.size, all.all.some(({ rows }) => rows.has('k1'))]).toEqual([39, false]);
    expect(all.all.filter(({ completeAtMs }) => completeAtMs !== undefined)).toEqual([]);
    expect(device.room.rows(jobs).getLoading().completeAtMs).toBeUndefined();
    const other = await device.world.result(device.room.mutate(numberOf, 'k2'));
    expect(await device.world.result(other.predicted())).toEqual({ state: 'accepted', value: 2 });
    const call = await device.world.result(device.room.mutate(numberOf, 'k1'));
    expect((await device.world.result(call.predicted())).state).toBe('unknown');
    device.page.setOffline(false);
    await device.world.until(() => all().rows.get('k1')?.value.n === 99);
    expect(all().completeAtMs).toBeDefined();
  });

  it('does not call the kept rows complete after a query has dropped one of them', async () => {
    const device = await start(3);
    const first = watched(keepOffline(device.room, jobs));
    await device.world.until(() => first().completeAtMs !== undefined);
    first.stop();
    await device.world.wait(3000);
    await device.set('k1', 99);
    await device.store(between(0, 3));
    await device.reload();
    await device.store({ key: 'k1' });
    await device.reload();
    const kept = watched(keepOffline(device.room, jobs));
    await device.world.until(() => kept().isReady);
    expect(kept().completeAtMs).toBeUndefined();
  });

  it('shows its pending writes on top of preloaded rows that are later than the stored ones', async () => {
    const device = await start();
    const { world, server } = device;
    const options = between(0, 4);
    await device.store(options);
    await device.set('k1', null);
    await device.set('k9', 2);
    const user = { id: 'ann' };
    const preloaded = await world.result(server.room(name).preload(jobs, { user, query: options }));
    await device.reload();
    const shown = watched(preloadedQuery(device.room, jobs, preloaded, options));
    await world.wait(100);
    await world.result(device.room.publish(jobs, { key: 'k0', value: null }));
    await world.wait(100);
    expect(renders(shown).filter((it) => it !== 'k0,k2,k9,k3')).toEqual(['k2,k9,k3']);
  });

  it('begins a list with the prediction of a call that reads other stored rows', async () => {
    const device = await start();
    await device.store(between(0, 3), { key: 'k30' });
    await device.reload();
    await device.world.result(device.room.mutate(copyNumber, ['k30', 'k1']));
    await device.reload();
    const { storage } = device.page;
    const { transact } = storage;
    storage.transact = async (...args) => {
      await device.world.scheduler.sleep(5);
      return transact(...args);
    };
    const shown = await device.open(between(0, 3));
    await device.world.wait(100);
    expect(renders(shown)).toEqual(['k0,k2']);
  });

  it('keeps the prediction of a call when the query that has had one of its rows is closed', async () => {
    const device = await start();
    const shown = await device.open(between(0, 3));
    const source = await device.open({ key: 'k30' });
    await device.world.wait(1000);
    device.page.setOffline(true);
    await device.world.wait(1000);
    await device.world.result(device.room.mutate(copyNumber, ['k30', 'k1']));
    await device.world.wait(100);
    const { storage } = device.page;
    const { transact } = storage;
    storage.transact = (...args) => device.world.scheduler.sleep(5).then(() => transact(...args));
    const since = shown.all.length - 1;
    source.stop();
    await device.world.wait(3000);
    expect(renders({ all: shown.all.slice(since) })).toEqual(['k0,k2']);
  });

  it('keeps a list on the screen that a new leading tab does not find in the storage', async () => {
    const device = await start();
    const { page, world } = device;
    await device.open({ key: 'k9' });
    page.storageError = new Error('the disk is busy');
    const shown = await device.open(between(0, 3));
    page.crash();
    page.storageError = undefined;
    page.setOffline(true);
    await page.lead();
    await world.wait(1000);
    expect(keysOf(shown())).toBe('k0,k1,k2');
  });

  it('gives all rows of a topic what a later query has got', async () => {
    const device = await start(2);
    const first = watched(device.room.rows(jobs));
    await device.world.until(() => first().isReady);
    first.stop();
    await device.world.wait(3000);
    await device.set('k0', 7);
    await device.set('new', 8);
    await device.store(between(5, 9));
    await device.reload();
    const all = watched(device.room.rows(jobs));
    await device.world.until(() => all().isReady);
    expect([...all().rows.values()].map(({ value }) => value.n)).toEqual([1, 7, 8]);
    // For all that the device knows, k1 has changed before the others.
    expect(all().completeAtMs).toBeUndefined();
    expect((await device.storedKeys()).sort()).toEqual(['k0', 'k1', 'new']);
  });
});

describe('a new query', () => {
  it('has the rows of the tab in its first render, and keeps them while the server is slow', async () => {
    const device = await start();
    const { world, page, room } = device;
    const before = await device.open({ key: { in: ['k1', 'k2'] } });
    const store = query(room, jobs, { key: { in: ['k1', 'k2', 'k3'] } });
    expect(store.getSnapshot()).toMatchObject({ isReady: false, isComplete: false });
    expect(store.getSnapshot()).toBe(store.getSnapshot());
    expect(keysOf(store.getSnapshot())).toBe('k1,k2');
    const release = device.holdRequests();
    const after = watched(store);
    before.stop();
    await world.wait(3000);
    release();
    expect([keysOf(after()), page.sent.some(({ type }) => type === 'cancel')]).toEqual([
      'k1,k2',
      false,
    ]);
    await world.until(() => after().isComplete && page.sent.at(-1)!.type === 'cancel');
    expect(after.all.map(keysOf).filter((it) => it !== 'k1,k2')).toEqual(['k1,k2,k3']);
  });

  it('keeps a row that another window pushes out, and not one that is deleted', async () => {
    // The device is too large to be searched, so the list has only the rows of the window.
    const device = await start(40, {}, 'x'.repeat(30_000));
    await device.store(between(0, 40));
    const window = await device.open(between(-9, 9, 3));
    device.holdRequests();
    const shown = watched(query(device.room, jobs, between(0, 5)));
    await device.world.wait(100);
    await device.set('new', -1);
    await device.set('k0', null);
    await device.set('next', -2);
    await device.world.until(() => keysOf(window()) === 'next,new,k1');
    expect(keysOf(shown())).toBe('k1,k2');
    expect(shown.all.every((it) => keysOf(it).includes('k2'))).toBe(true);
  });

  it.each(['update', 'call'])('keeps its accepted %s of a stored row', async (kind) => {
    const device = await start();
    const { world, room } = device;
    await device.store(between(0, 3));
    await device.open({ key: 'k2' });
    device.holdRequests((text) => text.includes('"follow"'));
    const shown = watched(query(room, jobs, between(1, 4)));
    await world.until(() => keysOf(shown()) === 'k1,k2');
    await world.result<unknown>(
      kind === 'call' ? room.mutate(copyNumber, ['k2', 'k1']) : room.update(jobs, 'k1', { n: 2 }),
    );
    await world.wait(3000);
    expect(shown().isReady).toBe(false);
    // The device is searched again.
    device.page.setOffline(true);
    await world.wait(1000);
    const values = shown.all.flatMap(
      ({ rows }) => rows.find(({ id }) => id === 'k1')?.value.n ?? [],
    );
    expect([values.at(-1), values]).toEqual([2, values.toSorted()]);
    expect(keysOf(shown())).toBe('k1,k2');
  });

  it('takes a `loadMore` from before its first subscriber', async () => {
    const device = await start();
    query(device.room, jobs, between(0, 9, 2)).loadMore();
    const shown = await device.open(between(0, 9, 2));
    await device.world.until(() => shown().isComplete);
    expect(keysOf(shown())).toBe('k0,k1,k2,k3');
  });

  it('shows stored rows before the server answers', async () => {
    const device = await start();
    await device.store(between(0, 3));
    const shown = await device.open(between(1, 5));
    expect([...new Set(shown.all.map(keysOf))].filter(Boolean)).toEqual(['k1,k2', 'k1,k2,k3,k4']);
  });

  it('does not begin with preloaded rows that are older than those of the tab', async () => {
    const device = await start();
    const options = between(0, 3);
    const preload = () =>
      device.world.result(
        device.server.room(name).preload(jobs, { user: { id: 'ann' }, query: options }),
      );
    const old = await preload();
    const other = await device.open(between(0, 9));
    await device.set('k1', null);
    await device.world.until(() => !keysOf(other()).includes('k1'));
    const shown = preloadedQuery(device.room, jobs, old, options);
    expect(keysOf(shown.getSnapshot())).toBe('k0,k2');
  });
});

it('follows and stores only the first and the largest window of a long scroll', async () => {
  const device = await start();
  const { world, page } = device;
  const list = query(device.room, jobs, between(0, 99, 5));
  const shown = await device.open(between(0, 99, 5));
  for (let length = 10; length <= 35; length += 5) {
    list.loadMore();
    await world.until(() => shown().rows.length === length && shown().isComplete);
  }
  await world.wait(100);
  const names = (await storedCopies(page.storage)).map((it) => it.topic);
  expect(names.filter((it) => it.includes('?['))).toHaveLength(2);
  const lengths = shown.all.map(({ rows }) => rows.length);
  expect(lengths).toEqual(lengths.toSorted((one, other) => one - other));
  await device.reload();
  await device.open(between(0, 99, 5));
  const again = query(device.room, jobs, between(0, 99, 5));
  again.loadMore(30);
  await world.until(() => again.getSnapshot().rows.length === 35);
  expect(again.getSnapshot().isComplete).toBe(true);
});
