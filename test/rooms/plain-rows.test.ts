/** Tests that `room.rows` does not go back, also in a page that has not loaded the code of queries. */
import { defineApp, preloadedRows, topic } from '@odradek/rooms/strict';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { checkAndFloorRows } from '../../packages/rooms/src/client/front/queries/floored-rows.ts';
import { floorsOf } from '../../packages/rooms/src/client/front/queries/floors.ts';
import { withRowsCheck } from '../../packages/rooms/src/client/front/rows.ts';
import { backUp } from '../../packages/simulator/src/testing/backups.ts';
import { ClientPage, watched } from '../../packages/simulator/src/testing/client-page.ts';
import { startBoard } from '../../packages/simulator/src/testing/test-board.ts';

const name = 'team';
const jobs = topic<number>('jobs', { keep: 'latest' });

interface Snapshot {
  readonly rows: ReadonlyMap<string, { readonly value: number }>;
}

const textOf = ({ rows }: Snapshot): string =>
  Array.from(rows, ([key, { value }]) => key + value)
    .sort()
    .join();

/** The different renders that have rows. */
const renders = ({ all }: { all: Snapshot[] }): string[] =>
  all.map(textOf).filter((text, at, texts) => text && text !== texts[at - 1]);

/** The room has the rows a1 and b2. With `hidden`, a view hides the rows that have those keys. */
async function start(hidden?: Set<string>) {
  const app = defineApp({
    topics: { jobs },
    authenticate: () => ({ id: 'ann' }),
    rooms: {
      [name]: {
        read: () => true,
        write: { jobs: () => true },
        view: hidden ? { jobs: (_, { key }) => !hidden.has(key) } : {},
      },
    },
  });
  const world = await startBoard(app);
  const server = () => world.servers[0]!.server!;
  const page = new ClientPage(world, 'ann');
  const room = page.front().room(name);
  const device = {
    world,
    server,
    page,
    room,
    async set(key: string, value: number) {
      await world.result(server().room(name).publish(jobs, { key, value }));
      await world.wait(100);
    },
    async open() {
      const shown = watched(room.rows(jobs));
      await world.wait(300);
      return shown;
    },
    async close(shown: { stop(): void }) {
      shown.stop();
      await world.wait(1500);
    },
    /** The storage takes no further change before the next crash. */
    freeze() {
      page.storageError = new Error('the disk is busy');
    },
    async crash() {
      page.crash();
      page.storageError = undefined;
      page.setOffline(true);
      await page.lead();
      await world.wait(300);
    },
  };
  await device.set('a', 1);
  await device.set('b', 2);
  await page.lead();
  return device;
}

type Device = Awaited<ReturnType<typeof start>>;

afterEach(() => withRowsCheck(checkAndFloorRows, floorsOf, undefined));

describe('without the code of queries', () => {
  const hidden = new Set<string>();
  beforeEach(() => {
    hidden.clear();
    withRowsCheck(undefined as never, undefined as never, undefined);
  });

  it('does not show the row from before a write that the outbox has forgotten', async () => {
    const device = await start();
    const { page, room, server, world } = device;
    const before = await device.open();
    // The write waits for the storage until the rows are closed.
    const { transact } = page.storage;
    page.storage.transact = (...args) => world.scheduler.sleep(2000).then(() => transact(...args));
    const stored = room.publish(jobs, { key: 'b', value: 4 });
    await world.until(() => textOf(before()) === 'a1,b4');
    await device.close(before);
    page.storage.transact = transact;
    await world.result(stored.then((write) => write.settled()));
    await world.result(server().room(name).publish(jobs, { key: 'b', value: null }));
    // The outbox asks for deleted rows after a deletion of its own.
    await world.result(room.publish(jobs, { key: 'z', value: null }));
    await world.wait(8000);
    page.setOffline(true);
    const shown = await device.open();
    expect(renders(shown)).toEqual([]);
    page.setOffline(false);
    await world.until(() => textOf(shown()) === 'a1');
  });

  const CHANGES: Record<string, (device: Device) => Promise<unknown>> = {
    'a write': (device) => device.set('b', 7),
    'a deletion of the room': ({ world, server }) => world.result(server().room(name).delete()),
    'a recheck': ({ world, server }) => {
      hidden.add('b');
      return world.result(server().recheck({ user: 'ann' }));
    },
  };

  describe.each(Object.entries(CHANGES))('after %s', (_, change) => {
    it.each(['open', 'reopened'])(
      '%s rows do not show a copy that has missed it',
      async (state) => {
        const device = await start(hidden);
        let shown = await device.open();
        device.freeze();
        await change(device);
        await device.world.until(() => !textOf(shown()).includes('b2'));
        await device.world.wait(300);
        const present = textOf(shown());
        shown.all.length = 0;
        if (state === 'reopened') await device.close(shown);
        await device.crash();
        if (state === 'reopened') shown = await device.open();
        expect(shown().isReady).toBe(true);
        expect(renders(shown).join()).not.toContain('b2');
        device.page.setOffline(false);
        await device.world.until(() => textOf(shown()) === present);
      },
    );

    it('reopened rows show a copy that has it', async () => {
      const device = await start(hidden);
      const before = await device.open();
      await change(device);
      await device.set('c', 3);
      await device.world.until(() => textOf(before()).includes('c3'));
      const present = textOf(before());
      await device.close(before);
      await device.crash();
      expect(renders(await device.open())).toEqual([present]);
    });
  });

  it.each([true, false])('a restore counts as later (stored: %s)', async (isStored) => {
    const device = await start();
    const restore = await backUp(device.world);
    for (const value of [4, 5, 6]) await device.set('b', value);
    const before = await device.open();
    device.page.setOffline(true);
    await restore();
    if (!isStored) device.freeze();
    device.page.setOffline(false);
    await device.world.until(() => textOf(before()) === 'a1,b2');
    await device.close(before);
    await device.crash();
    expect(renders(await device.open())).toEqual(isStored ? ['a1,b2'] : []);
  });

  it('older stored rows do not follow preloaded ones', async () => {
    const device = await start();
    await device.close(await device.open());
    device.page.setOffline(true);
    await device.set('b', 7);
    const reading = device
      .server()
      .room(name)
      .preload(jobs, { user: { id: 'ann' } });
    await device.close(
      watched(preloadedRows(device.room, jobs, await device.world.result(reading))),
    );
    expect(renders(await device.open())).toEqual([]);
  });
});

describe.each([true, false])('with the code of queries: %s', (hasQueries) => {
  it('does not show the row that an accepted write has replaced when a restore strips it', async () => {
    if (!hasQueries) withRowsCheck(undefined as never, undefined as never, undefined);
    const device = await start();
    const { page, world } = device;
    const restore = await backUp(world);
    await device.set('a', 3);
    await device.close(await device.open());
    // The server accepts the write, but the copy does not get its record.
    page.onConnection = (connection) => {
      const send = connection.send.bind(connection);
      connection.send = (chunks) => Buffer.concat(chunks).includes('"follow"') || send(chunks);
    };
    page.setOffline(true);
    await world.wait(100);
    page.setOffline(false);
    await world.wait(300);
    const shown = await device.open();
    const write = await world.result(device.room.publish(jobs, { key: 'b', value: 4 }));
    await world.result(write.settled());
    page.setOffline(true);
    page.onConnection = () => {};
    await restore();
    page.setOffline(false);
    await world.until(() => textOf(shown()) === 'a1,b4');
    const all = renders(shown);
    expect(all.slice(all.indexOf('a3,b4'))).not.toContain('a3,b2');
  });
});
