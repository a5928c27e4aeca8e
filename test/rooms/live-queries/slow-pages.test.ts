/** Tests a page that is always slower than the writes, which come in groups. */
import type { Connection } from '@odradek/ports';
import { defineApp, mutation, query, table, topic } from '@odradek/rooms/strict';
import { ClientPage, SeededRandom, startBoard, watched } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';

const ROOM = 'shop/1';
const KEYS = Array.from({ length: 48 }, (_, n) => `k${n}`);
const TICKS = 16;
/** With it, the rows of one tick are more than the server sends at once. */
const PAD = 'x'.repeat(16_000);

interface Item {
  readonly tick: number;
  readonly isHidden?: boolean;
  readonly pad?: string;
}
type Changes = readonly (readonly [key: string, item: Item | null])[];
type ShownRow = { readonly key: string | null; readonly value: Item };

/** The connection stops after each large message, until the result is called. */
function throttle(page: ClientPage): () => void {
  let current: Connection | undefined;
  page.onConnection = (connection) => {
    const start = connection.start.bind(connection);
    current = connection;
    connection.start = (handler) =>
      start({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes(bytes, ...rest) {
          if (bytes.length > PAD.length) connection.pause();
          handler.onBytes(bytes, ...rest);
        },
      });
  };
  return () => current?.resume();
}

/** Either the connection or the rate of scans is too slow. */
async function start(kind: 'plain' | 'table' | 'view', slow: 'connection' | 'rate') {
  const root = topic<Item>('items', { keep: 'latest' });
  const items = kind === 'table' ? table<Item>(root, 'parts') : root;
  const pad = slow === 'connection' ? PAD : '';
  const write = mutation('write', {
    topic: items,
    args: 'json',
    async run(tx, changes) {
      for (const [key, item] of changes as Changes)
        await (item ? tx.set(key, { ...item, pad }) : tx.delete(key));
    },
  });
  const world = await startBoard(
    defineApp({
      topics: { items },
      limits: { recordBytes: 900_000, user: slow === 'rate' ? { scannedRowsPerSecond: 4 } : {} },
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        'shop/:id': {
          read: () => true,
          mutations: [write],
          view: kind === 'view' ? { items: (_, { value }) => !value.isHidden } : {},
        },
      },
    }),
  );
  const server = world.servers[0]!.server!.room(ROOM);
  const page = new ClientPage(world, 'ann');
  const goOn = throttle(page);
  const random = new SeededRandom(1, 'changes');
  /** By tick, the ticks of the visible rows. */
  const states: Map<string, number>[] = [];
  const pause = async (): Promise<void> => {
    goOn();
    // A tab waits a second for the other answers before it shows one by itself.
    await world.wait(slow === 'rate' ? 7000 : 1100);
  };
  const change = async (): Promise<void> => {
    const tick = states.length;
    const changes: Changes = KEYS.filter(() => random.happens(0.8)).map((key) => [
      key,
      random.happens(0.15) ? null : { tick, isHidden: kind === 'view' && random.happens(0.15) },
    ]);
    const state = new Map(states.at(-1));
    for (const [key, item] of changes)
      if (item && !item.isHidden) state.set(key, tick);
      else state.delete(key);
    states.push(state);
    await world.result(server.mutate(write, changes));
  };
  /** The tick at which the room has had exactly these rows among `keys`, or -1. */
  const tickOf = (rows: readonly ShownRow[], keys = KEYS): number => {
    const shown = new Map(rows.map(({ key, value }) => [key, value.tick]));
    return states.findLastIndex((state) => keys.every((key) => state.get(key) === shown.get(key)));
  };
  /** Each function returns the ticks that one store has shown. */
  const expectProgress = async (isLive: boolean, ...stores: (() => number[])[]): Promise<void> => {
    const catchUp = async (): Promise<void> => {
      const lasts = (): unknown[] => stores.map((shown) => shown().at(-1));
      for (let n = 0; n < 50 && lasts().some((it) => it !== states.length - 1); n++) await pause();
      expect(lasts()).toEqual(stores.map(() => states.length - 1));
    };
    await change();
    await page.lead();
    if (isLive) await catchUp();
    while (states.length <= TICKS) {
      await change();
      await pause();
    }
    for (const shown of stores) {
      expect(shown().at(-1)).toBeGreaterThan(TICKS / 3);
      expect(shown().at(-1)).toBeLessThan(TICKS);
    }
    await catchUp();
    for (const shown of stores) {
      expect(shown()).not.toContain(-1);
      expect(shown()).toEqual(shown().sort((one, other) => one - other));
    }
    // A page cancels its request if a digest is wrong.
    expect([page.errors, page.sent.filter(({ type }) => type === 'cancel')]).toEqual([[], []]);
  };
  const room = page.front().room(ROOM);
  return { world, page, room, items, change, pause, tickOf, expectProgress };
}

it.each([
  ['plain', 'connection', true],
  ['plain', 'connection', false],
  ['table', 'rate', false],
  ['view', 'rate', false],
] as const)('all rows move on through past states (%s, slow %s, live: %s)', async (...options) => {
  const { room, items, tickOf, expectProgress } = await start(options[0], options[1]);
  const { all } = watched(room.rows(items));
  await expectProgress(options[2], () =>
    all.filter(({ isReady }) => isReady).map(({ rows }) => tickOf([...rows.values()])),
  );
});

it('a window moves on through past states', async () => {
  const { room, items, tickOf, expectProgress } = await start('view', 'connection');
  const { all } = watched(query(room, items, { limit: KEYS.length }));
  await expectProgress(true, () =>
    all.filter(({ isReady }) => isReady).map(({ rows }) => tickOf(rows)),
  );
});

it('an answer that falls behind under rechecks is not complete', async () => {
  const { world, page, room, items, change, pause, tickOf } = await start('view', 'connection');
  const shown = watched(query(room, items, { limit: KEYS.length }));
  const catchUp = async (tick: number): Promise<void> => {
    for (let n = 0; n < 50 && tickOf(shown().rows) < tick; n++) await pause();
    await pause();
    expect([tickOf(shown().rows), shown().isComplete]).toEqual([tick, true]);
  };
  await change();
  await page.lead();
  await catchUp(0);
  let ticks = 0;
  // The notice waits behind the rows that are already on their way.
  for (; shown().isComplete && ticks < 2 * TICKS; ticks++) {
    await change();
    await world.result(world.servers[0]!.server!.recheck());
    await pause();
  }
  expect(tickOf(shown().rows)).toBeLessThan(ticks);
  expect(shown().isComplete).toBe(false);
  await catchUp(ticks);
});

it('windows that catch up in turns do not wait for each other', async () => {
  const { room, items, tickOf, expectProgress } = await start('table', 'connection');
  const stores = [0, 16, 32].map((from) => {
    const keys = KEYS.slice(from, from + 16);
    const { all } = watched(query(room, items, { key: { in: keys } }));
    return () => all.filter(({ isReady }) => isReady).map(({ rows }) => tickOf(rows, keys));
  });
  await expectProgress(true, ...stores);
});
