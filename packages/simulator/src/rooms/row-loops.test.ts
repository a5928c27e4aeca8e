/** Tests where a loop over rows without a view begins, and that it hears of deletions whose tombstones have expired. */
import { Bus } from '@odradek/client';
import type { FollowOptions, Room } from '@odradek/rooms/client';
import { defineApp, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ClientPage } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';

const DAY_MS = 86_400_000;

const plain = topic<object>('plain', { keep: 'latest', partitions: 1 });
const tasks = topic<object>('tasks', { keep: 'latest', partitions: 1 });
const notes = table<object>(tasks, 'notes');
const moves = table<object>(tasks, 'moves', { events: true });
const app = defineApp({
  topics: { plain, tasks, notes, moves },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { team: { read: () => true } },
});

type Followed = Parameters<Room['follow']>[0];

/** The page uses the first server, and writes go through the last one. */
async function start(servers = 1) {
  const settings = { 'log.cleaner.backoff.ms': '500' };
  // One test needs a server that has missed a room's records while it was away.
  const world = await startBoard(app, { servers, sharesPartitions: false, settings });
  const server = () => world.servers.at(-1)!.server!.room('team');
  const put = (of: { name: string }, key: string, value: object | null = {}) =>
    world.result(server().publish(of as typeof plain, { key, value }));
  const page = new ClientPage(world, 'ann');
  await page.lead();
  const room = page.front().room('team');

  /** `heard` has a key for each row, with a minus for each tombstone, and 'reset'. */
  function follow(of: Followed, from: FollowOptions['from'], hearsResets = true) {
    const loop = { heard: [] as string[], values: [] as unknown[], position: from };
    const onReset = (): void => void loop.heard.push('reset');
    const run = async (): Promise<void> => {
      for await (const message of room.follow(of, { from, ...(hearsResets && { onReset }) })) {
        loop.heard.push(message.value ? message.key! : `-${message.key}`);
        loop.values.push(message.value);
        loop.position = message;
      }
    };
    run().catch((error: unknown) => loop.heard.push(String(error)));
    return loop;
  }
  return { world, server, put, page, follow };
}

describe('a loop over rows', () => {
  it('begins with all rows if it has `last`, and with the last events of a table', async () => {
    const { world, server, put, follow } = await start();
    for (const key of ['a', 'b', 'c']) {
      await put(notes, key);
      await world.result(server().publish(moves, { value: { key } }));
    }
    const rows = follow(notes, { last: 1 });
    const none = follow(notes, { last: 0 });
    const events = follow(moves, { last: 2 });
    await world.wait(1000);
    await put(notes, 'a', null);
    await world.result(server().publish(moves, { value: { key: 'd' } }));
    await world.wait(1000);
    expect([rows.heard, none.heard]).toEqual([['a', 'b', 'c', '-a'], ['-a']]);
    expect(events.values).toEqual([{ key: 'b' }, { key: 'c' }, { key: 'd' }]);
  });

  it("from 'latest' gets no old row if its first load is cut", async () => {
    const { world, put, page, follow } = await start();
    for (let at = 0; at < 12; at++) await put(plain, `k${at}`, { pad: 'x'.repeat(200_000) });
    const loop = follow(plain, 'latest');
    await world.until(() => page.receivedRecords > 0);
    page.setOffline(true);
    expect(page.receivedRecords).toBeLessThan(12);
    await put(plain, 'new');
    page.setOffline(false);
    await world.until(() => loop.heard.includes('new'));
    expect(loop.heard).toEqual(['new']);
  });

  it('hears of a deletion whose tombstone has left the log', async () => {
    const { world, put, page, follow } = await start(2);
    const both = [plain, notes];
    for (const of of both) for (const key of ['gone', 'kept']) await put(of, key);
    const loops = both.map((of) => follow(of, 'earliest'));
    await world.until(() => loops.every(({ heard }) => heard.length === 2));
    const positions = loops.map(({ position }) => position);
    page.setOffline(true);
    const away = world.servers[0]!;
    await world.result(away.server!.close());
    away.kill();
    const { admin } = new Bus(startClient(world.environment, 'program', 'program').cluster);
    const lags = { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '500' };
    for (const { name } of [plain, tasks])
      await world.result(
        admin.alterConfig({ topic: name }, { 'delete.retention.ms': '1000', ...lags }),
      );
    for (const of of both) await put(of, 'gone', null);
    for (let round = 0; round < 3; round++) {
      for (const of of both) await put(of, 'new');
      await world.wait(2000);
    }
    away.start();
    await world.until(() => away.isReady);
    page.setOffline(false);
    const told = both.map((of, at) => follow(of, positions[at]));
    const untold = both.map((of, at) => follow(of, positions[at], false));
    await world.wait(5000);
    for (const { heard } of loops) expect(heard).toEqual(['gone', 'kept', 'new', '-gone']);
    for (const { heard } of told) expect(heard).toEqual(['reset', 'kept', 'new']);
    for (const { heard } of untold) expect(heard).toEqual(['new']);
    expect(page.errors.map(({ errorName }) => errorName)).toEqual(['CopyDiffers', 'CopyDiffers']);
  });

  it('continues behind an old message only if the room has not changed', async () => {
    const { world, server, put, follow } = await start();
    await put(plain, 'a');
    const [stored] = await world.result(server().read(plain));
    const { offset, timestampMs } = stored!;
    const agedBy = async (days: number): Promise<string[]> => {
      const { heard } = follow(plain, { offset, timestampMs: timestampMs - days * DAY_MS });
      await world.wait(1000);
      return [...heard];
    };
    expect(await agedBy(31)).toEqual([]);
    await put(plain, 'b');
    expect([await agedBy(29), await agedBy(31)]).toEqual([['b'], ['reset', 'a', 'b']]);
  });
});
