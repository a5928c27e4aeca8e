/** Tests what counts and totals hold between two steps of a scan over huge indexed texts. */
import { count, defineApp, topic, totals } from '@odradek/rooms/strict';
import { ClientPage, startBoard, watched } from '@odradek/simulator/testing/rooms';
import { expect, it, onTestFinished, vi } from 'vitest';
import { QueryHoldings } from '../../../packages/rooms/src/server/readers/queries/query-holdings.ts';

const LENGTH = 90_000;
const index = 'byUrl';
const links = topic<{ url: string; n: number }>('links', {
  keep: 'latest',
  indexes: { byUrl: ['url', 'n'] },
});

/** Returns the most characters that a bound of a query has had, and the most by which that has exceeded the bytes charged for it. */
function watchHoldings(): { longest: number; uncharged: number } {
  const result = { longest: 0, uncharged: 0 };
  const lengths = new Map<QueryHoldings, number>();
  const { listenTo, charge } = QueryHoldings.prototype;
  vi.spyOn(QueryHoldings.prototype, 'listenTo').mockImplementation(function (
    this: QueryHoldings,
    ranges,
  ) {
    lengths.set(this, Math.max(0, ...ranges.flat().map((it) => it.length)));
    listenTo.call(this, ranges);
  });
  vi.spyOn(QueryHoldings.prototype, 'charge').mockImplementation(function (
    this: QueryHoldings,
    bytes,
  ) {
    const length = lengths.get(this) ?? 0;
    result.longest = Math.max(result.longest, length);
    result.uncharged = Math.max(result.uncharged, length - bytes);
    charge.call(this, bytes);
  });
  onTestFinished(() => void vi.restoreAllMocks());
  return result;
}

async function start(view: object) {
  const app = defineApp({
    topics: { links },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { team: { read: () => true, view } },
    limits: { user: { scannedRowsPerSecond: 20 } },
  });
  const world = await startBoard(app);
  const server = world.servers[0]!.server!.room('team');
  const put = (key: string, end: string | null) =>
    world.result(
      server.publish(links, { key, value: end ? { url: 'x'.repeat(LENGTH) + end, n: 1 } : null }),
    );
  for (const key of 'hdgbeafc') await put(key, key);
  const page = new ClientPage(world, 'ann');
  await page.lead();
  const room = page.front().room('team');
  const held = watchHoldings();
  const counted = watched(count(room, links, { index }));
  const summed = watched(totals(room, links, { index, sum: ['n'] }));
  const counts = (): unknown[] => [counted().count, summed().groups.get(undefined)?.count];
  const ready = () => world.until(() => counted().isReady && summed().isReady, 300_000);
  return { world, page, put, held, counts, ready };
}

const VIEWS = [{}, { links: () => ({ except: ['n'] }) }];

it.each(VIEWS)('they keep no huge index key, with the view %o', async (view) => {
  const { page, held, counts, ready } = await start(view);
  await ready();
  expect([counts(), page.errors]).toEqual([[8, 8], []]);
  expect(held.longest).toBeLessThan(1000);
});

it.each(VIEWS)('they pay for it if such rows change meanwhile, with the view %o', async (view) => {
  const { world, page, put, held, counts, ready } = await start(view);
  for (const [key, end] of [
    ['a', 'z'],
    ['h', 'aa'],
    ['b', null],
    ['i', 'ab'],
    ['j', 'y'],
  ] as const) {
    await world.wait(1000);
    await put(key, end);
  }
  await ready();
  await world.wait(1000);
  expect([counts(), page.errors]).toEqual([[9, 9], []]);
  expect(held.longest).toBeGreaterThan(LENGTH);
  expect(held.uncharged).toBe(0);
});
