/** Tests restores of which nothing tells the servers, after compaction has removed the records that took the place of the lost ones. */
import { Admin, Producer } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/utf8';
import { describe, expect, it, vi } from 'vitest';
import { backUp, whileStopped } from '../testing/backups.ts';
import { ROOM } from '../testing/attachment-world.ts';
import { watched } from '../testing/client-page.ts';
import {
  KEY_IN_DOUBT,
  PATIENCE_MS,
  SECRET,
  SECRETS,
  notes,
  plain,
  rename,
  replies,
  start,
  tasks,
} from '../testing/private-rows-world.ts';
import { cards, startBoard } from '../testing/test-board.ts';
import { WALL_ORIGIN_MS } from '../time/virtual-clock.ts';
import { startClient } from '../workload/client-host.ts';

const MINUTE_MS = 60_000;
const CLEANING = { 'log.cleaner.backoff.ms': '1000' };
const EAGER = { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' };

async function startUnnoted() {
  const it = await start({ isNoted: false });
  const { world, run, onServer, ann, bob } = it;
  const client = startClient(world.environment, 'admin', 'admin');

  /** Replaces the row until compaction has removed its earlier versions, and has the stores built again. */
  async function compact(from = tasks): Promise<void> {
    await run(new Admin(client.cluster).alterConfig({ topic: from.name }, EAGER));
    for (const title of ['1', '2', '3', '4']) {
      await run(onServer().publish(from, { key: 'a', value: { title } }));
      await world.wait(5000);
    }
    await whileStopped(world, async () => world.servers[0]!.store.lose());
  }

  async function restore(): Promise<void> {
    for (const { page } of [ann, bob]) page.setOffline(true);
    await world.wait(15_000);
    await it.restore();
  }

  const producer = new Producer(client.cluster);
  const produce = (name: string, key: string, value: string) =>
    run(producer.send(name, { key: utf8Encode(key), value: utf8Encode(value) }));

  async function refill(): Promise<void> {
    for (let n = 0; n < 3; n++) await produce('tasks', `${ROOM}|a`, '{}');
  }

  /** Bob has seen that the row is private, and writes secrets while he is offline. */
  async function writeSecrets(): Promise<void> {
    for (const table of [tasks, notes, replies]) watched(bob.room.rows(table));
    await world.wait(5000);
    await it.accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await world.wait(500);
    bob.page.setOffline(true);
    for (const [, write] of SECRETS) await run(write(bob.room));
  }

  function setServerClock(offsetMs: number): void {
    world.servers[0]!.time.wallOffsetMs = offsetMs;
  }

  const writesOf = ({ page }: typeof ann) => page.sent.filter(({ type }) => type === 'write');
  return { ...it, compact, restore, produce, refill, writeSecrets, setServerClock, writesOf };
}

describe('a pending write under a view', () => {
  it.each(['a server', 'a program', 'a program, while no server runs'])(
    'is refused if the log was refilled by %s',
    async (by) => {
      const { world, bob, shownTo, compact, restore, refill, writeSecrets } = await startUnnoted();
      await writeSecrets();
      await restore();
      if (by === 'a program') await refill();
      if (by.endsWith('runs')) {
        world.servers[0]!.kill();
        await world.wait(61 * MINUTE_MS);
        await refill();
        await whileStopped(world, async () => {});
      }
      await compact();
      await bob.comeBack(PATIENCE_MS);
      expect(await shownTo('cat')).not.toContain(SECRET);
      expect(bob.refusals()).toEqual(SECRETS.map(() => 'Superseded'));
    },
  );

  it('is refused by a landmark in its stored format', async () => {
    const { world, bob, compact, produce, writeSecrets } = await startUnnoted();
    await writeSecrets();
    await world.wait(5000);
    await compact();
    const second = Math.floor((WALL_ORIGIN_MS + world.scheduler.nowMs) / 1000);
    await produce(
      'odradek.rooms.app.state',
      '\u0000landmarks/tasks/0|00000000000',
      `[[2,${second}]]`,
    );
    await bob.comeBack(PATIENCE_MS);
    expect(bob.refusals()).toEqual(SECRETS.map(() => 'Superseded'));
  });

  it.each([0, MINUTE_MS, -MINUTE_MS])(
    'is not taken for one from before a restore after mere restarts that move the clock by %i ms',
    async (offsetMs) => {
      const { world, bob, compact, writeSecrets, setServerClock } = await startUnnoted();
      await writeSecrets();
      await world.wait(5000);
      await whileStopped(world, async () => setServerClock(offsetMs));
      await compact();
      await bob.comeBack();
      const others = bob.reasons().filter((reason) => !KEY_IN_DOUBT.test(reason));
      expect([bob.front.getSnapshot().pending, others]).toEqual([0, []]);
    },
  );
});

it('a server that was away does not keep the rows that a restore has lost', async () => {
  const world = await startBoard(undefined, {
    servers: 2,
    sharesPartitions: false,
    settings: CLEANING,
  });
  const [first, second] = world.servers;
  const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
  const put = (key: string) =>
    world.result(first!.server!.room(ROOM).publish(cards, { key, value: { n: 0 } }));
  await put('kept');
  const restore = await backUp(world);
  await put('lost');
  await world.result(second!.server!.room(ROOM).read(cards));
  await world.result(second!.stop());
  await world.wait(5000);
  const away = [vi.spyOn(second!, 'start'), vi.spyOn(second!.store, 'lose')];
  for (const spy of away) spy.mockImplementation(() => {});
  const readiness = vi.spyOn(second!, 'isReady', 'get').mockReturnValue(true);
  await restore();
  await world.result(admin.alterConfig({ topic: cards.name }, EAGER));
  for (let n = 0; n < 5; n++) {
    await put('kept');
    await world.wait(5000);
  }
  for (const spy of [...away, readiness]) spy.mockRestore();
  second!.start();
  await world.until(() => second!.isReady);
  const rows = await world.result(second!.server!.room(ROOM).read(cards));
  expect(rows.map(({ key }) => key)).toEqual(['kept']);
});

describe('an accepted write, after the store was built again', () => {
  it('is resent if a restore has lost it', async () => {
    const { run, onServer, ann, accepted, compact, restore } = await startUnnoted();
    await accepted(ann.room.publish(plain, { key: 'b', value: { title: 'lost' } }));
    await restore();
    await compact(plain);
    await ann.comeBack();
    expect((await run(onServer().get(plain, 'b')))?.value).toEqual({ title: 'lost' });
  });

  it('is not resent a second time', async () => {
    const { ann, accepted, compact, restore, writesOf } = await startUnnoted();
    await accepted(ann.room.mutate(rename, 'lost'));
    await restore();
    await ann.comeBack();
    ann.page.setOffline(true);
    await compact();
    await ann.comeBack();
    expect([writesOf(ann).length, ann.refusals()]).toEqual([2, []]);
  });

  it('is not resent because a clock was set back', async () => {
    const { run, onServer, ann, accepted, compact, setServerClock, writesOf } =
      await startUnnoted();
    setServerClock(MINUTE_MS);
    await run(onServer().update(tasks, 'a', { title: 'ahead' }));
    setServerClock(0);
    await accepted(ann.room.mutate(rename, 'kept'));
    ann.page.setOffline(true);
    await compact();
    await ann.comeBack();
    expect([writesOf(ann).length, ann.refusals()]).toEqual([1, []]);
  });
});
