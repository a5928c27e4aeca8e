/** Tests that a tab does not go back when its storage, its outbox or one of its answers is behind what it has shown. */
import { defineApp, mutation, preloadedQuery, query, refuse, topic } from '@odradek/rooms/strict';
import type { Connection } from '@odradek/ports';
import { describe, expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const name = 'team';
const jobs = topic<{ n: number }>('jobs', { keep: 'latest', indexes: { n: ['n'] } });
const add = mutation('add', {
  topic: jobs,
  args: 'json',
  async run(tx, key) {
    const job = await tx.get(key as string);
    return job ? tx.set(key as string, { n: job.n + 10 }) : refuse('there is no such job');
  },
});
const app = defineApp({
  topics: { jobs },
  authenticate: () => ({ id: 'ann' }),
  rooms: { [name]: { read: () => true, write: { jobs: () => true }, mutations: [add] } },
});
const first = (limit: number) => ({ index: 'n', limit });

interface Snapshot {
  readonly rows: { values(): Iterable<{ id: string; value: { n: number } }> };
}

const textOf = ({ rows }: Snapshot): string =>
  Array.from(rows.values(), ({ id, value }) => id + value.n).join();

/** The different renders that have rows. */
const renders = ({ all }: { all: Snapshot[] }): string[] =>
  all.map(textOf).filter((text, at, texts) => text && text !== texts[at - 1]);

/** The room has the rows a1, b2 and c3. */
async function start() {
  const world = await startBoard(app);
  const serverRoom = () => world.servers[0]!.server!.room(name);
  const page = new ClientPage(world, 'ann');
  let connection: Connection;
  let held: (() => void)[] | undefined;
  page.onConnection = (it) => {
    const startIt = it.start.bind(it);
    connection = it;
    it.start = (handler) =>
      startIt({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes(bytes) {
          const copy = Uint8Array.from(bytes);
          if (held) held.push(() => handler.onBytes(copy, false));
          else handler.onBytes(copy, false);
        },
      });
  };
  const device = {
    world,
    page,
    room: page.front().room(name),
    set: (key: string, n: number | null) =>
      world.result(serverRoom().publish(jobs, { key, value: n === null ? null : { n } })),
    preload: (options: object) =>
      world.result(serverRoom().preload(jobs, { user: { id: 'ann' }, query: options })),
    /** Without options it opens all rows. */
    async open(options?: object) {
      const shown = options
        ? watched(query(device.room, jobs, options))
        : watched(device.room.rows(jobs));
      await world.wait(300);
      return shown;
    },
    async close(...all: { stop(): void }[]) {
      for (const it of all) it.stop();
      await world.wait(1500);
    },
    /** The storage takes no further change before the next crash. */
    freeze() {
      page.storageError = new Error('the disk is busy');
    },
    /** Each transaction of the storage waits so long before it begins, until the result is called. */
    slowDown(delayMs: number) {
      const { storage } = page;
      const { transact } = storage;
      storage.transact = (...args) => world.scheduler.sleep(delayMs).then(() => transact(...args));
      return () => void (storage.transact = transact);
    },
    async crash({ isReload = false, isOffline = true } = {}) {
      if (isReload) device.room.leave();
      page.crash();
      page.storageError = undefined;
      page.setOffline(isOffline);
      await page.lead();
      if (isReload) device.room = page.front().room(name);
    },
    /** What the server sends waits until the result is called, and then arrives piece by piece. */
    holdAnswers() {
      const waiting: (() => void)[] = (held = []);
      return async () => {
        for (const arrive of waiting) {
          arrive();
          await world.wait(10);
        }
        held = undefined;
      };
    },
    /** The messages that have this text wait until the result is called. */
    holdRequests(text: string) {
      const send = connection.send.bind(connection);
      const waiting: Uint8Array[] = [];
      connection.send = (chunks) => {
        const bytes = Buffer.concat(chunks);
        return bytes.includes(text) ? waiting.push(bytes) > 0 : send(chunks);
      };
      return () => {
        connection.send = send;
        send(waiting);
      };
    },
    deleteRoom: () => world.result(serverRoom().delete()),
    /** The connection does not send the messages that have this text. */
    dropRequests(text: string) {
      const send = connection.send.bind(connection);
      connection.send = (chunks) => Buffer.concat(chunks).includes(text) || send(chunks);
    },
  };
  for (const [at, key] of ['a', 'b', 'c'].entries()) await device.set(key, at + 1);
  await page.lead();
  return device;
}

describe('a tab whose storage has missed a change', () => {
  it.each([
    ['a query', first(9)],
    ['all rows', undefined],
  ])('leaves the earlier versions out of %s', async (_, options) => {
    const device = await start();
    const before = await device.open(options);
    device.freeze();
    await device.set('a', null);
    await device.set('b', 7);
    await device.close(before);
    await device.crash();
    const shown = await device.open(options);
    expect(renders(shown)).toEqual(['c3']);
    expect(shown()).toMatchObject(options ? { isComplete: false } : { completeAtMs: undefined });
    device.page.setOffline(false);
    await device.world.until(() => textOf(shown()).includes('b7'));
  });

  it('does not call a list complete that lacks a row which it has had', async () => {
    const device = await start();
    const before = await device.open(first(9));
    device.freeze();
    await device.set('d', 4);
    await device.close(before);
    await device.crash();
    expect((await device.open(first(9)))()).toMatchObject({ isComplete: false });
  });

  it('does not return to the rows from before a restore', async () => {
    const device = await start();
    const restore = await backUp(device.world);
    for (const n of [4, 5, 6]) await device.set('c', n);
    const shown = await device.open(first(9));
    await device.world.until(() => textOf(shown()) === 'a1,b2,c6');
    device.page.setOffline(true);
    await restore();
    device.freeze();
    device.page.setOffline(false);
    await device.world.until(() => textOf(shown()) === 'a1,b2,c3');
    await device.crash();
    await device.world.wait(300);
    expect(renders(shown)).toEqual(['a1,b2,c6', 'a1,b2,c3']);
  });
});

it('does not bring back a deleted row after the window that has lacked it has moved on', async () => {
  const device = await start();
  await device.close(await device.open({ key: 'b' }));
  await device.open(first(1));
  await device.set('b', null);
  await device.set('a', null);
  await device.world.wait(100);
  await device.set('d', 0);
  await device.world.wait(100);
  device.page.setOffline(true);
  expect(renders(await device.open({ key: 'b' }))).toEqual([]);
});

it('does not bring back a deleted row that it had stored before a restore', async () => {
  const device = await start();
  const restore = await backUp(device.world);
  for (const n of [4, 5, 6, 7]) await device.set('c', n);
  const before = await device.open(first(9));
  device.page.setOffline(true);
  await restore();
  device.page.setOffline(false);
  await device.world.until(() => textOf(before()) === 'a1,b2,c3');
  await device.close(before);
  await device.set('b', null);
  // The server answers before the search has found the row, which the tab would report as outdated.
  device.slowDown(20);
  await device.close(await device.open(first(8)));
  await device.crash({ isReload: true });
  expect(renders(await device.open(first(7)))).toEqual(['a1,c3']);
});

it('keeps a new row when its stored answer is emptied that has had the same key before a deletion', async () => {
  const device = await start();
  await device.close(await device.open(first(9)));
  await device.open(first(1));
  const send = device.holdRequests(',9,');
  const shown = await device.open(first(9));
  await device.deleteRoom();
  await device.set('a', 5);
  await device.world.until(() => textOf(shown()) === 'a5');
  await device.set('d', 4);
  await device.world.until(() => textOf(shown()) === 'd4,a5');
  shown.all.length = 0;
  send();
  await device.world.until(() => (shown() as { isComplete?: boolean }).isComplete === true);
  expect(new Set(shown.all.map(textOf))).toEqual(new Set(['d4,a5']));
});

it('does not predict an accepted write that a later one has replaced', async () => {
  const device = await start();
  const before = await device.open(first(9));
  await device.world.result(device.room.publish(jobs, { key: 'b', value: { n: 4 } }));
  await device.world.wait(100);
  await device.set('b', 5);
  await device.close(before);
  await device.crash({ isReload: true });
  device.slowDown(5);
  expect(renders(await device.open(first(9)))).toEqual(['a1,c3,b5']);
  expect(renders(await device.open()).join()).not.toContain('b4');
});

describe.each([
  ['a query', first(9)],
  ['all rows', undefined],
])('after the outbox has forgotten a write whose row was deleted, %s', (_, options) => {
  it.each(['write', 'call'])('must not show the row from before that %s', async (kind) => {
    const device = await start();
    const { page, room, world } = device;
    const before = await device.open(options);
    const deliver = device.holdAnswers();
    await world.result(
      kind === 'call' ? room.mutate(add, 'b') : room.publish(jobs, { key: 'b', value: { n: 12 } }),
    );
    await world.until(() => textOf(before()).includes('b12'));
    await device.close(before);
    // The rows under a query stay in use for longer than the query.
    await world.wait(3000);
    await deliver();
    await device.set('b', null);
    // The outbox asks for deleted rows after a deletion of its own.
    await world.result(room.publish(jobs, { key: 'z', value: null }));
    await world.wait(8000);
    page.setOffline(true);
    expect(renders(await device.open(options))).toEqual(['a1,c3']);
  });
});

it('shows a call as pending until it knows that the server has refused it', async () => {
  const device = await start();
  const { page, world } = device;
  await device.close(await device.open({ key: 'b' }));
  await device.open({ key: 'c' });
  await device.set('b', null);
  device.dropRequests('3b ');
  const store = query(device.room, jobs, { key: 'b' });
  const confirmed: string[] = [];
  store.subscribe(() => store.isPending('b') || confirmed.push(textOf(store.getSnapshot())));
  await world.until(() => textOf(store.getSnapshot()) === 'b2');
  await world.result(Promise.all([device.room.mutate(add, 'b'), device.room.mutate(add, 'c')]));
  // The outbox tells an outcome only when it has stored that.
  device.freeze();
  await world.wait(300);
  expect([textOf(store.getSnapshot()), store.isPending('b')]).toEqual(['b12', true]);
  page.storageError = undefined;
  await world.until(() => !store.isPending('b'));
  expect([...confirmed, textOf(store.getSnapshot())]).not.toContain('b12');
});

it('does not go back behind a call that a closed list has predicted, while its outcome is on the way', async () => {
  const device = await start();
  const { page, world } = device;
  watched(query(page.front().room(name), jobs, { key: 'c' }));
  const before = await device.open(first(9));
  const deliver = device.holdAnswers();
  await world.result(device.room.mutate(add, 'b'));
  await world.until(() => textOf(before()).includes('b12'));
  await device.close(before);
  await world.wait(3000);
  // The outbox tells an outcome only when it has stored that.
  device.freeze();
  await deliver();
  page.setOffline(true);
  expect(renders(await device.open(first(9)))).toEqual(['a1,c3']);
});

describe('preloaded rows', () => {
  it.each([false, true])('are not followed by older stored ones (reload: %s)', async (isReload) => {
    const device = await start();
    await device.close(await device.open(first(9)));
    device.page.setOffline(true);
    await device.set('b', 7);
    const preloaded = await device.preload({ key: 'b' });
    const shown = watched(preloadedQuery(device.room, jobs, preloaded, { key: 'b' }));
    await device.close(shown);
    if (isReload) await device.crash({ isReload });
    expect(renders(await device.open(first(9)))).toEqual(['a1,c3']);
  });

  it('from after a restore keep a stored answer that lacks one of them from being complete', async () => {
    const device = await start();
    const restore = await backUp(device.world);
    await device.set('d', 8);
    await device.set('d', 9);
    await device.crash({ isReload: true, isOffline: false });
    await device.close(await device.open(first(1)));
    device.page.setOffline(true);
    await restore();
    await device.set('e', 0);
    for (const n of [5, 6, 7]) await device.set('f', n);
    const preloaded = await device.preload(first(1));
    const shown = watched(preloadedQuery(device.room, jobs, preloaded, first(1)));
    await device.world.wait(300);
    expect(textOf(shown())).toBe('e0');
    await device.close(shown);
    const again = await device.open(first(1));
    expect([textOf(again()), again()]).toMatchObject(['a1', { isComplete: false }]);
  });

  it('do not get ahead of the answers that are on their way', async () => {
    const device = await start();
    const { page, world } = device;
    await device.close(await device.open(first(9)));
    await device.open({ key: 'c' });
    const deliver = device.holdAnswers();
    const shown = await device.open(first(9));
    await device.set('b', 7);
    const preloaded = await device.preload({ key: 'b' });
    watched(preloadedQuery(device.room, jobs, preloaded, { key: 'b' }));
    await world.wait(100);
    await deliver();
    expect(renders(shown)).toEqual(['c3', 'a1,b2,c3', 'a1,c3,b7']);
    expect(page.errors).toEqual([]);
  });

  it.each([true, false])("wait for another tab's earlier answer (live: %s)", async (isLive) => {
    const device = await start();
    await device.open(isLive ? first(9) : { key: 'c' });
    const deliver = device.holdAnswers();
    await device.open(first(9));
    await device.set('b', 7);
    const preloaded = await device.preload(first(9));
    const store = preloadedQuery(device.page.front().room(name), jobs, preloaded, first(9));
    const shown = watched(store);
    await device.world.wait(100);
    expect(textOf(shown())).toBe('a1,c3,b7');
    await deliver();
    await device.set('b', 8);
    await device.world.until(() => textOf(shown()) === 'a1,c3,b8');
    expect(renders(shown).join()).not.toContain('b2');
  });

  it('from before a restore give way to an answer that is live for another tab', async () => {
    const device = await start();
    const restore = await backUp(device.world);
    await device.set('b', 7);
    const preloaded = await device.preload(first(9));
    device.page.setOffline(true);
    await restore();
    device.page.setOffline(false);
    const other = await device.open(first(9));
    await device.world.until(() => textOf(other()) === 'a1,b2,c3');
    const shown = watched(
      preloadedQuery(device.page.front().room(name), jobs, preloaded, first(9)),
    );
    await device.world.until(() => renders(shown).at(-1) === 'a1,b2,c3');
  });

  it('outdate a copy of all rows on a device that has no stored answer', async () => {
    const device = await start();
    await device.close(await device.open());
    device.page.setOffline(true);
    await device.set('b', 7);
    const preloaded = await device.preload({ key: 'b' });
    await device.close(watched(preloadedQuery(device.room, jobs, preloaded, { key: 'b' })));
    await device.crash({ isReload: true });
    expect(renders(await device.open(first(9)))).toEqual(['a1,c3']);
  });

  it('are not followed by a stored row that they lack', async () => {
    const device = await start();
    await device.close(await device.open(first(9)));
    device.page.setOffline(true);
    await device.set('b', null);
    const preloaded = await device.preload({ key: 'b' });
    const speedUp = device.slowDown(2000);
    await device.close(watched(preloadedQuery(device.room, jobs, preloaded, { key: 'b' })));
    speedUp();
    await device.world.wait(2000);
    expect(renders(await device.open(first(9)))).toEqual(['a1,c3']);
  });

  it('do not replace the later rows that the list has found on the device', async () => {
    const device = await start();
    const preloaded = await device.preload({ key: 'd' });
    await device.set('d', 4);
    await device.close(await device.open(first(9)));
    await device.crash({ isReload: true });
    await device.close(await device.open({ key: 'd' }));
    const store = preloadedQuery(device.room, jobs, preloaded, { key: 'd' });
    expect(store.getSnapshot().isComplete).toBe(false);
  });
});

it('fills a window from the storage when an offline write makes room in it', async () => {
  const device = await start();
  await device.close(await device.open({ key: 'c' }));
  const shown = await device.open(first(2));
  device.page.setOffline(true);
  await device.world.result(device.room.publish(jobs, { key: 'a', value: null }));
  await device.world.wait(300);
  expect(textOf(shown())).toBe('b2,c3');
});
