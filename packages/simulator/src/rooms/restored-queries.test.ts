import { hasChild, query } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { watched } from '../testing/client-page.ts';
import {
  change,
  comments,
  issues,
  people,
  rowAt,
  start,
  type Setup,
  type Write,
} from '../testing/related-board.ts';
import { numbers } from '../testing/test-app.ts';

const STEP_MS = 50;

/** Returns how long after the reconnect a query has had a lost row, and how long one has been complete with it. */
async function restoreUnderManyQueries(setup?: Setup) {
  const { world, page, room, userOf } = await start(setup);
  const stores = numbers(40, 100).map((at) =>
    watched(query(room, issues, { index: 'byAt', where: { at } })),
  );
  const haveRows = (count: number): boolean =>
    stores.every((it) => it().isComplete && it().rows.length === count);
  const restore = await backUp(world);
  const lost = numbers(40, 100).map((at): Write => [`i-${at}`, rowAt(at)]);
  await world.result(
    world.servers[0]!.server!.room('team').mutate(change, lost, { user: userOf() }),
  );
  await world.until(() => haveRows(1));

  page.setOffline(true);
  await restore();
  page.received.length = 0;
  page.setOffline(false);
  await world.until(() => page.received.includes('welcome'));
  const times = { shownMs: 0, completeMs: 0 };
  while (times.shownMs < 60_000 && !haveRows(0)) {
    await world.wait(STEP_MS);
    times.shownMs += STEP_MS;
    if (stores.some((it) => it().isComplete && it().rows.length > 0))
      times.completeMs = times.shownMs;
  }
  expect(haveRows(0)).toBe(true);
  return times;
}

it('repairs many queries together after a restore', async () => {
  expect((await restoreUnderManyQueries()).shownMs).toBeLessThan(1500);
});

it('calls lost rows complete only while the answers wait for each other, however slow the repair is', async () => {
  const { shownMs, completeMs } = await restoreUnderManyQueries({ scannedRowsPerSecond: 2 });
  expect(shownMs).toBeGreaterThan(5000);
  expect(completeMs).toBeLessThan(1500);
});

it.each([
  ['a range', { where: { at: { gte: 100 } } }],
  ['a sieve', { where: { at: { gte: 99 } }, filter: hasChild(comments, { index: 'byIssue' }) }],
])('shows no lost row offline in %s that was closed before a restore', async (_, more) => {
  const { world, page, room, userOf, write } = await start();
  const options = { index: 'byAt', limit: 5, ...more } as const;
  await write([['ia', rowAt(99)]]);
  watched(query(room, people));
  const restore = await backUp(world);
  const lost: Write[] = [
    ['ib', rowAt(100)],
    ['ca', rowAt(1, { issue: 'ia' })],
  ];
  await world.result(
    world.servers[0]!.server!.room('team').mutate(change, lost, { user: userOf() }),
  );
  const earlier = watched(query(room, issues, options));
  await world.until(() => earlier().isComplete && earlier().rows.length === 1);
  earlier.stop();
  await world.wait(3000);

  page.setOffline(true);
  await restore();
  page.received.length = 0;
  page.setOffline(false);
  await world.until(() => page.received.includes('live'));
  // The page has yet to ask about the copies that nobody uses.
  await world.wait(200);
  page.setOffline(true);
  for (const tab of [room, page.front().room('team')]) {
    const seen = watched(query(tab, issues, options));
    await world.wait(2000);
    expect(seen().isReady).toBe(true);
    expect(seen.all.flatMap(({ rows }) => rows)).toEqual([]);
  }
});
