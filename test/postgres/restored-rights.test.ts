/** Tests that open pages lose the rights which a restore of the database takes back. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgres } from '@odradek/postgres';
import { defineApp, topic } from '@odradek/rooms';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import {
  poolOf,
  postgresProgram,
  startPostgres,
  type PostgresServer,
} from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const cards = topic<string, string>('cards', { keep: 'latest' });
const bans = topic<string, string>('bans', { keep: 'latest' });

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const run = (program: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(postgresProgram(program), args);

it.each([
  ['a table that is not synced', 'runs'],
  ['a table that is not synced', 'is stopped'],
  ['a synced row that comes back', 'runs'],
])('takes back a right that depends on %s, while the bridge %s', async (cause, bridgeState) => {
  const admin = poolOf(server.urlOf());
  await admin.query(`create database club${++count}`);
  await admin.end();
  const url = server.urlOf(`club${count}`);
  const pool = poolOf(url);
  onTestFinished(() => pool.end());
  await pool.query(`create table bans (id text primary key); insert into bans values ('ann');
    create table cards (id text primary key, text text); insert into cards values ('a', 'open')`);
  const db = postgres(pool);
  const isSynced = cause.includes('row');
  await db.syncTable('cards', { topic: cards, room: "'team'", value: 'to_jsonb(text)' });
  if (isSynced) await db.syncTable('bans', { topic: bans, room: "'bans'", value: 'to_jsonb(id)' });
  const read = async ({ id }: { id: string }): Promise<boolean> =>
    isSynced
      ? (await broker.room('bans').get(bans, id)) === undefined
      : (await pool.query('select from bans where id = $1', [id])).rowCount === 0;
  const app = defineApp({
    topics: [cards, bans],
    authenticate: () => undefined,
    rooms: { team: { read } },
  });
  const broker = await startBroker({ app, port: 0, logger: quietLogger('rights') });
  onTestFinished(() => broker.stop());
  let bridge = db.bridge(broker);
  onTestFinished(() => bridge.stop());
  await bridge.caughtUp();

  await using folder = await temporaryFolder();
  const dump = join(folder.path, 'dump');
  await run('pg_dump', '-Fc', '-f', dump, url);
  await pool.query('delete from bans');
  await bridge.caughtUp();
  const watch = async (id: string) => {
    const rows = (await broker.connectAs({ id })).room('team').rows(cards);
    const seen = new Set<unknown>();
    rows.subscribe(() => seen.add(rows.get('a')?.value));
    await until(() => seen.has('open'));
    return { seen, isDenied: () => rows.getSnapshot().error !== undefined };
  };
  const [ann, bob] = [await watch('ann'), await watch('bob')];

  if (bridgeState === 'is stopped') await bridge.stop();
  await run('pg_restore', '--clean', '-d', url, dump);
  if (bridgeState === 'is stopped') bridge = db.bridge(broker);
  if (isSynced) await bridge.caughtUp();
  await pool.query("update cards set text = 'secret'");
  await until(() => bob.seen.has('secret'));
  await until(() => ann.isDenied() || ann.seen.has('secret'));
  expect([ann.seen.has('secret'), bob.isDenied()]).toEqual([false, false]);
});
