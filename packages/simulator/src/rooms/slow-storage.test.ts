/** Tests that a device calls no rows complete that the room has never had together, while its storage lags behind its session. */
import { defineApp, query, table, topic } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const jobs = topic<{ n: number }>('jobs', { keep: 'latest', indexes: { n: ['n'] } });
const steps = table(jobs, 'steps');
const between = (gte: number, lt: number) => ({ index: 'n', where: { n: { gte, lt } }, limit: 9 });

async function start() {
  const world = await startBoard(
    defineApp({
      topics: { jobs, steps },
      authenticate: () => ({ id: 'ann' }),
      rooms: { 'team/:id': { read: () => true } },
    }),
  );
  const set = (key: string, n: number) =>
    world.result(world.servers[0]!.server!.room(name).publish(jobs, { key, value: { n } }));
  await set('a', 0);
  await set('b', 1);
  const page = new ClientPage(world, 'ann');
  await page.lead();
  const { transact } = page.storage;
  /** While `isOn` is set, each write of a copy waits until the test calls its function. */
  const hold = { isOn: false, waiting: [] as (() => void)[] };
  page.storage.transact = async (mode, work) => {
    if (hold.isOn && mode === 'relaxed') await new Promise<void>((go) => hold.waiting.push(go));
    return transact(mode, work);
  };
  return { world, page, set, hold };
}

it('gives all rows no `completeAtMs` while it omits one that another tab has in a later version', async () => {
  const { world, page, set, hold } = await start();
  const first = watched(page.front().room(name).rows(jobs));
  await world.wait(1000);
  first.stop();
  await world.wait(3000);
  hold.isOn = true;
  await set('a', 7);
  watched(query(page.front().room(name), jobs, between(5, 9)));
  await world.wait(1000);
  page.setOffline(true);
  await world.wait(1000);
  const all = watched(page.front().room(name).rows(jobs));
  await world.until(() => all().rows.get('a')?.value.n === 7);
  const complete = all.all.filter(({ completeAtMs }) => completeAtMs !== undefined);
  expect(complete.filter(({ rows }) => !rows.has('a'))).toEqual([]);
});

it.each([1, 2, 3, 4, 5])(
  'does not take a stored answer for as late as another after a crash behind %i writes',
  async (count) => {
    const { world, page, set, hold } = await start();
    const room = page.front().room(name);
    for (const it of [between(0, 5), between(4, 9)]) watched(query(room, jobs, it));
    await world.wait(1000);
    hold.isOn = true;
    for (const [key, n] of Object.entries({ c: 2, d: 3, e: 4 })) {
      await set(key, n);
      await world.wait(100);
    }
    for (let done = 0; done < count; done++) {
      hold.waiting.shift()?.();
      await world.wait(100);
    }
    page.crash();
    room.leave();
    hold.isOn = false;
    page.setOffline(true);
    await page.lead();
    const shown = watched(query(page.front().room(name), jobs, between(0, 5)));
    await world.wait(1000);
    expect(shown().rows.length).toBeGreaterThan(2);
    for (const { rows } of shown.all.filter(({ isComplete }) => isComplete))
      expect(['abc', 'abcd', 'abcde']).toContain(rows.map(({ id }) => id).join(''));
  },
);
