/** Tests what a tab shows offline after a restore of the server, or after the deletion of a room. */
import type { Store } from '@odradek/rooms/client';
import { query, type Room } from '@odradek/rooms';
import { describe, expect, it, onTestFinished } from 'vitest';
import { checkAndFloorRows } from '../../packages/rooms/src/client/front/queries/floored-rows.ts';
import { floorsOf } from '../../packages/rooms/src/client/front/queries/floors.ts';
import { withRowsCheck } from '../../packages/rooms/src/client/front/rows.ts';
import { backUp } from '../../packages/simulator/src/testing/backups.ts';
import { ClientPage, watched } from '../../packages/simulator/src/testing/client-page.ts';
import { cards, notes, startBoard } from '../../packages/simulator/src/testing/test-board.ts';

interface Shown {
  readonly completeAtMs?: number | undefined;
  readonly rows?: { values(): Iterable<{ value: unknown }> };
  readonly messages?: readonly { value: unknown }[];
}

const name = 'team/1';
const KINDS: Record<string, (room: Room) => Store<Shown>> = {
  'a timeline': (room) => room.timeline(notes),
  rows: (room) => room.rows(cards),
  'rows without the code of queries': (room) => {
    withRowsCheck(undefined as never, undefined as never, undefined);
    onTestFinished(() => withRowsCheck(checkAndFloorRows, floorsOf, undefined));
    return room.rows(cards);
  },
  'a query': (room) => query(room, cards, { limit: 9 }),
};

const textOf = ({ rows, messages }: Shown): string =>
  Array.from(messages ?? rows!.values(), ({ value }) => (value as { n: number }).n).join('');

/** The room has the records 1 and 2. */
async function start(kind: string) {
  const world = await startBoard();
  const serverRoom = () => world.servers[0]!.server!.room(name);
  const page = new ClientPage(world, 'ann');
  const otherRoom = page.front().room(name);
  const room = page.front().room(name);
  const of = kind === 'a timeline' ? (notes as typeof cards) : cards;
  const device = {
    world,
    page,
    otherRoom,
    async write(n: number, key = `k${n}`) {
      await world.result(serverRoom().publish(of, { key, value: { n } }));
      await world.wait(300);
    },
    async deleteRoom() {
      await world.result(serverRoom().delete());
      await world.wait(1000);
    },
    async open(where = room) {
      const shown = watched(KINDS[kind]!(where));
      await world.wait(300);
      return shown;
    },
    async close(shown: { stop(): void }) {
      shown.stop();
      await world.wait(1500);
    },
    async setOffline(isOffline: boolean) {
      page.setOffline(isOffline);
      await world.wait(3000);
    },
  };
  for (const n of [1, 2]) await device.write(n);
  await page.lead();
  return device;
}

describe.each(Object.keys(KINDS))('%s', (kind) => {
  it('keeps its records if another tab opens a copy from before a restore first', async () => {
    const device = await start(kind);
    const { world, page, otherRoom } = device;
    const restore = await backUp(world);
    await device.write(3);
    const shown = await device.open();
    await device.setOffline(true);
    await restore();
    page.storageError = new Error('the disk is busy');
    await device.setOffline(false);
    await world.until(() => textOf(shown()) === '12');
    page.crash();
    page.storageError = undefined;
    page.setOffline(true);
    const thaw = page.freezeFront(1);
    await page.lead();
    await device.open(otherRoom);
    shown.all.length = 0;
    thaw();
    await world.wait(1000);
    expect(new Set([...shown.all, shown()].map(textOf))).toEqual(new Set(['12']));
    await device.write(4);
    await device.setOffline(false);
    await world.until(() => textOf(shown()) === '124');
  });

  it('shows the copy that another tab has stored after a restore', async () => {
    const device = await start(kind);
    const restore = await backUp(device.world);
    await device.write(3, 'k1');
    await device.write(4);
    await device.close(await device.open());
    await device.setOffline(true);
    await restore();
    await device.setOffline(false);
    await device.close(await device.open(device.otherRoom));
    await device.setOffline(true);
    for (let use = 0; use < 2; use++) {
      const shown = await device.open();
      expect([textOf(shown()), shown().completeAtMs]).toEqual(['12', expect.any(Number)]);
      await device.close(shown);
    }
  });

  it.each(['this', 'another'])('is complete offline after %s tab saw a deletion', async (tab) => {
    const device = await start(kind);
    await device.close(await device.open());
    const before = await device.open(tab === 'this' ? undefined : device.otherRoom);
    await device.deleteRoom();
    expect([textOf(before()), before().completeAtMs]).toEqual(['', expect.any(Number)]);
    await device.close(before);
    await device.setOffline(true);
    for (let use = 0; use < 2; use++) {
      const shown = await device.open();
      expect([textOf(shown()), shown().completeAtMs]).toEqual(['', expect.any(Number)]);
      await device.close(shown);
    }
  });
});

it('withholds an empty copy of a timeline that has missed the next event', async () => {
  const device = await start('a timeline');
  const { page } = device;
  const before = await device.open();
  await device.deleteRoom();
  page.storageError = new Error('the disk is busy');
  await device.write(3);
  await device.close(before);
  page.crash();
  page.storageError = undefined;
  page.setOffline(true);
  await page.lead();
  const shown = (await device.open())();
  expect(shown.completeAtMs).toBeUndefined();
});
