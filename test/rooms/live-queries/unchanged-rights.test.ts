/** Tests that a recheck takes from the screen what a user has lost, and nothing else, however long the new answers take. */
import { count, query } from '@odradek/rooms/strict';
import { WirePage } from '@odradek/simulator/testing/rooms';
import { describe, expect, it } from 'vitest';
import { LISTED_ROWS_MAX } from '../../../packages/rooms/src/wire/messages.ts';
import { ClientPage, watched } from '../../../packages/simulator/src/testing/client-page.ts';
import {
  storedCopies,
  storedRecords,
} from '../../../packages/simulator/src/testing/stored-rows.ts';
import { Desk, ROOM, nameFor, tickets } from './desk.ts';
import { StrictPage, digestOf } from './strict-page.ts';

const ROWS = 600;
const OWN = 6;
const SLOW = { scannedRowsPerSecond: 50 };
const ALL_SCANS_MS = 100_000;
const LAST_KEY = `k${ROWS - 1}`;

async function startDesk(): Promise<Desk> {
  const desk = await Desk.start({ user: SLOW, connection: SLOW });
  await desk.fill('tickets', ROWS, (n) => ({ owner: n % 100 === 99 ? 'ann' : 'bob', price: n }));
  return desk;
}

/** Ann sees every hundredth ticket, in a window, a count and a whole table. */
async function start() {
  const desk = await startDesk();
  const { world } = desk;
  const page = new ClientPage(world, 'ann');
  const room = page.front().room(ROOM);
  await page.lead();
  const stores = [
    query(room, tickets, { index: 'n', limit: 10 }),
    count(room, tickets),
    room.rows(tickets),
  ] as const;
  const [first, total, all] = [watched(stores[0]), watched(stores[1]), watched(stores[2])];
  await world.wait(ALL_SCANS_MS);
  const shown = () => [first().rows.length, total().count, all().rows.size];
  expect(shown()).toEqual([OWN, OWN, OWN]);
  /** The lowest number that any render has had. */
  let lowest = OWN;
  const ends = stores.map((it) => it.subscribe(() => (lowest = Math.min(lowest, ...shown()))));
  const causes = {
    recheck: () => world.result(desk.server.recheck({ user: 'ann', room: ROOM })),
    async reconnect(): Promise<void> {
      page.crash();
      await page.lead();
    },
  };
  const stopAll = (): void => {
    for (const end of [...ends, first.stop, total.stop, all.stop]) end();
  };
  const stored = async (): Promise<number> => {
    const heads = await world.result(storedCopies(page.storage));
    return heads.filter((it) => it.bytes).length;
  };
  return { desk, world, page, first, total, shown, lowest: () => lowest, causes, stopAll, stored };
}

describe.each(['recheck', 'reconnect'] as const)('at a %s with other data of the user', (cause) => {
  it('answers stay, also if their rows change meanwhile', async () => {
    const { desk, world, first, total, shown, lowest, causes } = await start();
    desk.extras = { visit: 2 };
    await causes[cause]();
    await desk.put('tickets', 'k99', { n: 99, owner: 'ann', pad: 'changed' });
    await world.wait(2000);
    expect([shown(), first().isComplete]).toEqual([[OWN, OWN, OWN], false]);
    await world.wait(3 * ALL_SCANS_MS);
    expect([lowest(), first().isComplete, total().isComplete]).toEqual([OWN, true, true]);
    expect(first().rows[0]!.value.pad).toBe('changed');
  });

  it('a row goes at once that the view hides by something outside the user', async () => {
    const { desk, world, shown, causes } = await start();
    desk.extras = { visit: 2 };
    desk.banned.add(LAST_KEY);
    await causes[cause]();
    await world.wait(900);
    expect(shown()).toEqual([0, 0, 0]);
    await world.wait(ALL_SCANS_MS);
    expect(shown()).toEqual([OWN - 1, OWN - 1, OWN - 1]);
  });
});

