/** Tests what is special about a topic of rows without tables and views, whose query gives way when the page has caught up. */
import { EMPTY_DIGEST, toggleRow } from '@odradek/rooms/records';
import { expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers, startTestWorld, tasks } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team/1';

async function start(...options: Parameters<typeof startTestWorld>) {
  const { world, rules, bus } = await startTestWorld(...options);
  const server = world.servers[0]!.server!;
  const put = (keys: readonly unknown[], value: unknown): Promise<unknown> =>
    world.result(
      Promise.all(keys.map((key) => server.room(ROOM).publish(tasks, { key: `${key}`, value }))),
    );
  return { world, rules, bus, server, put };
}

it('loads and preloads rows without the rate of scans', async () => {
  const { world, server, put } = await start({ limits: { user: { scannedRowsPerSecond: 4 } } });
  await put(numbers(600), {});
  const startMs = world.scheduler.nowMs;
  const page = await WirePage.open(world, 'ann');
  const loaded = page.records(await page.follow(ROOM, 'tasks'));
  const { records } = await world.result(server.room(ROOM).preload(tasks, { user: { id: 'ann' } }));
  expect([loaded.length, records.length]).toEqual([600, 600]);
  expect(world.scheduler.nowMs - startMs).toBeLessThan(2000);
});

it('has the row without a key that a Kafka program has written', async () => {
  const { world, bus, server, put } = await start();
  await world.result(bus.send(tasks, { key: ROOM, value: 1 }));
  await put(['a'], 2);
  const page = await WirePage.open(world, 'ann');
  const loaded = page.records(await page.follow(ROOM, 'tasks'));
  const { records } = await world.result(server.room(ROOM).preload(tasks, { user: { id: 'ann' } }));
  expect([loaded.map(({ key }) => key), records.length]).toEqual([['', 'a'], 2]);
  expect(page.all('live')[0]!.digest).toBe(
    loaded.reduce((all, it) => toggleRow(all, it.offset, it.timestampMs), EMPTY_DIGEST),
  );
});

it('catches up each time the read rule has held it back, and then forwards again', async () => {
  const { world, rules, server, put } = await start();
  await put(['a', 'b', 'c'], 0);
  const page = new ClientPage(world, 'ann');
  const rows = watched(page.front().room(ROOM).rows(tasks));
  await page.lead();
  await world.until(() => rows().isReady);
  for (const gone of ['a', 'b']) {
    let answer!: (verdict: boolean) => void;
    rules.read = () => new Promise((resolve) => (answer = resolve));
    const recheck = server.recheck({ user: 'ann' });
    await world.wait(100);
    page.receivedRecords = 0;
    await put([gone], null);
    for (const value of [1, 2]) await put(['c'], value);
    answer(true);
    await world.result(recheck);
    await world.wait(100);
    await put(['c'], gone);
    await world.wait(100);
    expect([rows().rows.has(gone), rows().rows.get('c')?.value]).toEqual([false, gone]);
    expect(page.receivedRecords).toBe(3);
  }
  expect(page.errors).toEqual([]);
});
