/** Tests that a session asks the server about the preloaded rows of a query, and not about the earlier ones that it has. */
import { defineApp, preloadedQuery, query, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const name = 'team';
const jobs = topic<{ n: number }>('jobs', { keep: 'latest', indexes: { n: ['n'] } });
const OPTIONS = { index: 'n', limit: 9 };

interface Snapshot {
  readonly rows: readonly { readonly id: string; readonly value: { n: number } }[];
}

const textOf = ({ rows }: Snapshot): string => rows.map(({ id, value }) => id + value.n).join();

/** The room has the rows a1, b2 and c3. Under the view, only the role `office` sees c, and nobody sees any further row. */
async function start(hasView: boolean) {
  const user = { id: 'ann', role: 'office' };
  const isShown = (key: string): boolean =>
    key === 'a' || key === 'b' || (key === 'c' && user.role === 'office');
  const view = { jobs: (_: unknown, { key }: { key: string }) => isShown(key) };
  const app = defineApp({
    topics: { jobs },
    authenticate: () => ({ ...user }),
    rooms: { [name]: { read: () => true, ...(hasView && { view }) } },
    limits: { connection: { scannedRowsPerSecond: 10 } },
  });
  const world = await startBoard(app);
  const serverRoom = () => world.servers[0]!.server!.room(name);
  const page = new ClientPage(world, 'ann');
  let held: (() => void)[] | undefined;
  page.onConnection = (connection) => {
    const startIt = connection.start.bind(connection);
    connection.start = (handler) =>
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
    user,
    set: (key: string, n: number) =>
      world.result(serverRoom().publish(jobs, { key, value: { n } })),
    preload: () => world.result(serverRoom().preload(jobs, { user: { ...user }, query: OPTIONS })),
    async open(options: object = OPTIONS) {
      const shown = watched(query(page.front().room(name), jobs, options));
      await world.wait(300);
      return shown;
    },
    /** Opens a tab, and returns a function that gives its different renders. */
    async show(preloaded: Parameters<typeof preloadedQuery>[2]) {
      const shown = watched(preloadedQuery(page.front().room(name), jobs, preloaded, OPTIONS));
      shown.all.unshift(shown());
      await world.wait(300);
      return () => shown.all.map(textOf).filter((text, at, all) => text !== all[at - 1]);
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
  };
  for (const [at, key] of ['a', 'b', 'c'].entries()) await device.set(key, at + 1);
  await page.lead();
  return device;
}

it.each([false, true])(
  'an earlier answer that is on its way does not replace preloaded rows (view: %s)',
  async (hasView) => {
    const device = await start(hasView);
    await device.open({ key: 'a' });
    const deliver = device.holdAnswers();
    await device.open();
    await device.set('b', 7);
    const renders = await device.show(await device.preload());
    await deliver();
    await device.set('b', 8);
    await device.world.wait(300);
    expect(renders()).toEqual(['a1,c3,b7', 'a1,c3,b8']);
  },
);

describe('a page that reads its stored rows before it connects', () => {
  it.each([
    ['later', true],
    ['of the same offset', false],
  ])('keeps preloaded rows that are %s when a view hides a stored one', async (_, isLater) => {
    const device = await start(true);
    const { page, world } = device;
    // The server takes back a stored copy only if its answer is slow, as it is behind these hidden rows.
    for (let count = 0; count < 150; count++) await device.set(`hidden ${count}`, 0);
    const stored = await device.open();
    await world.until(() => stored().isComplete);
    stored.stop();
    await world.wait(1500);
    page.crash();
    page.setOffline(true);
    device.user.role = 'tech';
    if (isLater) await device.set('b', 7);
    await page.lead();
    const renders = await device.show(await device.preload());
    page.setOffline(false);
    await world.wait(30_000);
    await device.set('b', 8);
    await world.wait(1000);
    expect(renders()).toEqual([isLater ? 'a1,b7' : 'a1,b2', 'a1,b8']);
  });
});

it('preloaded rows from before a restore give way at once to an answer that is asked for later', async () => {
  const device = await start(false);
  const restore = await backUp(device.world);
  await device.set('b', 7);
  const preloaded = await device.preload();
  device.page.setOffline(true);
  await restore();
  device.page.setOffline(false);
  await device.open({ key: 'a' });
  await device.world.wait(3000);
  expect((await device.show(preloaded))().at(-1)).toBe('a1,b2,c3');
});