it('a second recheck takes what the first has left', async () => {
  const { desk, world, shown, causes } = await start();
  await causes.recheck();
  await world.wait(1000);
  expect(shown()).toEqual([OWN, OWN, OWN]);
  desk.banned.add(LAST_KEY);
  await causes.recheck();
  await world.wait(900);
  expect(shown()).toEqual([0, 0, 0]);
});

it('stored answers that no tab uses stay until a row of theirs is hidden', async () => {
  const { desk, world, page, causes, stopAll, stored } = await start();
  stopAll();
  await world.wait(ALL_SCANS_MS);
  await causes.recheck();
  for (let second = 0; second < 8; second++) {
    await world.wait(1000);
    expect(await stored()).toBe(3);
  }
  await world.wait(ALL_SCANS_MS);
  const hasLast = async () => (await storedRecords(page.storage)).some((it) => it.key === LAST_KEY);
  expect(await hasLast()).toBe(true);
  desk.banned.add(LAST_KEY);
  await causes.recheck();
  await world.wait(5000);
  // One answer may stay, because the row has left it with the first one that was checked.
  expect([await hasLast(), (await stored()) <= 1]).toEqual([false, true]);
});

it.each([
  ['a field', (desk: Desk) => desk.bosses.delete('ann')],
  ['the last row of a long list', (desk: Desk) => desk.banned.add(`k${LISTED_ROWS_MAX}`)],
])('a table goes at once that has lost %s', async (_, takeAway) => {
  const rate = { scannedRowsPerSecond: 200 };
  const desk = await Desk.start({ user: rate, connection: rate });
  desk.bosses.add('ann');
  await desk.fill('tickets', LISTED_ROWS_MAX + 1, (n) => ({ owner: 'ann', price: n }));
  const page = new ClientPage(desk.world, 'ann');
  const all = watched(page.front().room(ROOM).rows(tickets));
  await page.lead();
  await desk.world.until(() => all().rows.size > LISTED_ROWS_MAX);
  takeAway(desk);
  await desk.world.result(desk.server.recheck());
  await desk.world.wait(900);
  expect(all().rows.size).toBe(0);
});

it('a count without a list goes at once if a counted row is hidden', async () => {
  const desk = await startDesk();
  const page = new ClientPage(desk.world, 'ann');
  const total = watched(count(page.front().room(ROOM), tickets));
  await page.lead();
  await desk.world.until(() => total().count === OWN);
  desk.banned.add(LAST_KEY);
  await desk.world.result(desk.server.recheck());
  await desk.world.wait(900);
  expect([total().count, total().isComplete]).toEqual([0, false]);
});

it('a page cannot tell a hidden row from a missing one by listing it', async () => {
  const desk = await startDesk();
  const { world } = desk;
  const boss = await StrictPage.open(desk, 'boss', {
    of: 'tickets',
    index: 'n',
    from: 0,
    limit: 1,
  });
  const [hidden] = [...boss.copies[1]!.draft.values()].filter(({ offset }) => offset >= 0);
  const wire = await WirePage.open(world, 'ann');
  wire.send({ type: 'join', room: ROOM });
  const lists = [[hidden!.offset, digestOf([hidden!])], [10 ** 9, 1], [5, 1, 4, 1], [5]];
  for (const digests of lists) {
    const id = wire.request({
      ...{ type: 'follow', room: ROOM, topic: nameFor({ of: 'tickets' }) },
      ...{ after: { offset: ROWS - 1, timestampMs: 0 }, changes: true, differs: false },
      ...{ views: true, lists: true },
    });
    await world.until(() => wire.all('list').some((it) => it.id === id));
    wire.send({ type: 'digests', id, digests, isListed: true });
    await world.until(() => wire.all('reset').some((it) => it.id === id));
    expect(wire.all('reset').at(-1)).toEqual({ type: 'reset', id, cause: 'behind', hides: true });
    wire.send({ type: 'cancel', id });
  }
});
