/** Tests what pages learn when the database of their mutations has lost calls that the log still has, in virtual time. */
import { Admin } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { backUp, whileStopped } from '../testing/backups.ts';
import { replaceOrigins } from '../testing/client-page.ts';
import { RECOVERY_MS, ROOM, start } from '../testing/database-world.ts';
import { add, cards } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';

it.each(['online', 'offline'])(
  'a page that is %s reports only its lost calls, once',
  async (how) => {
    const { world, database, page, room, refused, restart, commit, comeBack } = await start();
    await commit('kept');
    const lost = await commit('lost');
    const plain = await world.result(room.publish(cards, { key: 'plain', value: { n: 1 } }));
    await world.result(plain.settled());
    await commit('later');
    page.setOffline(how === 'offline');
    database.calls.delete(lost);
    await restart();
    await comeBack();
    expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'lost' }]);
    expect(database.calls.has(lost)).toBe(false);
    const { questions } = database;
    page.setOffline(true);
    await comeBack();
    expect([refused.length, database.questions, page.errors]).toEqual([1, questions, []]);
  },
);

it('a lost call is refused if its page has never heard that the log has it', async () => {
  const { database, page, refused, restart, commit, comeBack } = await start();
  database.calls.delete(await commit('lost', () => page.setOffline(true)));
  await restart();
  await comeBack();
  expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'lost' }]);
});

it('server code that repeats a call runs it again only if the database has lost it', async () => {
  const { world, database, outside, restart, commit } = await start();
  const repeat = () =>
    world.servers[1]!.server!.room(ROOM).mutate(outside, 'job', { idempotencyKey: 'job' });
  const sequence = await commit('job', undefined, repeat);
  await restart();
  await world.result(repeat());
  database.calls.delete(sequence);
  await restart();
  let repeated: Promise<unknown> | undefined;
  await commit('job', undefined, () => (repeated = repeat()));
  await world.result(repeated!);
  expect(database.calls.has(sequence)).toBe(true);
});

it.each([true, false])(
  'a page is told if a restored log lacks what its call has published (%s)',
  async (hasPublished) => {
    const { world, page, refused, commit, comeBack, relayed } = await start();
    relayed.set(await commit('kept'), { result: undefined, hasPublished: true });
    const restore = await backUp(world);
    relayed.set(await commit('lost'), { result: undefined, hasPublished });
    page.setOffline(true);
    await restore();
    await comeBack();
    await world.wait(RECOVERY_MS);
    expect(refused).toEqual([]);
    expect(page.errors).toMatchObject(hasPublished ? [{ errorName: 'RecordsLost' }] : []);
    for (const { message } of page.errors) expect(message).toMatch(/mutation add.*appended/);
  },
);

it('refuses the calls on a lost state until it is mended, also of a page that was offline', async () => {
  const { world, page, room, refused, commit, comeBack, lose, mend } = await start();
  room.rows(cards).subscribe(() => {});
  await commit('shown', undefined, () => room.mutate(add, 'shown'), true);
  page.setOffline(true);
  await lose();
  await mend();
  await world.result(room.mutate(add, 'stale'));
  await comeBack();
  expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'stale' }]);
  await commit('fresh');

  await lose();
  await world.result(room.mutate(add, 'early'));
  await world.until(() => refused.length === 2);
  await commit('early', undefined, () => refused[1]!.resend());
  await mend();
  await commit('late');
  expect(refused).toHaveLength(2);
});

