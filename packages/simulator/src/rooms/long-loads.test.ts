/** Two tabs with a slow storage load a large room while money moves in it, and everything fails now and then. */
import { seeds } from '@odradek/ports/testing';
import { mutation } from '@odradek/rooms';
import type { FrontRoom, Rows, RowsSnapshot } from '@odradek/rooms/client';
import { expect, it } from 'vitest';
import { SeededRandom } from '../seeded-random.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { boardApp, cards, notes, startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const SUM = 2_200;
const KEYS = 1_100;
const ROUNDS = 6;
const FULL = Object.assign(new Error('full'), { name: 'QuotaExceededError' });

/** Moves 1 from each of `count` accounts to the account `by` further on. An empty account has no row. */
const transfer = mutation('transfer', {
  topic: cards,
  args: 'json',
  async run(tx, args) {
    const [first, count, by] = args as [number, number, number];
    for (const at of numbers(count, first)) {
      const [from, to] = [`${at % KEYS}`, `${(at + by) % KEYS}`];
      const n = (await tx.get(from))?.n;
      if (n === undefined) continue;
      await (n > 1 ? tx.set(from, { n: n - 1 }) : tx.delete(from));
      await tx.set(to, { n: ((await tx.get(to))?.n ?? 0) + 1 });
    }
  },
});

type Account = { readonly key: string | null; readonly value: { readonly n: number } | null };
const textOf = (rows: Iterable<Account>): string =>
  Array.from(rows, ({ key, value }) => `${key}=${value!.n}`)
    .sort()
    .join();

/** One snapshot of the accounts. */
interface Shown {
  readonly sum: number;
  readonly isComplete: boolean;
  /** By key, without those that a pending write changes. */
  readonly offsets: ReadonlyMap<string, number>;
  /** It includes the keys whose rows a pending write deletes. */
  readonly pending: ReadonlySet<string>;
}

/** Adds each snapshot to `shown`, except the empty ones of a store that is still loading. */
function noteSnapshots(store: Rows<{ readonly n: number }>, shown: Shown[]): void {
  store.subscribe(() => {
    const { rows, completeAtMs } = store.getSnapshot();
    if (rows.size === 0 && completeAtMs === undefined) return;
    const settled = [...rows].filter(([, { isPending }]) => !isPending);
    shown.push({
      sum: [...rows.values()].reduce((sum, { value }) => sum + value.n, 0),
      isComplete: completeAtMs !== undefined,
      offsets: new Map(settled.map(([key, { offset }]) => [key, offset])),
      pending: new Set(numbers(KEYS).map(String).filter(store.isPending)),
    });
  });
}

/**
 * If a crash leaves the storage behind a tab, the tab omits the stored rows that it has seen change, and has no `completeAtMs`
 * (docs/reference/rooms-page.md#the-local-copy). What remains must be its last complete snapshot without the latest rows.
 */
function expectOnlyLatestRowsOmitted(part: Shown, whole: Shown | undefined): void {
  expect(whole, 'a complete snapshot in front of an incomplete one').toBeDefined();
  const lastOffset = Math.max(...part.offsets.values());
  const comparable = ({ offsets }: Shown): string[] =>
    [...offsets]
      .filter(([key]) => !part.pending.has(key) && !whole!.pending.has(key))
      .filter(([, offset]) => offset <= lastOffset)
      .map(([key, offset]) => `${key} at ${offset}`)
      .sort();
  expect(comparable(part)).toEqual(comparable(whole!));
}

/** With the last seed, the leading tab crashes while the storage lacks transfers that both tabs have shown. */
const SEEDS = [...new Set([...seeds(1), 292340436])];

