/** Tests how a page orders preloaded records and its own after a restore, a deletion or a change of a view, also with wrong clocks. */
import type { Store } from '@odradek/rooms/client';
import { defineApp, preloadedQuery, preloadedRows, preloadedTimeline } from '@odradek/rooms/strict';
import { query, table, topic, type Preloaded, type Room } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { backUp, whileStopped } from '../testing/backups.ts';
import { ClientPage, hideFields, watched } from '../testing/client-page.ts';
import { storedRecords } from '../testing/stored-rows.ts';
import { startBoard } from '../testing/test-board.ts';

interface Job {
  text: string;
  price?: number;
}
interface Shown {
  readonly isComplete?: boolean;
  readonly completeAtMs?: number;
  readonly rows?: { values(): Iterable<{ value: Job }> };
  readonly messages?: readonly { value: Job }[];
}
type Open = (room: Room, preloaded?: Preloaded) => Store<Shown>;

const DAY_MS = 86_400_000;
/** Times are compared by their seconds. */
const LATER_MS = 1000;
const name = 'team';
const plain = topic<Job>('plain', { keep: 'latest' });
const viewed = topic<Job>('viewed', { keep: 'latest' });
const parts = table<Job>(viewed, 'parts', {}) as never as typeof plain;
const events = topic<Job>('events', { keep: 'forever' });

const textOf = ({ rows, messages }: Shown): string =>
  Array.from(messages ?? rows!.values(), ({ value }) => value.text + (value.price ? '$' : ''))
    .sort()
    .join();

const asQuery = (of: typeof plain): [typeof plain, object, Open] => [
  of,
  { query: { limit: 9 } },
  (room, it) => (it ? preloadedQuery(room, of, it, { limit: 9 }) : query(room, of, { limit: 9 })),
];
const asRows = (of: typeof plain): [typeof plain, object, Open] => [
  of,
  {},
  (room, it) => (it ? preloadedRows(room, of, it) : room.rows(of)),
];
const KINDS: Record<string, [typeof plain, object, Open]> = {
  'a query': asQuery(plain),
  'a query under a view': asQuery(viewed),
  rows: asRows(plain),
  'rows under a view': asRows(viewed),
  'the rows of a table': asRows(parts),
  'a timeline': [
    events as never,
    {},
    (room, it) => (it ? preloadedTimeline(room, events, it) : room.timeline(events)),
  ],
};

async function start(kind: string, clockAheadMs: number) {
  const [of, options, open] = KINDS[kind]!;
  const rights = { hides: undefined as string | undefined };
  const view = (_: unknown, { key }: { key: string }) =>
    rights.hides === 'field' ? { except: ['price'] } : rights.hides !== 'row' || key !== 'b';
  const app = defineApp({
    topics: { plain, viewed, parts, events },
    authenticate: () => ({ id: 'ann' }),
    rooms: {
      [name]: {
        read: () => true,
        write: { plain: () => true, viewed: () => true, events: () => true },
        view: { viewed: view, parts: view } as never,
      },
    },
  });
  const world = await startBoard(app);
  const server = () => world.servers[0]!.server!.room(name);
  const page = new ClientPage(world, 'ann');
  page.clockAheadMs = clockAheadMs;
  await page.lead();
  let room = page.front().room(name);
  async function show(preloaded?: Preloaded) {
    const shown = watched(open(room, preloaded));
    shown.all.unshift(shown());
    await world.wait(1000);
    return shown;
  }
  return {
    world,
    page,
    rights,
    show,
    room: () => room,
    preload: () => world.result(server().preload(of, { user: { id: 'ann' }, ...options })),
    async write(era: string, keys: string, rest?: object) {
      for (const key of keys)
        await world.result(server().publish(of, { key, value: { text: era + key, ...rest } }));
    },
    async remove(key: string) {
      if (of !== (events as never)) return world.result(server().publish(of, { key, value: null }));
      const all = await world.result(server().read(events));
      return world.result(server().remove(events, all.at(-1)!));
    },
    setServerClock(aheadMs: number) {
      for (const { time } of world.servers) time.wallOffsetMs = aheadMs;
    },
    async store() {
      (await show()).stop();
      await world.wait(1500);
    },
    async reload(isOffline: boolean) {
      page.crash();
      page.setOffline(isOffline);
      await page.lead();
      room = page.front().room(name);
    },
  };
}

