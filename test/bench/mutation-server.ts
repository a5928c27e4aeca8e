/** A broker with the app of mutation-app.ts, and a bridge if it gets a database. Prints the address of its rooms. */
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import type * as Postgres from '@odradek/postgres';
import type * as Brokers from 'odradek/broker';
import { poolOf } from '../support/postgres-server.ts';
import { mutationApp } from './mutation-app.ts';

const [packages, dataDir, database] = process.argv.slice(2) as [string, string, string?];
const load = createRequire(packages);
const { app, counters } = mutationApp(packages);
const broker = await (load('odradek/broker') as typeof Brokers).startBroker({
  app,
  dataDir,
  port: 0,
});
if (database !== undefined) {
  const pool = poolOf(database);
  const db = (load('odradek/postgres') as typeof Postgres).postgres(pool);
  await pool.query(`
    create table synced (id text primary key, n integer); insert into synced values ('a', 0);
    create table bare as table synced`);
  await db.syncTable('synced', { topic: counters, room: "'sql'" });
  db.bridge(broker);
}
const server = createServer();
broker.attach(server);
server.listen(0, '127.0.0.1', () =>
  process.stdout.write(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/bus\n`),
);
