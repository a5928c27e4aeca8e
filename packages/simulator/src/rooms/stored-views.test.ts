/** Tests that a page which is online neither shows nor keeps the stored rows that a view has come to hide. */
import { childOf, defineApp, query, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { resumable } from '../testing/resumable.ts';
import { storedRecords } from '../testing/stored-rows.ts';
import { startBoard } from '../testing/test-board.ts';

interface Job {
  n: number;
  pay?: string;
  access?: 'none' | 'part';
}

const name = 'team/1';
const jobs = topic<Job>('jobs', { keep: 'latest', indexes: { n: ['n'] } });
const notes = table<{ n: number; job: string }>(jobs, 'notes', {
  indexes: { n: ['n'], job: ['job'] },
});
const below = (lt: number) => ({ index: 'n', where: { n: { lt } } });

async function start(of: typeof jobs | typeof notes = jobs, servers = 1) {
  const banned = new Set<string>();
  const app = defineApp({
    topics: { jobs, notes },
    authenticate: () => ({ id: 'ann' }),
    rooms: {
      'team/:id': {
        read: () => true,
        view: {
          jobs: (_, { key, value }) =>
            value.access === 'part' ? { except: ['pay'] } : !value.access && !banned.has(key),
          notes: childOf(jobs, 'job'),
        },
      },
    },
  });
  // Only a server without peers can sleep.
  const world = await startBoard(
    app,
    servers > 1 ? { servers, sharesPartitions: {} } : { sharesPartitions: false },
  );
  await world.until(() => world.servers.every(({ isReady }) => isReady));
  const server = world.servers[0]!.server!;
  const set = (key: string, value: Job | null) =>
    world.result(server.room(name).publish(jobs, { key, value }));
  for (const [n, key] of ['a', 'b'].entries()) {
    await set(key, { n, pay: `secret of ${key}` });
    const value = { n, job: key, text: `secret of ${key}` };
    await world.result(server.room(name).publish(notes, { key, value }));
  }
  const { accept } = server;
  Object.assign(server, {
    accept: (...[connection, ...rest]: Parameters<typeof accept>) =>
      accept(resumable(connection), ...rest),
  });
  const page = new ClientPage(world, 'ann');
  let isHeld = false;
  const held: (() => void)[] = [];
  page.onConnection = (connection) => {
    const send = connection.send.bind(connection);
    connection.send = (chunks) => (isHeld ? held.push(() => send(chunks)) > 0 : send(chunks));
  };
  await page.lead();
  const room = page.front().room(name);
  const stay = () => room.subscribe(() => {});
  const device = {
    world,
    page,
    set,
    stay,
    leave: stay(),
    async recheck(key: string) {
      banned.add(key);
      await world.result(server.recheck());
    },
    async store(options: object) {
      const shown = watched(query(room, of as typeof jobs, options));
      await world.until(() => shown().isComplete);
      shown.stop();
      await world.wait(3000);
    },
    /** Whose secrets a query shows before the server has heard of it. */
    async shownEarly(options: object) {
      await world.wait(50);
      isHeld = true;
      const shown = watched(query(room, of as typeof jobs, options));
      await world.wait(200);
      const early = secretsIn(JSON.stringify(shown.all));
      isHeld = false;
      for (const send of held.splice(0)) send();
      await world.until(() => shown().isComplete);
      shown.stop();
      return early;
    },
    async stored() {
      const records = await storedRecords(page.storage);
      return secretsIn(records.map(({ value }) => new TextDecoder().decode(value)).join());
    },
    checks: () => page.sent.filter(({ type }) => type === 'check').length,
  };
  await device.store(below(2));
  return device;
}

const secretsIn = (text: string): string =>
  [...new Set(text.match(/(?<=secret of )\w/g))].sort().join();

type Device = Awaited<ReturnType<typeof start>>;

describe.each<[string, typeof jobs | typeof notes, (device: Device) => Promise<unknown>]>([
  ['a write hides it', jobs, ({ set }) => set('a', { n: 0, access: 'none' })],
  ['a write hides a field', jobs, ({ set }) => set('a', { n: 0, pay: '', access: 'part' })],
  ['its parent is hidden', notes, ({ set }) => set('a', { n: 0, access: 'none' })],
  [
    'a second recheck hides it',
    jobs,
    async ({ world, recheck }) => {
      await recheck('z');
      await world.wait(3000);
      await recheck('a');
    },
  ],
])('the row of a closed query, when %s,', (_, of, hide) => {
  it.each([2, 3])('is not shown by a query for n < %i', async (lt) => {
    const device = await start(of);
    await hide(device);
    expect(await device.shownEarly(below(lt))).not.toContain('a');
  });

  it('leaves the storage', async () => {
    const device = await start(of);
    await hide(device);
    await device.world.wait(8000);
    expect(await device.stored()).toBe('b');
  });
});

it('shows stored rows at once, and tells the page nothing, while its user loses no row', async () => {
  const device = await start();
  const { world, page, set } = device;
  const received = page.received.length;
  await set('c', { n: 0, access: 'none' });
  await set('c', { n: 1, access: 'none' });
  await set('c', null);
  await set('b', { n: 1, pay: 'more' });
  await world.wait(1000);
  expect(page.received.slice(received)).toEqual([]);
  for (const lt of [2, 3]) expect(await device.shownEarly(below(lt))).toContain('a');
});

it('doubts the rows of a room that it has left, and checks them when it returns', async () => {
  const device = await start();
  await device.store(below(1));
  device.leave();
  await device.world.until(() => device.page.sent.some(({ type }) => type === 'leave'));
  await device.set('a', { n: 0, access: 'none' });
  device.stay();
  expect(await device.shownEarly(below(2))).not.toContain('a');
  await device.world.wait(8000);
  expect(await device.stored()).toBe('b');
});

it('checks its copies at most once in five seconds', async () => {
  const device = await start();
  const before = device.checks();
  for (let round = 0; round < 20; round++) {
    await device.set('c', round % 2 ? null : { n: 9 });
    await device.world.wait(500);
  }
  expect(device.checks() - before).toBeLessThanOrEqual(3);
});

it.each([0, 1])('hears of a hidden row through server %i of two', async (server) => {
  const device = await start(jobs, 2);
  device.page.server = server;
  device.page.setOffline(true);
  device.page.setOffline(false);
  await device.world.wait(5000);
  expect(await device.shownEarly(below(2))).toBe('a,b');
  await device.world.wait(3000);
  await device.set('a', { n: 0, access: 'none' });
  await device.world.wait(8000);
  expect(await device.stored()).toBe('b');
});

it.each([
  ['a row', jobs],
  ['a parent', notes],
])('hears of %s that is hidden after its server has slept, and of no other', async (_, of) => {
  const { world, page, set, stored } = await start(of);
  const { suspension } = world.servers[0]!.server!;
  const sleep = async () => {
    const pages = [...(await world.result(suspension.suspend()))];
    expect(pages).toHaveLength(1);
    const identify = async () => ({ user: { id: 'ann' }, expiresAtMs: undefined });
    suspension.resume(pages.map(([connection, saved]) => ({ connection, identify, saved })));
  };
  await sleep();
  await set('c', { n: 0, access: 'none' });
  await set('c', null);
  await world.wait(1000);
  expect(page.received).not.toContain('done');
  await sleep();
  await set('a', { n: 0, access: 'none' });
  await world.wait(8000);
  expect([await stored(), page.dialedAtMs.length]).toEqual(['b', 1]);
});
