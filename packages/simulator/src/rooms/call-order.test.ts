/** Tests that the record of a call in a database does not overtake its writer's earlier writes, in virtual time. */
import type { Mutation, RefusedWrite } from '@odradek/rooms';
import type { GuardedOutsideCall, OutsideChange } from '@odradek/rooms/bridges';
import { utf8Encode } from '@odradek/protocol/utf8';
import { expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage } from '../testing/client-page.ts';
import { add, boardApp, cards, startBoard } from '../testing/test-board.ts';

const ROOM = 'team/1';
const RECOVERY_MS = 10_000;

/** The database commits at once. The bridge runs on the first server, and the page is on the second. */
async function start(seed = 1) {
  const changes: OutsideChange[] = [];
  const bridge = { isRunning: true, position: 0 };
  const relay = async (): Promise<void> => {
    const log = world.servers[0]!.server!.bridgePort().logOf('db');
    bridge.position = (await log.write(ROOM, 'cards', [...changes])).position;
  };
  const outside: Mutation = {
    ...add,
    async runOutside({ writer, sequence, follows, args, user }: GuardedOutsideCall<unknown>) {
      const earlier = changes.find(({ call }) => call?.sequence === sequence);
      if (earlier) return earlier.position <= bridge.position ? { relayed: { result: '1' } } : {};
      const shared = { transaction: String(sequence), version: 1, author: user.id || null };
      const change = { ...shared, isOfTable: false, hasMore: false };
      const position = changes.length + 1;
      const call = { writer, sequence, follows, result: '1' };
      changes.push(
        { ...change, position, key: args as string, value: utf8Encode('{"n":1}') },
        { ...change, position: position + 1, key: null, value: null, call },
      );
      if (bridge.isRunning) void relay();
      return {};
    },
  };
  const world = await startBoard(boardApp([outside]), { seed, servers: 2 });
  const page = new ClientPage(world, 'ann');
  page.server = 1;
  const front = page.front();
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  await page.lead();
  const rows = async () => {
    const all = await world.result(world.servers[0]!.server!.room(ROOM).read(cards));
    return all.toSorted((one, other) => one.offset - other.offset);
  };
  const room = front.room(ROOM);
  return { world, page, front, room, refused, changes, bridge, relay, rows, outside };
}

it.each([1, 4])("a page's call is stored behind its write, with seed %i", async (seed) => {
  const { world, front, room, refused, rows } = await start(seed);
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  await world.result(
    Promise.all(
      keys.map((key, at) =>
        at % 2 === 0 ? room.publish(cards, { key, value: { n: 1 } }) : room.mutate(add, key),
      ),
    ),
  );
  await world.result(front.flush());
  expect([refused, (await rows()).map(({ key }) => key)]).toEqual([[], keys]);
});

it.each([3, 4])('a call of server code is stored behind its write, with seed %i', async (seed) => {
  const { world, rows, outside } = await start(seed);
  const room = world.servers[1]!.server!.room(ROOM);
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  await world.result(
    Promise.all(
      keys.map((key, at) =>
        at % 2 === 0 ? room.publish(cards, { key, value: { n: 1 } }) : room.mutate(outside, key),
      ),
    ),
  );
  expect((await rows()).map(({ key }) => key)).toEqual(keys);
});

it.each(['pending', 'accepted'])(
  'a lost write returns if a bridge has brought a later call, which was %s, to the restored log',
  async (state) => {
    const { world, page, front, room, refused, changes, bridge, relay, rows } = await start();
    const restore = await backUp(world);
    const write = await world.result(room.publish(cards, { key: 'plain', value: { n: 1 } }));
    await world.result(write.settled());
    bridge.isRunning = state === 'accepted';
    const call = await world.result(room.mutate(add, 'called'));
    if (bridge.isRunning) await world.result(call.settled());
    await world.until(() => changes.length > 0);
    await world.wait(10);
    page.setOffline(true);
    await restore();
    await world.result(relay());
    page.setOffline(false);
    await world.wait(RECOVERY_MS);
    await world.result(front.flush());
    expect([refused, page.errors, changes.length]).toEqual([[], [], 2]);
    expect(await rows()).toMatchObject([{ key: 'called', author: 'ann' }, { key: 'plain' }]);
  },
);
