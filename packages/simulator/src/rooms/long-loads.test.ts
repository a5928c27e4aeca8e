/** Two tabs with a slow storage load a large room while money moves in it, and everything fails now and then. */
import { seeds } from '@odradek/ports/testing';
import { mutation } from '@odradek/rooms';
import type { FrontRoom } from '@odradek/rooms/client';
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

it.each(seeds(1))('each snapshot has the right sum, and each note once (seed %i)', async (seed) => {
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
  const open = () =>
    rooms.map((it) => ({ rows: watched(it.rows(cards)), chat: watched(it.timeline(notes)) }));
  let views = open();
  const check = (): void => {
    for (const { rows, chat } of views) {
      for (const { rows: all, completeAtMs } of rows.all.splice(0))
        if (all.size > 0 || completeAtMs !== undefined)
          expect([...all.values()].reduce((sum, { value }) => sum + value.n, 0)).toBe(SUM);
      for (const { messages } of chat.all.splice(0))
        expect(new Set(messages.map(({ value }) => value)).size).toBe(messages.length);
    }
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
  for (const { rows, chat } of views)
    expect([textOf(rows().rows.values()), chat().messages.length]).toEqual([truth, 2 * ROUNDS]);
  expect(page.errors).toEqual([]);
});