describe("a call on a row that the app's backend has changed", () => {
  async function startWithChange(isBackedUp: boolean, hasDeletion = false) {
    const stage = await start(true);
    const { world, page, room } = stage;
    room.rows(cards).subscribe(() => {});
    await stage.commit('a', undefined, undefined, true);
    await world.wait(30_000);
    const restore = isBackedUp ? await backUp(world) : undefined;
    await world.wait(30_000);
    let position = 1000;
    const change = (key: string): Promise<unknown> => {
      const value = new TextEncoder().encode('{"n":2}');
      const rest = { version: 1, author: null, isOfTable: false, hasMore: false };
      const rows = [...(hasDeletion ? [{ key: 'gone', value: null }] : []), { key, value }];
      const log = world.servers[0]!.server!.bridgePort().logOf('db');
      const chunk = rows.map((row) => ({
        ...row,
        ...rest,
        transaction: row.key,
        position: ++position,
      }));
      return world.result(log.write(ROOM, 'cards', chunk));
    };
    await change('a');
    await world.wait(500);
    page.setOffline(true);
    await world.result(room.mutate(add, 'a'));
    async function refusals(): Promise<string[]> {
      await stage.comeBack();
      await world.until(() => stage.refused.length + stage.database.calls.size === 2);
      return stage.refused.map(({ errorName }) => errorName);
    }
    return { world, restore, change, refusals };
  }

  it('runs after a crash and compaction, if that change has begun with a deletion', async () => {
    const { world, change, refusals } = await startWithChange(false, true);
    for (const server of world.servers) server.kill();
    await world.start();
    const { cluster } = startClient(world.environment, 'admin', world.newName('admin'));
    const eager = { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' };
    await world.result(new Admin(cluster).alterConfig({ topic: 'cards' }, eager));
    for (let round = 0; round < 4; round++) {
      await change('a');
      await world.wait(5000);
    }
    await whileStopped(world, async () => world.servers.forEach(({ store }) => store.lose()));
    expect(await refusals()).toEqual([]);
  });

  it('runs after the servers have crashed before they could note that change', async () => {
    const { world, refusals } = await startWithChange(false);
    for (const server of world.servers) server.kill();
    await world.start();
    expect(await refusals()).toEqual([]);
  });

  it('is refused if a restore has lost that change, and another has taken its offset', async () => {
    const { world, restore, change, refusals } = await startWithChange(true);
    await world.wait(2000);
    await restore!();
    await change('b');
    expect(await refusals()).toEqual(['Superseded']);
  });
});

it.each([true, false])(
  'refuses a call under a view if the log has lost what its page had shown (%s)',
  async (isLost) => {
    const { world, database, page, room, refused, commit, comeBack } = await start(true);
    room.rows(cards).subscribe(() => {});
    await commit('kept', undefined, undefined, true);
    const restore = await backUp(world);
    await world.wait(RECOVERY_MS);
    const privately = { key: 'kept', value: { n: 2 } };
    if (isLost) await world.result(world.servers[0]!.server!.room(ROOM).publish(cards, privately));
    await world.wait(RECOVERY_MS);
    page.setOffline(true);
    await world.result(room.mutate(add, 'kept'));
    await restore();
    await comeBack();
    await world.until(() => refused.length + database.calls.size === 2);
    expect(refused).toMatchObject(isLost ? [{ errorName: 'Superseded' }] : []);
  },
);

it.each([
  { isLost: true, hasRestarted: true, errors: [{ errorName: 'Superseded' }] },
  { isLost: true, hasRestarted: false, errors: [] },
  { isLost: false, hasRestarted: true, errors: [] },
])(
  'judges a call without a view by the log (lost: $isLost) and the database (restarted: $hasRestarted)',
  async ({ isLost, hasRestarted, errors }) => {
    const { world, database, page, room, refused, commit, comeBack, restart } = await start();
    room.rows(cards).subscribe(() => {});
    await commit('kept', undefined, undefined, true);
    const restore = await backUp(world);
    await world.wait(RECOVERY_MS);
    const privately = { key: 'kept', value: { n: 2 } };
    if (isLost) await world.result(world.servers[0]!.server!.room(ROOM).publish(cards, privately));
    await world.wait(RECOVERY_MS);
    page.setOffline(true);
    await world.result(room.mutate(add, 'kept'));
    await restore();
    if (hasRestarted) await restart();
    await comeBack();
    await world.until(() => refused.length + database.calls.size === 2);
    expect(refused).toMatchObject(errors);
    if (errors.length === 0) return;

    // The tab still remembers the lost state, which is further than the one that it shows now.
    await restart();
    await commit('fresh');
    expect(refused).toHaveLength(1);
  },
);

it.each([
  { isRestored: true, hasRestarted: true, count: 1 },
  { isRestored: true, hasRestarted: false, count: 0 },
  { isRestored: false, hasRestarted: true, count: 0 },
])(
  'confines a pending call only if the log (restored: $isRestored) and the database (restarted: $hasRestarted) may have gone back',
  async ({ isRestored, hasRestarted, count }) => {
    const { world, database, page, room, confined, commit, comeBack, restart } = await start();
    room.rows(cards).subscribe(() => {});
    await commit('kept', undefined, undefined, true);
    const restore = await backUp(world, { isNoted: true });
    await world.wait(RECOVERY_MS);
    page.setOffline(true);
    await world.result(room.mutate(add, 'pending'));
    await world.wait(RECOVERY_MS);
    if (isRestored) await restore();
    if (hasRestarted) await restart();
    await commit('pending', undefined, comeBack);
    await world.wait(RECOVERY_MS);
    await commit('fresh');
    expect([database.calls.size, confined.length]).toEqual([3, count]);
  },
);

it('refuses a call whose origin it cannot read', async () => {
  const { world, database, page, room, refused, commit, comeBack, lose, mend } = await start();
  room.rows(cards).subscribe(() => {});
  await commit('shown', undefined, undefined, true);
  page.setOffline(true);
  await lose();
  await mend();
  await world.result(room.mutate(add, 'stale'));
  page.onConnection = (connection) => replaceOrigins(connection, '[1,0,[[1,2,3]],null]');
  await comeBack();
  expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'stale' }]);
  expect(database.calls.size).toBe(1);
});

it('a page asks again if the database cannot tell', async () => {
  const { world, database, refused, restart, commit } = await start();
  database.calls.delete(await commit('lost'));
  database.isDown = true;
  await restart();
  expect(refused).toEqual([]);
  database.isDown = false;
  await world.until(() => refused.length > 0);
});

it.each(['a restart', 'a new installation'])('no call counts as lost after %s', async (cause) => {
  const { database, page, refused, restart, commit } = await start();
  await commit('kept');
  if (cause !== 'a restart') Object.assign(database, { source: 'new', calls: new Set() });
  await restart();
  expect([refused, page.errors, database.questions]).toEqual([[], [], 1]);
});
