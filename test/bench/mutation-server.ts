/** A broker with the app of mutation-app.ts, and a bridge if it gets a database. Prints `Ready` in JSON. */
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import type * as Postgres from '@odradek/postgres';
import type * as Brokers from 'odradek/broker';
import { poolOf } from '../support/postgres-server.ts';
import { mutationApp } from './mutation-app.ts';

export interface Ready {
  /** That of its rooms. A plain request gets the number of its queries so far. */
  readonly url: string;
  readonly syncMs: number;
}

const [packages, dataDir, database] = process.argv.slice(2) as [string, string, string?];
const load = createRequire(packages);
const { app, counters } = mutationApp(packages);
const broker = await (load('odradek/broker') as typeof Brokers).startBroker({
  app,
  dataDir,
  port: 0,
});
let [queries, syncMs] = [0, 0];
if (database !== undefined) {
  const pool = poolOf(database).on('connect', (client) => {
    client.query = new Proxy(client.query, {
      apply: (query, self, args) => (queries++, Reflect.apply(query, self, args)),
    });
  });
  const db = (load('odradek/postgres') as typeof Postgres).postgres(pool);
  const startMs = performance.now();
  await db.syncTable('counters', { topic: counters, room: "'team' || team" });
  syncMs = performance.now() - startMs;
  db.bridge(broker);
}
const server = createServer((_, response) => response.end(String(queries)));
broker.attach(server);
server.listen(0, '127.0.0.1', () => {
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/bus`;
  process.stdout.write(`${JSON.stringify({ url, syncMs } satisfies Ready)}\n`);
});