describe.each(['a query', 'a query under a view', 'rows', 'rows under a view', 'a timeline'])(
  '%s',
  (kind) => {
    /** The device has three writes that the restore loses. */
    async function restored(state: string, newKeys: string) {
      const device = await start(kind, DAY_MS);
      await device.write('', 'ab');
      const restore = await backUp(device.world);
      await device.write('lost ', 'acd');
      await device.reload(false);
      await (state === 'open' ? device.show() : device.store());
      device.page.setOffline(true);
      await device.world.wait(LATER_MS);
      await restore();
      await device.write('new ', newKeys);
      const preloaded = await device.preload();
      if (state.startsWith('reloaded')) await device.reload(state === 'reloaded');
      return { ...device, preloaded };
    }

    it.each([
      ['reloaded', 'e', 'a,b,new e'],
      ['reloaded online', 'efg', 'a,b,new e,new f,new g'],
      ['closed', 'e', 'a,b,new e'],
      ['open', 'efg', 'a,b,new e,new f,new g'],
    ])('stays as preloaded after a restore (%s, new: %s)', async (state, newKeys, right) => {
      const { world, page, show, write, preloaded } = await restored(state, newKeys);
      const shown = await show(preloaded);
      page.setOffline(false);
      await world.wait(10_000);
      expect(new Set(shown.all.map(textOf))).toEqual(new Set([right]));
      await write('new ', 'h');
      await world.wait(500);
      expect(textOf(shown())).toBe(`${right},new h`);
    });

    it.each(['reloaded', 'open'])(
      'has pending writes on top of what was preloaded after a restore (%s)',
      async (state) => {
        const { world, room, show, preloaded } = await restored(state, 'e');
        const shown = await show(preloaded);
        void room().publish(KINDS[kind]![0], { key: 'p', value: { text: 'pending' } });
        await world.wait(1000);
        expect(textOf(shown())).toBe('a,b,new e,pending');
        expect(shown.all.map(textOf).join()).not.toContain('lost');
      },
    );

    it('keeps what was preloaded after a restore through a crash of the leading tab', async () => {
      const { world, page, room, show, preloaded } = await restored('open', 'e');
      const shown = await show(preloaded);
      void room().publish(KINDS[kind]![0], { key: 'p', value: { text: 'pending' } });
      await world.wait(1000);
      page.crash();
      await page.lead();
      await world.wait(1000);
      expect(textOf(shown())).toBe('a,b,new e,pending');
      page.setOffline(false);
      await world.wait(10_000);
      expect(textOf(shown())).toBe('a,b,new e,pending');
      expect(shown.all.map(textOf).join()).not.toContain('lost');
    });

    if (kind !== 'rows' && kind !== 'a timeline')
      it.each(['closed', 'open'])(
        'does not bring the lost rows back at a reload (%s)',
        async (state) => {
          const { show, reload, preloaded } = await restored(state, 'e');
          await show(preloaded);
          await reload(true);
          expect((await show()).all.map(textOf).join()).not.toContain('lost');
        },
      );

    if (kind.startsWith('a query'))
      it('does not bring the lost rows back at a reload, if only two preloaded answers prove the restore', async () => {
        const { world, page, write, store, preload, show, reload } = await start(kind, 0);
        await write('', 'ab');
        const restore = await backUp(world);
        await write('lost ', 'c');
        await reload(false);
        await store();
        page.setOffline(true);
        await write('lost ', 'defg');
        (await show(await preload())).stop();
        await world.wait(1500);
        await restore();
        await write('new ', 'hi');
        expect(textOf((await show(await preload()))())).toBe('a,b,new h,new i');
        await reload(true);
        expect((await show()).all.map(textOf).join()).not.toContain('lost');
      });

    it('keeps what followed a deletion, if the leading tab crashes before it has stored that', async () => {
      const { world, page, write, show } = await start(kind, 0);
      await write('', 'ab');
      const shown = await show();
      const { transact } = page.storage;
      page.storage.transact = () => new Promise(() => {});
      await world.result(world.servers[0]!.server!.room(name).delete());
      await write('new ', 'c');
      await world.until(() => textOf(shown()) === 'new c');
      page.crash();
      page.storage.transact = transact;
      shown.all.length = 0;
      await page.lead();
      await write('new ', 'd');
      await world.until(() => textOf(shown()) === 'new c,new d');
      expect(shown.all.map(textOf).filter((it) => !it.startsWith('new c'))).toEqual([]);
    });

    it('stays as preloaded while it connects, if nothing was written since a restore', async () => {
      const { world, show, preloaded } = await restored('reloaded online', '');
      const shown = await show(preloaded);
      await world.wait(10_000);
      expect(new Set(shown.all.map(textOf))).toEqual(new Set(['a,b']));
    });

    it('ignores what was preloaded before a restore, if the tab has had a state from after it', async () => {
      const { world, page, write, preload, show } = await start(kind, DAY_MS);
      await write('', 'ab');
      const restore = await backUp(world);
      await write('lost ', 'acd');
      const cached = await preload();
      await restore();
      await world.wait(LATER_MS);
      await write('new ', 'e');
      await world.wait(10_000);
      (await show()).stop();
      await world.wait(1500);
      page.setOffline(true);
      const shown = await show(cached);
      expect(shown.all.map(textOf).join()).not.toContain('lost');
      expect(textOf(shown())).toBe('a,b,new e');
    });

    it('does not bring back the row whose deletion was the last change before it was preloaded', async () => {
      const { world, write, store, preload, reload, show, remove, page } = await start(kind, 0);
      await write('', 'ab');
      await store();
      page.setOffline(true);
      await remove('b');
      const preloaded = await preload();
      await reload(true);
      const shown = await show(preloaded);
      await world.wait(1000);
      expect(new Set(shown.all.map(textOf))).toEqual(new Set(['a']));
    });

    it.each([0, -DAY_MS])(
      'stays empty if it was preloaded after the deletion of its room (clock: %s)',
      async (aheadMs) => {
        const { world, page, write, store, preload, reload, show } = await start(kind, DAY_MS);
        await write('', 'ab');
        await store();
        page.setOffline(true);
        await world.result(world.servers[0]!.server!.room(name).delete());
        await world.wait(LATER_MS);
        const preloaded = await preload();
        await reload(true);
        const shown = await show({ ...preloaded, atMs: preloaded.atMs! + aheadMs });
        page.setOffline(false);
        await world.wait(10_000);
        expect(new Set(shown.all.map(textOf))).toEqual(new Set(['']));
        await write('new ', 'c');
        await world.wait(500);
        expect(textOf(shown())).toBe('new c');
      },
    );

    /** The preloaded records are earlier than the device's, but their server's clock was a minute ahead. */
    async function misdated({ isOpen = false, restarts = false } = {}) {
      const device = await start(kind, 0);
      const { world } = device;
      const open = isOpen ? await device.show() : undefined;
      device.setServerClock(60_000);
      await device.write('', 'a');
      const preloaded = await device.preload();
      device.setServerClock(0);
      await device.write('', 'b');
      if (restarts) {
        // The store has then saved its checkpoint.
        await world.wait(10_000);
        await whileStopped(world, async () => {});
        await device.reload(false);
      }
      await world.wait(1000);
      open?.stop();
      await device.store();
      return { ...device, preloaded };
    }

    it.each([{ isOpen: true }, { restarts: true }])(
      'takes no wrong clock for a restore (%o)',
      async (how) => {
        const { reload, show, preloaded } = await misdated(how);
        await reload(true);
        expect(textOf((await show(preloaded))())).toBe('a,b');
      },
    );

    it.each([false, true])('loses nothing to a wrong clock (writes: %s)', async (writes) => {
      const { world, page, room, show, reload, preloaded } = await misdated();
      await reload(true);
      const stored = await storedRecords(page.storage);
      const shown = await show(preloaded);
      if (writes) void room().publish(KINDS[kind]![0], { key: 'p', value: { text: 'p' } });
      await world.wait(3000);
      expect(textOf(shown())).toBe(writes ? 'a,b,p' : 'a,b');
      expect(await storedRecords(page.storage)).toEqual(stored);
      await reload(true);
      expect(textOf((await show())())).toBe(writes ? 'a,b,p' : 'a,b');
    });

    it('does not go back to what a server with a wrong clock has preloaded', async () => {
      const { show, preloaded } = await misdated();
      expect((await show(preloaded)).all.map(textOf)).not.toContain('a');
    });

    it('leaves the other stores alone if a clock is wrong, and follows the server', async () => {
      const { world, page, room, show, reload, preloaded } = await misdated();
      await reload(true);
      const [of, , open] = KINDS[kind]!;
      const others = [watched(open(page.front().room(name)))];
      if (kind !== 'a timeline') others.push(watched(query(room(), of, { limit: 8 }) as never));
      await world.wait(1000);
      const shown = await show(preloaded);
      expect(others.map((it) => textOf(it()))).toEqual(others.map(() => 'a,b'));
      void room().publish(of, { key: 'p', value: { text: 'p' } });
      await world.wait(1000);
      for (const it of [shown, ...others]) expect(textOf(it())).toBe('a,b,p');
      page.setOffline(false);
      await world.wait(10_000);
      for (const it of [shown, ...others]) expect(textOf(it())).toBe('a,b,p');
    });

    it.each([true, false])('of a cached page gives way (reloaded: %s)', async (isReloaded) => {
      const device = await start(kind, -DAY_MS);
      await device.write('', 'a');
      await device.store();
      await device.world.wait(LATER_MS);
      const preloaded = await device.preload();
      await device.write('', 'b');
      await device.store();
      if (isReloaded) await device.reload(true);
      else device.page.setOffline(true);
      expect(textOf((await device.show(preloaded))())).toBe('a,b');
    });
  },
);

