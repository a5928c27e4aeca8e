/** Tests that `cancel()` tells the truth about a pending call of a mutation in Postgres. */
import { mutation } from '@odradek/rooms';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { freePort } from '../support/free-port.ts';
import { startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { startSite } from './tracker-site.ts';
import { SYNCED, TABLES, inSql } from './tracker.ts';

const add = mutation('add', { topic: inSql.issues, args: z.number(), run() {} });

let server: PostgresServer;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

async function start() {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  /** The arguments with which the function has begun. */
  const runs: number[] = [];
  const gate = { isOpen: true };
  const { db, pool, broker, bridge } = await startSite(server, (database) => [
    database.mutation(add, async (tx, votes) => {
      runs.push(votes);
      await tx.query('update issues set votes = votes + $1', [votes]);
      await until(() => gate.isOpen);
    }),
  ]);
  await pool.query(`${TABLES}; insert into issues values ('a', '1', 1, 1)`);
  await db.syncTable('issues', SYNCED);
  const first = bridge();
  await first.caughtUp();
  async function load({ isOnline = true } = {}) {
    const network = { isOnline };
    const rooms = await open({
      name: 'app',
      user: 'bob',
      credentials: async () => (network.isOnline ? 'bob' : offline()),
      url: `${broker.url!.replace('http', 'ws')}/bus`,
      storage: fileStorage(folder.path),
    });
    const close = async (): Promise<void> => rooms[Symbol.asyncDispose]();
    onTestFinished(close);
    function connect(): void {
      network.isOnline = true;
      rooms.resume();
    }
    return { room: rooms.room('sql/1'), close, connect };
  }
  const votes = async (): Promise<number> =>
    (await pool.query('select votes from issues')).rows[0].votes;
  return { pool, runs, gate, first, bridge, load, votes };
}

it('does not run a call that is cancelled while it waits for an earlier one', async () => {
  const { runs, gate, load, votes } = await start();
  const { room } = await load();
  gate.isOpen = false;
  await room.mutate(add, 1);
  const second = await room.mutate(add, 10);
  await until(() => runs.length === 1);
  expect(await second.cancel()).toBe(true);
  gate.isOpen = true;
  expect(await (await room.mutate(add, 100)).settled()).toMatchObject({ state: 'sent' });
  expect([runs, await votes()]).toEqual([[1, 100], 101]);
});

it('cancels in vain a call that the database has begun', async () => {
  const { runs, gate, load, votes } = await start();
  const { room } = await load();
  gate.isOpen = false;
  const call = await room.mutate(add, 1);
  await until(() => runs.length === 1);
  const cancelling = call.cancel();
  // The server answers this later request of the same connection only after it has read the cancellation.
  await (await room.mutate(add, 10)).cancel();
  gate.isOpen = true;
  expect([await cancelling, runs, await votes()]).toEqual([false, [1], 1]);
});

it('does not run a call that is cancelled after a reload', async () => {
  const { runs, load, votes } = await start();
  const before = await load({ isOnline: false });
  await before.room.mutate(add, 1);
  await before.close();
  const { room, connect } = await load({ isOnline: false });
  const [call] = await room.pendingWrites();
  const cancelling = call!.cancel();
  // The outbox has the cancellation when it has this call.
  const later = await room.mutate(add, 10);
  connect();
  expect(await cancelling).toBe(true);
  expect(await later.settled()).toMatchObject({ state: 'sent' });
  expect([runs, await votes()]).toEqual([[10], 10]);
});

it('cancels in vain after a reload if only the database knows that the call has committed', async () => {
  const { pool, runs, first, bridge, load, votes } = await start();
  await first.stop();
  const before = await load();
  await before.room.mutate(add, 1);
  await until(async () => (await votes()) === 1);
  await before.close();
  const { room, connect } = await load({ isOnline: false });
  const [call] = await room.pendingWrites();
  const cancelling = call!.cancel();
  // The outbox has the cancellation when it has this call.
  const later = await room.mutate(add, 10);
  let attempts = 0;
  pool.on('acquire', () => attempts++);
  connect();
  // The server asks the database, which has the verdict of the first attempt.
  await until(() => attempts > 0);
  bridge();
  expect(await cancelling).toBe(false);
  expect(await later.settled()).toMatchObject({ state: 'sent' });
  expect([runs, await votes()]).toEqual([[1, 10], 11]);
});
