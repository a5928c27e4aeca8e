/** Adds a table of staff to the shop of postgres-shop.ts. make-first-data.mjs runs `addStaff` with an earlier version. */
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { postgres, type TableOptions } from '@odradek/postgres';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { freePort } from '../../test/support/free-port.ts';
import { poolOf, startPostgres } from '../../test/support/postgres-server.ts';
import { until } from '../../test/support/until.ts';
import { LABELS, shopApp } from './postgres-shop.ts';

/** An audience with a room of the same name. `fields` are the arguments of `jsonb_build_object`. */
export const staffIn = (name: string, fields: string): TableOptions => ({
  topic: LABELS.topic,
  name,
  room: `'${name}'`,
  value: `jsonb_build_object(${fields})`,
});

/**
 * The folder has a shop of format 1. A server with a handler adopts its items. Migrations then hide the salaries and cut the
 * phone numbers, and a script adds the audience `debug`.
 */
export async function addStaff(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  await pool.query(`${await readFile(`${folder}/dump.sql`, 'utf8')}; reset all;
    create table staff (id integer primary key, name text, salary integer, phone text);
    insert into staff values (1, 'ann', 100, '5550199')`);
  const db = postgres(pool);
  await db.install();
  const migrate = async (options: TableOptions) =>
    pool.query(await db.sql.syncTable('staff', options));
  await migrate(staffIn('names', "'name', name, 'salary', salary"));
  await migrate(staffIn('phones', "'phone', phone"));
  const app = shopApp(db, () => {});
  const broker = await startBroker({ app, port: 0, dataDir: `${folder}/data` });
  const bridge = db.bridge(broker);
  await bridge.caughtUp();
  await migrate(staffIn('names', "'name', name"));
  await migrate(staffIn('phones', "'phone', left(phone, 3)"));
  await bridge.caughtUp();
  await postgres(poolOf(server.urlOf())).syncTable('staff', staffIn('debug', "'name', name"));
  await bridge.caughtUp();
  await until(async () => (await broker.room('debug').read('labels')).length === 1);
  await bridge.stop();
  const flags = ['--inserts', '--no-owner', '--file', `${folder}/dump.sql`];
  execFileSync('pg_dump', [...flags, server.urlOf()]);
  await broker.stop();
}
