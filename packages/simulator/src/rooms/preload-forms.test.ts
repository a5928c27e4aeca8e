/** Tests preloaded and stored rows that have the same versions, but other fields, because the user's role has changed between them. */
import type { Store } from '@odradek/rooms/client';
import { defineApp, preloadedQuery, preloadedRows } from '@odradek/rooms/strict';
import { query, table, topic, type Preloaded, type Room } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

interface Job {
  n: number;
  price?: number;
}
interface Shown {
  readonly isComplete?: boolean;
  readonly rows: { values(): Iterable<{ id: string; value: Job }> };
}
type Role = 'office' | 'tech';

const name = 'team';
const indexes = { n: ['n'] } as const;
const jobs = topic<Job>('jobs', { keep: 'latest', indexes });
const sites = topic<Job>('sites', { keep: 'latest', indexes });
const parts = table<Job>(sites, 'parts', { indexes }) as never as typeof jobs;
const first = (limit: number) => ({ index: 'n', limit });

/** A row with a price has a dollar sign. Only the office sees c. */
const SEEN = { office: 'a$ b$ c$', tech: 'a b' };
const textOf = ({ rows }: Shown): string =>
  Array.from(rows.values(), ({ id, value }) => id + (value.price ? '$' : ''))
    .sort()
    .join(' ');

async function start(of: typeof jobs, limit: number | undefined, role: Role, clockAheadMs = 0) {
  const view = (_: unknown, { key }: { key: string }) =>
    role === 'office' || (key !== 'c' && { except: ['price'] });
  const app = defineApp({
    topics: { jobs, sites, parts },
    authenticate: () => ({ id: 'ann', role }),
    rooms: { [name]: { read: () => true, view: { jobs: view, parts: view } as never } },
  });
  const world = await startBoard(app);
  const server = world.servers[0]!.server!.room(name);
  for (const [n, key] of ['a', 'b', 'c'].entries())
    await world.result(server.publish(of, { key, value: { n, price: 5 } }));
  const page = new ClientPage(world, 'ann');
  page.clockAheadMs = clockAheadMs;
  await page.lead();
  let room: Room = page.front().room(name);
  const options = limit ? { query: first(limit) } : {};
  async function open(store: Store<Shown>) {
    const shown = watched(store);
    shown.all.unshift(shown());
    await world.wait(1000);
    return shown;
  }
  const list = (size?: number) => open(size ? query(room, of, first(size)) : room.rows(of));
  return {
    world,
    page,
    list,
    preload: () => world.result(server.preload(of, { user: { id: 'ann', role }, ...options })),
    show: (it: Preloaded) =>
      open(limit ? preloadedQuery(room, of, it, first(limit)) : preloadedRows(room, of, it)),
    async store(size: number | undefined) {
      (await list(size)).stop();
      await world.wait(1500);
    },
    async reload(next: Role, isOffline: boolean) {
      page.crash();
      role = next;
      await world.wait(300);
      page.setOffline(isOffline);
      await page.lead();
      room = page.front().room(name);
    },
  };
}

describe.each([
  ['rows', jobs, undefined],
  ['the rows of a table', parts, undefined],
  ['a query', jobs, 9],
] as const)('%s', (_, of, limit) => {
  it.each([
    ['office', 'tech', true, 0],
    ['office', 'tech', true, 3_600_000],
    ['office', 'tech', false, 0],
    ['office', 'tech', false, 3_600_000],
    ['tech', 'office', true, 0],
  ] as const)(
    'stored as %s, preloaded as %s (offline: %s, clock ahead: %i ms)',
    async (before, after, isOffline, clockAheadMs) => {
      const device = await start(of, limit, before, clockAheadMs);
      await device.store(limit);
      await device.reload(after, isOffline);
      const shown = await device.show(await device.preload());
      const others = [await device.list(), await device.list(8)];
      for (const text of others.flatMap(({ all }) => all.map(textOf)))
        if (after === 'tech') expect(text).not.toMatch(/[$c]/);
      if (limit === undefined) expect(textOf(others[0]!())).toContain(SEEN[after].slice(0, 5));
      device.page.setOffline(false);
      await device.world.wait(5000);
      expect(new Set(shown.all.map(textOf))).toEqual(new Set([SEEN[after]]));
      for (const other of others) expect(textOf(other())).toBe(SEEN[after]);
    },
  );

  it('takes the prices out of the lists that are open, until the server grants them again', async () => {
    const device = await start(of, limit, 'office');
    await device.store(undefined);
    await device.reload('tech', true);
    const preloaded = await device.preload();
    await device.reload('office', true);
    const others = [await device.list(), await device.list(8)];
    const shown = await device.show(preloaded);
    for (const it of others) expect(textOf(it())).toBe(SEEN.tech);
    expect(others[1]!().isComplete).toBe(false);
    for (const isOffline of [false, true]) {
      device.page.setOffline(isOffline);
      await device.world.wait(5000);
      for (const it of [shown, ...others]) expect(textOf(it())).toBe(SEEN.office);
    }
  });

  it('a cached page gives way to a later query, although an earlier copy agrees with it', async () => {
    const device = await start(of, limit, 'office');
    await device.store(limit);
    const preloaded = await device.preload();
    await device.reload('tech', false);
    await device.store(8);
    await device.reload('tech', true);
    expect(textOf((await device.show(preloaded))())).not.toMatch(/[$c]/);
  });

  it.each([limit, 8])('a cached page gives way to later stored rows (limit: %s)', async (size) => {
    const device = await start(of, limit, 'office');
    const preloaded = await device.preload();
    await device.reload('tech', false);
    await device.store(size);
    await device.reload('tech', true);
    const shown = await device.show(preloaded);
    const other = await device.list(size);
    expect(textOf(other())).toBe(SEEN.tech);
    expect(textOf(shown())).toBe(SEEN.tech);
  });
});
