/** Tests a page whose rows differ from the server's in a way that no tombstone tells, in virtual time. */
import { describe, expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers, startTestWorld, tasks } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const room = 'team/1';
const ROWS = 200;

async function start(options?: Parameters<typeof startTestWorld>[0]) {
  const { world, rules } = await startTestWorld(options);
  const onServer = (name = room) => world.servers[0]!.server!.room(name);
  const write = (keys: readonly number[], value: {} | null, name = room) =>
    world.result(
      Promise.all(keys.map((key) => onServer(name).publish(tasks, { key: `${key}`, value }))),
    );
  await write(numbers(ROWS), { n: 0 });
  return { world, rules, onServer, write };
}

/** The page is offline. A restore has taken back a deletion, a change and a new row that it has. */
async function restored(options?: Parameters<typeof start>[0]) {
  const test = await start(options);
  const { world, write, onServer } = test;
  const restore = await backUp(world);
  await write([10], null);
  await write([100, ROWS], { n: 1 });
  const page = new ClientPage(world, 'ann');
  const list = watched(page.front().room(room).rows(tasks));
  await page.lead();
  await world.until(() => list().isReady);
  page.setOffline(true);
  await restore();
  [page.receivedRecords, list.all.length] = [0, 0];
  const linesOf = (rows: Iterable<unknown>): string[] =>
    Array.from(
      rows as Iterable<{ key: string; offset: number }>,
      (it) => `${it.key}@${it.offset}`,
    ).sort();
  async function expectEqual(): Promise<void> {
    page.setOffline(false);
    await world.wait(5000);
    const expected = linesOf(await world.result(onServer().read(tasks)));
    const stored = await page.storage.transact('read', (it) =>
      it.list(`records|rows|${room}|tasks`),
    );
    expect([linesOf(list().rows.values()), linesOf(stored)]).toEqual([expected, expected]);
    expect([list().error, page.errors]).toEqual([undefined, []]);
  }
  function untilComparing(): Promise<unknown> {
    page.setOffline(false);
    return world.until(() => page.sent.some(({ type }) => type === 'digests'));
  }
  return { ...test, page, list, expectEqual, untilComparing };
}

/** Other rooms take the lost offsets, so only the digest tells. */
async function regrow({ write }: Awaited<ReturnType<typeof start>>): Promise<void> {
  for (const at of numbers(12, 2)) await write(numbers(4), {}, `team/${at}`);
}

describe('a page whose rows differ', () => {
  it.each(['position', 'digest'])(
    'gets only the difference, at once, if its %s tells',
    async (sign) => {
      const test = await restored();
      const { page, list, write, expectEqual } = test;
      if (sign === 'digest') await regrow(test);
      await expectEqual();
      expect(page.sent.some((it) => it.type === 'follow' && it.differs)).toBe(sign === 'digest');
      // Two rows and the position.
      expect([page.receivedRecords, list.all.length]).toEqual([3, 1]);
      await write([5], { n: 2 });
      await expectEqual();
      page.crash();
      await page.lead();
      await expectEqual();
      expect(page.receivedRecords).toBe(4);
    },
  );

  it('gets what is written during the comparison', async () => {
    const { page, write, expectEqual, untilComparing } = await restored();
    await untilComparing();
    await write([10, 11, 150], null);
    await write([100, ROWS], { n: 2 });
    await expectEqual();
    expect(page.receivedRecords).toBeLessThan(10);
  });

  it('keeps its copy as it was if the comparison is cut off', async () => {
    const { world, page, list, expectEqual } = await restored();
    page.setOffline(false);
    await world.until(() => page.sent.filter(({ type }) => type === 'digests').length === 2);
    page.setOffline(true);
    await world.wait(1000);
    expect(list.all).toEqual([]);
    await expectEqual();
    expect(page.receivedRecords).toBe(3);
  });

  it('is emptied if the room is deleted during the comparison', async () => {
    const { world, onServer, expectEqual, untilComparing } = await restored();
    await untilComparing();
    await world.result(onServer().delete());
    await expectEqual();
  });

  it('gets all rows from a server that does not compare', async () => {
    const test = await restored();
    await regrow(test);
    test.page.hiddenFields = ['compares'];
    await test.expectEqual();
    expect(test.page.receivedRecords).toBe(ROWS);
  });

  it('gets all rows if its user has too little memory left', async () => {
    const { page, expectEqual } = await restored({ limits: { user: { memoryBytes: 50_000 } } });
    await expectEqual();
    expect(page.receivedRecords).toBe(ROWS);
  });

  it('gets all rows if it cannot compare, answers wrongly or is silent, and frees the memory each time', async () => {
    const { world } = await start({ limits: { user: { memoryBytes: 200_000 } } });
    const page = await WirePage.open(world, 'ann');
    page.send({ type: 'join', room });
    const follow = {
      type: 'follow',
      room,
      topic: 'tasks',
      after: { offset: 999, timestampMs: 1 },
    } as const;
    for (const how of ['old', 'cancels', 'wrong', 'silent']) {
      const id = page.request(how === 'old' ? follow : { ...follow, differs: true });
      const got = (type: 'compare' | 'live'): boolean =>
        page.messages.some((it) => it.type === type && it.id === id);
      await world.until(() => got('compare') || got('live'));
      expect(got('compare')).toBe(how !== 'old');
      if (how === 'wrong') page.send({ type: 'digests', id, digests: [1] });
      if (how !== 'cancels') await world.until(() => got('live'));
      expect(page.records(id)).toHaveLength(how === 'cancels' ? 0 : ROWS);
      page.send({ type: 'cancel', id });
    }
  });
});