it.each(SEEDS)('shows the right sum and each note once (seed %i)', async (seed) => {
  const random = new SeededRandom(seed, 'long loads');
  const world = await startBoard(boardApp([transfer]), { seed });
  const server = () => world.servers[0]!.server!.room(name);
  const fill = () =>
    numbers(KEYS).map((key) =>
      server().publish(cards, { key: `${key}`, value: { n: SUM / KEYS } }),
    );
  await world.result(Promise.all(fill()));
  const page = new ClientPage(world, 'ann', 'browser');
  const tabs = [page.front(), page.front()];
  const rooms = tabs.map((tab) => tab.room(name));
  const { clock } = (rooms[0] as FrontRoom).host;
  const pause = () => new Promise<void>((resolve) => clock.setTimeout(resolve, random.below(8)));
  const { transact } = page.storage;
  /** Each fault comes when its count has run down. */
  const left = { crash: -1, full: -1 };
  page.storage.transact = async (mode, work) => {
    const result = await transact(mode, async (transaction) => {
      const value = await work(transaction);
      await pause();
      if (mode !== 'read' && page.session && left.full-- === 0) throw FULL;
      return value;
    });
    // Copies are stored in the mode 'relaxed'.
    const counts = mode === 'relaxed' || random.happens(0.1);
    if (page.session && counts && left.crash-- === 0) page.crash();
    await pause();
    return result;
  };
  const shownByTab = rooms.map((): Shown[] => []);
  const open = () =>
    rooms.map((room, tab) => {
      const rows = room.rows(cards);
      noteSnapshots(rows, shownByTab[tab]!);
      return { rows, chat: watched(room.timeline(notes)) };
    });
  let views = open();
  const check = (): void => {
    for (const shown of shownByTab) {
      let whole: Shown | undefined;
      for (const snapshot of shown)
        if (snapshot.isComplete) {
          expect(snapshot.sum).toBe(SUM);
          whole = snapshot;
        } else expectOnlyLatestRowsOmitted(snapshot, whole);
    }
    for (const { chat } of views)
      for (const { messages } of chat.all.splice(0))
        expect(new Set(messages.map(({ value }) => value)).size).toBe(messages.length);
  };
  const reloadOffline = async (): Promise<void> => {
    left.crash = left.full = -1;
    page.crash();
    page.setOffline(true);
    for (const room of rooms) room.leave();
    check();
    await page.lead();
    views = open();
    await world.wait(400);
  };
  const move = (count: number): number[] => [random.below(KEYS), count, 400 + random.below(300)];
  const writes: Promise<unknown>[] = [];
  for (const round of numbers(ROUNDS)) {
    if (!page.session) await page.lead();
    if (random.happens(0.7)) await world.result(server().mutate(transfer, move(400)));
    left.crash = random.below(8);
    left.full = random.below(150);
    page.setOffline(false);
    const cutAt = page.receivedRecords + random.pick([1, 400, Infinity, Infinity]);
    for (const [tab, room] of rooms.entries())
      writes.push(
        room.mutate(transfer, move(2)),
        room.publish(notes, { value: `${round} ${tab}` }),
      );
    writes.push(server().mutate(transfer, move(3)));
    await world.scheduler.run(world.scheduler.nowMs + 500, () => page.receivedRecords >= cutAt);
    if (cutAt < Infinity) page.setOffline(true);
    await world.wait(random.below(200));
    if (random.happens(0.8)) await reloadOffline();
  }
  await reloadOffline();
  page.setOffline(false);
  await world.result(Promise.all([...writes, ...tabs.map((tab) => tab.flush())]));
  await world.wait(3000);
  await reloadOffline();
  check();
  const truth = textOf(await world.result(server().read(cards)));
  for (const { rows, chat } of views) {
    expect(textOf(rows.getSnapshot().rows.values())).toBe(truth);
    expect(chat().messages).toHaveLength(2 * ROUNDS);
  }
  expect(page.errors).toEqual([]);
});

it('omits the rows of a transfer that the storage has missed, and says that rows are missing', async () => {
  const world = await startBoard(boardApp([transfer]));
  const server = world.servers[0]!.server!.room(name);
  for (const key of numbers(4))
    await world.result(server.publish(cards, { key: `${key}`, value: { n: 2 } }));
  const page = new ClientPage(world, 'ann');
  const room = page.front().room(name);
  const stateOf = ({ rows, completeAtMs }: RowsSnapshot<{ readonly n: number }>) => ({
    rows: textOf(rows.values()),
    isComplete: completeAtMs !== undefined,
  });
  await page.lead();
  const before = watched(room.rows(cards));
  await world.until(() => before().isReady);
  await world.wait(300);
  page.storageError = new Error('the disk is busy');
  await world.result(server.mutate(transfer, [0, 1, 1]));
  await world.until(() => stateOf(before()).rows === '0=1,1=3,2=2,3=2');
  page.crash();
  page.storageError = undefined;
  page.setOffline(true);
  room.leave();
  await page.lead();

  const after = watched(room.rows(cards));
  const inNewTab = watched(page.front().room(name).rows(cards));
  await world.until(() => after().isReady && inNewTab().isReady);
  expect(stateOf(after())).toEqual({ rows: '2=2,3=2', isComplete: false });
  expect(stateOf(inNewTab())).toEqual({ rows: '0=2,1=2,2=2,3=2', isComplete: true });

  // A prediction must not take the omitted account 1 for an empty one.
  const write = await world.result(room.mutate(transfer, [2, 1, KEYS - 1]));
  expect(await world.result(write.predicted())).toMatchObject({ state: 'unknown' });
  expect(stateOf(after())).toEqual({ rows: '2=2,3=2', isComplete: false });

  page.setOffline(false);
  await world.result(write.settled());
  await world.until(() => stateOf(after()).isComplete);
  expect(stateOf(after()).rows).toBe('0=1,1=4,2=1,3=2');
});