describe.each(['a query under a view', 'rows under a view', 'the rows of a table'])(
  '%s',
  (kind) => {
    const cases = ['row', 'field'].flatMap((hides) =>
      [DAY_MS, -DAY_MS].flatMap((aheadMs) =>
        ['stored', 'preloaded'].flatMap((later) =>
          [true, false].map((isReloaded) => ({ hides, aheadMs, later, isReloaded })),
        ),
      ),
    );

    it.each(cases)(
      'lacks the $hides that the later, $later state hides (clock ahead: $aheadMs ms, reloaded: $isReloaded)',
      async ({ hides, aheadMs, later, isReloaded }) => {
        const device = await start(kind, aheadMs);
        await device.write('', 'ab', { price: 5 });
        let preloaded = await device.preload();
        if (later === 'preloaded') await device.store();
        device.page.setOffline(true);
        device.rights.hides = hides;
        await device.world.wait(300);
        if (later === 'preloaded') preloaded = await device.preload();
        else {
          await device.reload(false);
          await device.store();
        }
        if (isReloaded) await device.reload(true);
        else device.page.setOffline(true);
        const lists = [await device.show(preloaded), await device.show()];
        for (const list of lists) expect(textOf(list())).toBe(hides === 'row' ? 'a$' : 'a,b');
      },
    );
  },
);

