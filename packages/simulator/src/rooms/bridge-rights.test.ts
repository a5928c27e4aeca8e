/** Tests what all servers of a log do for the bridge of one: they hold pages, and protect the rows of tables. */
import { topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import type { FollowedDatabase, ReconciliationHold } from '@odradek/rooms/bridges';
import { describe, expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { WirePage } from '../testing/wire-page.ts';
import { RoomsWorld } from './rooms-world.ts';

const ROOM = 'team/1';
const MINUTE_MS = 60_000;
const members = topic<string, number>('members', { keep: 'latest' });
const news = topic<string, number>('news', { keep: 'forever' });

async function start(
  sharesPartitions: boolean,
  reader: 'rule' | 'authenticate' = 'rule',
  readAt = [2],
) {
  // All servers have the same app, which cannot tell which of them asks.
  async function isMember(id: string): Promise<boolean> {
    const reads = readAt.map((at) => world.servers[at]!.server!.room('users').get(members, id));
    return !(await Promise.all(reads)).includes(undefined);
  }
  const app = defineApp({
    topics: [members, news],
    authenticate: async (_, { token }) => ({
      id: token!,
      isMember: reader === 'authenticate' && (await isMember(token!)),
    }),
    rooms: {
      'team/:id': { read: (user) => (reader === 'rule' ? isMember(user.id) : user.isMember) },
    },
  });
  const world: RoomsWorld = new RoomsWorld({
    ...{ seed: 1, app, jobs: hostJobs(), brokers: 1 },
    ...{ servers: 3, sharesPartitions },
  });
  await world.start();
  const port = world.servers[0]!.server!.bridgePort();
  const log = port.logOf('db');
  const database: { source: FollowedDatabase['source'] } = { source: { id: 'db' } };
  await world.result(port.protectRows(database));
  let position = 0;
  async function write(room: string, name: string, key: string | null, n: number | null) {
    const value = n === null ? null : utf8Encode(String(n));
    const change = { position: ++position, transaction: String(position), key, value };
    const notes = { version: 1, author: null, isOfTable: key !== null, hasMore: false };
    await log.write(room, name, [{ ...change, ...notes }]);
  }
  for (const id of ['ann', 'bob']) await world.result(write('users', 'members', id, 1));

  /** The page is at a server without a bridge. */
  async function open(user: string) {
    const page = await WirePage.open(world, user, { server: 1 });
    page.send({ type: 'join', room: ROOM });
    const id = page.request({ type: 'follow', room: ROOM, topic: 'news' });
    await world.wait(1000);
    const state = (): string =>
      page.all('denied').length > 0
        ? `denied after ${page.values(id).length}`
        : `has ${page.values(id).length}`;
    return { page, state };
  }
  /** Writes an event while both users are held, and then runs `rest`. */
  const holding = (rest: () => Promise<unknown>): Promise<void> =>
    log.whileHolding(1, [{ user: 'ann' }, { user: 'bob', room: ROOM }], async () => {
      await Promise.all([port.recheck({ user: 'ann' }), port.recheck({ user: 'bob', room: ROOM })]);
      await world.scheduler.sleep(1000);
      await write(ROOM, 'news', null, 7);
      await rest();
    });
  async function restartSecond(): Promise<void> {
    const node = world.servers[1]!;
    await world.result(node.stop());
    node.start();
    await world.until(() => node.isReady);
  }
  const removeAnn = (): Promise<void> => write('users', 'members', 'ann', null);
  function overwrite(): Promise<string> {
    const room = world.servers[1]!.server!.room('users');
    const writing = room.publish(members, { key: 'ann', value: 2 });
    return world.result(writing.then(() => 'written', String));
  }
  return { world, port, database, overwrite, open, holding, removeAnn, restartSecond };
}

describe.each([false, true])('with peers: %s', (hasPeers) => {
  it.each(['rule', 'authenticate'] as const)(
    'a hold lasts as long as its work, and then the %s reads the new rows',
    async (reader) => {
      const { world, open, holding, removeAnn } = await start(hasPeers, reader);
      const pages = [await open('ann'), await open('bob')];
      const work = holding(() => world.scheduler.sleep(1.5 * MINUTE_MS).then(removeAnn));
      await world.wait(1.4 * MINUTE_MS);
      expect(pages.map((it) => it.state())).toEqual(['has 0', 'has 0']);
      await world.result(work);
      await world.wait(1000);
      expect(pages.map((it) => it.state())).toEqual(['denied after 0', 'has 1']);
    },
  );

  it('a server that starts takes up the hold of a failed step, which only a bridge ends', async () => {
    const { world, port, open, holding, restartSecond } = await start(hasPeers);
    await world.result(holding(() => Promise.reject(new Error('failed'))).catch(() => {}));
    await restartSecond();
    const bob = await open('bob');
    expect(bob.state()).toBe('has 0');
    await world.result(port.logOf('db').endSilentHold());
    await world.wait(2.5 * MINUTE_MS);
    expect(bob.state()).toBe('has 0');
    await world.result(port.logOf('db').endSilentHold());
    await world.wait(MINUTE_MS);
    expect(bob.state()).toBe('has 1');
    await restartSecond();
    expect((await open('bob')).state()).toBe('has 1');
  });

  it.each(['rule', 'authenticate'] as const)(
    'a hold for a reconciliation outlasts rechecks, restarts and an outdated end, and then the %s reads the new rows',
    async (reader) => {
      const { world, port, open, holding, removeAnn, restartSecond } = await start(
        hasPeers,
        reader,
      );
      const log = port.logOf('db');
      async function hold(topic: string, user: string): Promise<ReconciliationHold> {
        await world.result(log.holdUntilReconciled({ topics: [topic] }, [{ user }]));
        await world.result(port.recheck({ user }));
        return log.reconciliationHolds()[0]!;
      }
      const first = await hold('members', 'ann');
      const second = await hold('news', 'bob');
      expect(second.topics).toEqual(['members', 'news']);
      await restartSecond();
      const pages = [await open('ann'), await open('bob')];
      await world.result(holding(async () => {}));
      await world.result(log.endReconciliationHold(first));
      await world.wait(10 * MINUTE_MS);
      await world.result(log.endSilentHold());
      expect(pages.map((it) => it.state())).toEqual(['has 0', 'has 0']);
      await world.result(removeAnn());
      await world.result(log.endReconciliationHold(second));
      await world.wait(MINUTE_MS);
      expect(pages.map((it) => it.state())).toEqual(['denied after 0', 'has 1']);
      await restartSecond();
      expect((await open('bob')).state()).toBe('has 1');
    },
  );

  it.each(['rule', 'authenticate'] as const)(
    'a hold for readers counts only for a topic that the %s reads, from its first read on',
    async (reader) => {
      const { world, port, open, holding, removeAnn, restartSecond } = await start(
        hasPeers,
        reader,
        [0, 1, 2],
      );
      const log = port.logOf('db');
      for (const name of ['members', 'news'])
        await world.result(log.holdUntilReconciled({ topics: [name], isForReaders: true }, [{}]));
      await world.result(holding(async () => {}));
      await restartSecond();
      const pages = [await open('ann'), await open('bob')];
      await world.wait(2 * MINUTE_MS);
      expect(pages.map((it) => it.state())).toEqual(['has 0', 'has 0']);
      await world.result(removeAnn());
      const hold = log.reconciliationHolds().find(({ topics }) => topics[0] === 'members');
      await world.result(log.endReconciliationHold(hold!));
      await world.wait(MINUTE_MS);
      expect(pages.map((it) => it.state())).toEqual(['denied after 0', 'has 1']);
      expect(log.reconciliationHolds()).toMatchObject([{ topics: ['news'] }]);
    },
  );

  it('each server refuses a write to the row of a table, until an uninstall', async () => {
    const { world, port, database, overwrite, restartSecond } = await start(hasPeers);
    expect(await overwrite()).toContain('follows a table');
    await restartSecond();
    expect(await overwrite()).toContain('follows a table');
    database.source = 'uninstalled';
    await world.result(port.protectRows(database));
    await world.wait(100);
    expect(await overwrite()).toBe('written');
  });
});

it('announces a hold for readers that is too large for the control topic', async () => {
  const { world, port, open, holding } = await start(false, 'rule', [1]);
  await world.result(holding(async () => {}));
  const others = Array.from({ length: 500 }, (_, at) => ({ user: String(at).padEnd(250, '.') }));
  const awaited = { topics: ['members'], isForReaders: true };
  await world.result(port.logOf('db').holdUntilReconciled(awaited, [{ user: 'ann' }, ...others]));
  await world.result(port.recheck({ user: 'ann' }));
  const pages = [await open('ann'), await open('bob')];
  expect(pages.map((it) => it.state())).toEqual(['has 0', 'has 1']);
});

it.each([1, 500])('knows a hold of %i selections as soon as it has begun', async (length) => {
  const { world, port } = await start(false);
  const log = port.logOf('db');
  const selections = Array.from({ length }, (_, at) => ({ room: String(at).padEnd(250, '.') }));
  const awaited = { topics: ['members'], cause: 'parents' } as const;
  const holding = log.holdUntilReconciled(awaited, selections);
  expect(await world.result(holding.then(log.reconciliationHolds))).toMatchObject([awaited]);
});

it('ends the hold of each cause and topic on its own', async () => {
  const { world, port, open, restartSecond } = await start(false);
  const log = port.logOf('db');
  for (const [awaited, selection] of [
    [{ topics: ['news'], cause: 'parents' }, { user: 'ann' }],
    [{ topics: ['members'], cause: 'parents' }, {}],
    [{ topics: ['news'], cause: 'recheck' }, {}],
    [{ topics: ['news'] }, {}],
  ] as const)
    await world.result(log.holdUntilReconciled(awaited, [selection]));
  for (const hold of log.reconciliationHolds().slice(1))
    await world.result(log.endReconciliationHold(hold));
  await restartSecond();
  const pages = [await open('ann'), await open('bob')];
  expect(pages.map(({ page }) => page.all('joined').length)).toEqual([0, 1]);
});

it('ends the hold of a failed step when no server has a bridge any more', async () => {
  const { world, open, holding } = await start(false);
  await world.result(holding(() => Promise.reject(new Error('failed'))).catch(() => {}));
  await world.result(world.servers[0]!.stop());
  const bob = await open('bob');
  await world.wait(4 * MINUTE_MS);
  expect(bob.state()).toBe('has 0');
  await world.wait(4 * MINUTE_MS);
  expect(bob.state()).toBe('has 1');
});

describe('after a restore of the log', () => {
  async function startRestored(keepsServers = false) {
    const started = await start(false);
    const { world, port, holding } = started;
    await world.result(port.logOf('db').id());
    await world.result(holding(async () => {}));
    const restore = await backUp(world, { isNoted: true, keepsServers });
    await world.result(world.servers[0]!.server!.room('users').publish(news, { value: 1 }));
    await restore();
    return started;
  }

  it('pages wait for a bridge, and not again after a restart', async () => {
    const { world, database, open, restartSecond } = await startRestored();
    const port = world.servers[0]!.server!.bridgePort();
    await world.result(port.protectRows(database));
    const bob = await open('bob');
    await world.wait(10 * MINUTE_MS);
    expect(bob.state()).toBe('has 0');
    const log = port.logOf('db');
    await world.result(log.endReconciliationHold(log.reconciliationHolds()[0]!));
    await world.wait(MINUTE_MS);
    expect(bob.state()).toBe('has 1');
    await restartSecond();
    expect((await open('bob')).state()).toBe('has 1');
  });

  it('pages also wait at servers that have run on', async () => {
    const { world, open } = await startRestored(true);
    await world.wait(5000);
    const bob = await open('bob');
    await world.wait(MINUTE_MS);
    expect(bob.state()).toBe('has 0');
    expect(world.servers[1]!.server!.bridgePort().logOf('db').reconciliationHolds()).toHaveLength(
      1,
    );
  });

  it('pages go on when the app turns out to have no bridge any more', async () => {
    const { world, open } = await startRestored();
    const bob = await open('bob');
    await world.wait(4 * MINUTE_MS);
    expect(bob.state()).toBe('has 0');
    await world.wait(3.5 * MINUTE_MS);
    expect(bob.state()).toBe('has 1');
  });
});

it('protects the rows of tables until no server has had a bridge for five minutes', async () => {
  const { world, overwrite } = await start(false);
  await world.wait(3 * MINUTE_MS);
  await world.result(world.servers[0]!.stop());
  await world.wait(3.5 * MINUTE_MS);
  expect(await overwrite()).toContain('follows a table');
  await world.wait(2.6 * MINUTE_MS);
  expect(await overwrite()).toBe('written');
});
