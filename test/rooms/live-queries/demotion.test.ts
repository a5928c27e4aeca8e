/** Tests that a page loses what a view hides by now, also while the new answer takes long. */
import { count, preloadedRows, query } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../../../packages/simulator/src/testing/client-page.ts';
import { storedCopies } from '../../../packages/simulator/src/testing/stored-rows.ts';
import { storedData, type StoredFiles } from '../../compatibility/stored-data.ts';
import type { EarlierClient } from '../model/firm/device.ts';
import { Desk, ROOM, notes, tickets } from './desk.ts';

const ROWS = 1500;
const SLOW = { scannedRowsPerSecond: 50 };

/** Ann is a boss so far, and owns only the last ticket. */
async function start() {
  const desk = await Desk.start({ user: SLOW, connection: SLOW });
  const { world } = desk;
  desk.bosses.add('ann');
  await desk.fill('tickets', ROWS, (n) => ({ owner: n === ROWS - 1 ? 'ann' : 'bob' }));
  const page = new ClientPage(world, 'ann');
  const room = page.front().room(ROOM);
  await page.lead();
  const first = watched(query(room, tickets, { index: 'n', limit: 3 }));
  const total = watched(count(room, tickets));
  const all = watched(room.rows(tickets));
  await world.wait(200_000);
  const shown = () => [first().rows.length, total().count, all().rows.size];
  expect(shown()).toEqual([3, ROWS, ROWS]);
  const stored = async (): Promise<string[]> => {
    const heads = await world.result(storedCopies(page.storage));
    return heads.flatMap((it) => (it.bytes ? it.topic : []));
  };
  const reload = async (): Promise<void> => {
    page.crash();
    await page.lead();
  };
  const recheck = () => world.result(desk.server.recheck());
  return { desk, world, page, room, first, total, all, shown, stored, reload, recheck };
}

describe('while answers are slow', () => {
  it.each(['recheck', 'reload'] as const)('a demoted user loses them at a %s', async (cause) => {
    const { desk, world, first, total, shown, stored, ...causes } = await start();
    desk.bosses.delete('ann');
    await causes[cause]();
    await world.wait(900);
    expect([shown(), first().isComplete, total().isComplete]).toEqual([[0, 0, 0], false, false]);
    expect(await stored()).toEqual([]);
    await world.wait(200_000);
    expect([shown(), first().isComplete, total().isComplete]).toEqual([[1, 1, 1], true, true]);
  });

  it('the pages of two peers keep the lists that are intact, and lose the others', async () => {
    const peers = { servers: 2, sharesPartitions: { standbys: 0 } };
    const desk = await Desk.start({ user: { scannedRowsPerSecond: 10 } }, peers);
    const { world } = desk;
    await world.wait(10_000);
    await desk.fill('tickets', 150, (n) => ({ owner: ['ann', 'bob'][n] ?? 'cy' }));
    const pages = ['ann', 'bob'].map((user, server) =>
      Object.assign(new ClientPage(world, user), { server }),
    );
    const lists = pages.map((page) => watched(page.front().room(ROOM).rows(tickets)));
    const sizesAfter = async (change: () => void): Promise<number[][]> => {
      change();
      for (const page of pages) page.received.length = 0;
      await world.result(desk.server.recheck());
      await world.wait(900);
      const early = lists.map((list) => list().rows.size);
      await world.wait(120_000);
      for (const page of pages) expect(page.received).toContain('list');
      return [early, lists.map((list) => list().rows.size)];
    };
    for (const page of pages) await page.lead();
    await world.until(() => lists.every((list) => list().isReady));
    expect(await sizesAfter(() => desk.bosses.add('ann').add('bob'))).toEqual([
      [1, 1],
      [150, 150],
    ]);
    expect(await sizesAfter(() => desk.bosses.clear())).toEqual([
      [0, 0],
      [1, 1],
    ]);
  });

  it('a page of c8019ccf loses them, too', async () => {
    const { desk, world, recheck } = await start();
    const files = await storedData<StoredFiles>('rooms-client-c8019ccf');
    const client = (await import(
      `data:text/javascript;base64,${files['client.mjs']}`
    )) as EarlierClient;
    const page = Object.assign(new ClientPage(world, 'ann'), { client });
    const all = watched(
      page
        .front()
        .room(ROOM)
        .rows(client.topic('tickets', { keep: 'latest' })),
    );
    await page.lead();
    await world.wait(200_000);
    expect(all().rows.size).toBe(ROWS);
    desk.bosses.delete('ann');
    await recheck();
    await world.wait(900);
    expect(all().rows.size).toBe(0);
    await world.wait(200_000);
    expect([all().rows.size, all().error]).toEqual([1, undefined]);
  });

  it('the same user keeps preloaded rows', async () => {
    const { desk, world } = await start();
    const user = { id: 'ann', name: 'Boss' };
    const preloaded = await world.result(desk.server.room(ROOM).preload(tickets, { user }));
    const page = new ClientPage(world, 'ann');
    const all = watched(preloadedRows(page.front().room(ROOM), tickets, preloaded));
    await page.lead();
    await world.wait(3000);
    expect(all().rows.size).toBe(ROWS);
  });

  it('the same user keeps them through a reload', async () => {
    const { world, shown, reload } = await start();
    await reload();
    await world.wait(3000);
    expect(shown()).toEqual([3, ROWS, ROWS]);
  });

  it('a load that was cut goes on for the same user', async () => {
    const { desk, world, page, shown, reload, recheck } = await start();
    page.receivedRecords = 0;
    desk.banned.add('k0');
    await recheck();
    for (let second = 0; second < 200 && page.receivedRecords < ROWS / 2; second++)
      await world.wait(1000);
    expect(shown()[2]).toBeLessThan(ROWS);
    await reload();
    page.receivedRecords = 0;
    await world.wait(200_000);
    expect(shown()).toEqual([3, ROWS - 1, ROWS - 1]);
    expect(page.receivedRecords).toBeLessThan(ROWS * 0.75);
  });

  it('unused copies go, also behind the slow check of another', async () => {
    const { desk, world, room, first, total, all, stored, recheck } = await start();
    await desk.fill('notes', ROWS);
    for (const store of [watched(room.rows(notes)), first, total, all]) {
      await world.wait(100_000);
      store.stop();
    }
    await world.wait(100_000);
    expect(await stored()).toHaveLength(4);
    desk.bosses.delete('ann');
    await recheck();
    await world.wait(6000);
    expect(await stored()).toEqual([expect.stringContaining('notes')]);
  });
});