it.each([false, true])(
  'leaves out a lost version of a preloaded row, after the restored log has passed the device (reloaded: %s)',
  async (isReloaded) => {
    const { world, page, room, write, store, preload, show, reload } = await start('a query', 0);
    await write('', 'ab');
    const restore = await backUp(world);
    await write('lost ', 'a');
    await world.wait(10_000);
    const other = (): Store<Shown> => query(room(), plain, { key: 'a' });
    const stored = watched(other());
    await store();
    expect(textOf(stored())).toBe('lost a');
    stored.stop();
    page.setOffline(true);
    await restore();
    await write('new ', 'efg');
    (await show(await preload())).stop();
    await world.wait(2000);
    if (isReloaded) await reload(true);
    const shown = watched(other());
    await world.wait(1000);
    expect([...shown.all, shown()].map(textOf)).not.toContain('lost a');
  },
);

it('keeps the rows that a server without a time has sent after a page was cached', async () => {
  const device = await start('a query', -DAY_MS);
  device.page.onConnection = (connection) => hideFields(connection, ['nowMs']);
  await device.reload(false);
  await device.write('', 'a');
  const preloaded = await device.preload();
  await device.write('', 'b');
  await device.store();
  await device.reload(true);
  expect(textOf((await device.show(preloaded))())).toBe('a,b');
});
