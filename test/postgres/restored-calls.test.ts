/** Tests what a restore of the database does to a page's pending calls, and to the accepted ones at a sign-out. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openRooms } from 'odradek/app';
import { fileStorage } from 'odradek/storage';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { postgresProgram, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { startSite } from './tracker-site.ts';
import { SYNCED, TABLES, inSql } from './tracker.ts';

let server: PostgresServer;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const run = (program: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(postgresProgram(program), args);

it.each([
  ['a restore that has lost what it had shown', { state: 'refused', errorName: 'Superseded' }, 1],
  ['a restore that has lost nothing', { state: 'sent' }, 2],
  ['a restart', { state: 'sent' }, 2],
])('judges the pending call of a page after %s', async (cause, outcome, votes) => {
  const { db, pool, broker, bridge, caughtUp } = await startSite(server);
  await using folder = await temporaryFolder();
  const dump = join(folder.path, 'dump');
  const url = server.urlOf((await pool.query('select current_database() as name')).rows[0].name);
  await pool.query(`${TABLES}; insert into issues values ('a', '1', 1, 1), ('b', '2', 1, 1)`);
  await db.syncTable('issues', SYNCED);
  const first = bridge();
  await caughtUp();
  const client = await broker.connectAs({ id: 'bob' });
  const [room, quietRoom] = [client.room('sql/1'), client.room('sql/2')];
  const [rows, quietRows] = [room.rows(inSql.issues), quietRoom.rows(inSql.issues)];
  room.onRefused(() => {});
  quietRoom.onRefused(() => {});
  for (const it of [rows, quietRows]) it.subscribe(() => {});
  await until(() => quietRows.get('b') !== undefined);
  if (votes === 1) await run('pg_dump', '-Fc', '-f', dump, url);
  await pool.query("update issues set place = 7 where id = 'a'");
  await until(() => rows.get('a')?.value.place === 7);
  await first.stop();
  if (cause.endsWith('nothing')) await run('pg_dump', '-Fc', '-f', dump, url);
  if (cause === 'a restart') await server.kill().then(() => server.start());
  else await run('pg_restore', '--clean', '-d', url, dump);

  let attempts = 0;
  pool.on('acquire', () => attempts++);
  const pending = await room.mutate(inSql.vote, 'a');
  // The call reaches the database before any bridge does, and has to wait for one.
  await until(() => attempts >= 2);
  bridge();
  expect(await pending.settled()).toMatchObject(outcome);

  // The reconciliation changes nothing in the second room.
  const isTaken = async (it: typeof room, id: string): Promise<boolean> =>
    (await (await it.mutate(inSql.vote, id)).settled()).state === 'sent';
  await until(() => isTaken(quietRoom, 'b'));
  await until(() => isTaken(room, 'a'));
  expect((await pool.query("select votes from issues where id = 'a'")).rows).toEqual([{ votes }]);
});

it.each([
  ['refuses', 'a restore that has lost its call', 'UnsentRecords'],
  ['allows', 'a restore that has lost nothing', 'signed out'],
  ['allows', 'a restart', 'signed out'],
])('%s a sign-out after %s, before a bridge has noticed it', async (_, cause, outcome) => {
  const { db, pool, broker, bridge, caughtUp } = await startSite(server);
  await using folder = await temporaryFolder();
  const dump = join(folder.path, 'dump');
  const url = server.urlOf((await pool.query('select current_database() as name')).rows[0].name);
  await pool.query(`${TABLES}; insert into issues values ('a', '1', 1, 1)`);
  await db.syncTable('issues', SYNCED);
  const first = bridge();
  await caughtUp();
  await using rooms = await openRooms({
    name: 'app',
    user: 'bob',
    credentials: async () => 'bob',
    url: `${broker.url!.replace('http', 'ws')}/bus`,
    storage: fileStorage(join(folder.path, 'device')),
  });
  const room = rooms.room('sql/1');
  room.onRefused(() => {});
  if (cause.endsWith('its call')) await run('pg_dump', '-Fc', '-f', dump, url);
  expect(await (await room.mutate(inSql.vote, 'a')).settled()).toMatchObject({ state: 'sent' });
  await caughtUp();
  await first.stop();
  if (cause.endsWith('nothing')) await run('pg_dump', '-Fc', '-f', dump, url);
  if (cause === 'a restart') await server.kill().then(() => server.start());
  else await run('pg_restore', '--clean', '-d', url, dump);

  const signingOut = rooms.signOut().then(
    () => 'signed out',
    (error) => error.name,
  );
  expect(await signingOut).toBe(outcome);
});
